package dynamo

import (
	"fmt"
	"strings"
	"testing"

	"althing/clock"
	"althing/process"
)

// TestQuorums: copies on other nodes count for W and not for PW, and only disks count for DW.
func TestQuorums(t *testing.T) {
	c := newCluster(t, 5)
	k := keyAt(t, "", 5, 1, 2, 3)
	for _, id := range []process.ID{2, 3} {
		c.do(c.w.Crash(id, 0))
	}
	c.want(1, "put,w=all "+k+" x", "") // 4 and 5 take the copies of 2 and 3
	c.tick(downTicks)
	c.want(1, "put,w=1,pw=2 "+k+" y", "TooFew: owners of the key that can be reached: 1 of 2")
	c.want(4, "get,r=all "+k, `"x"`)
	c.want(4, "get,pr=quorum "+k, "TooFew: owners of the key that can be reached: 1 of 2")

	c = newCluster(t, 5)
	for _, id := range []process.ID{2, 3} {
		c.do(c.w.Crash(id, 0))
	} // nobody has noticed yet
	c.want(1, "put,w=all,pw=2 "+k+" x", "unsure: pw: 1 of 2")

	c = newCluster(t, 3)
	c.begin(1, "put,w=3,dw=2 k x")
	c.do(c.w.Sync(1, 1))
	for range 10 { // the others have it, and their disks do not
		for _, f := range c.w.Flights() {
			c.do(c.w.Deliver(f.ID))
		}
	}
	if len(c.w.News.Answers) > 0 {
		t.Error("a write with DW=2 is answered when one disk has it")
	}
	if _, got := c.answer(); got != "" {
		t.Error(got)
	}
	c.begin(1, "put,w=2,dw=1 k y")
	c.do(c.w.Sync(1, 1))
	for range 10 {
		for _, f := range c.w.Flights() {
			c.do(c.w.Deliver(f.ID))
		}
	}
	if len(c.w.News.Answers) == 0 {
		t.Error("a write with DW=1 waits for a second disk")
	}
}

// TestNotFound: nodes without a value count for R unless the client says otherwise. The cases are those of Riak
// (riak_kv_get_core), but for one: who waits for values is shown the only one that there is.
func TestNotFound(t *testing.T) {
	for _, x := range []struct {
		options string
		nodes   []process.ID // that answer, in this order
		want    string       // "": no answer yet
	}{
		{"r=2", []process.ID{1, 2}, "none"},
		{"r=2,notfound_ok=true,basic_quorum=true", []process.ID{1, 2}, "none"},
		{"r=1,notfound_ok=false", []process.ID{1, 2}, ""},
		{"r=1,notfound_ok=false", []process.ID{1, 2, 3}, `"x"`},
		{"r=1,notfound_ok=false", []process.ID{3}, `"x"`},
		{"r=1,notfound_ok=false,basic_quorum=true", []process.ID{1}, ""},
		{"r=1,notfound_ok=false,basic_quorum=true", []process.ID{1, 2}, "none"},
		{"r=2,notfound_ok=false", []process.ID{3, 2}, ""},
		{"r=2,notfound_ok=false", []process.ID{3, 2, 1}, `"x"`},
		{"r=all,notfound_ok=false", []process.ID{1}, "none"},
	} {
		c := newCluster(t, 4)
		k := keyAt(t, "", 4, 1, 2, 3)
		for _, id := range []process.ID{1, 2, 4} {
			c.do(c.w.Cut(3, id))
		}
		c.want(3, "put,w=1 "+k+" x", "")
		c.do(c.w.Heal())
		c.begin(4, "get,"+x.options+" "+k)
		for _, id := range x.nodes {
			for range 2 { // the question, and the answer
				for _, f := range c.w.Flights() {
					if _, put := f.Msg.(*Put); !put && (f.From == id || f.To == id) {
						c.do(c.w.Deliver(f.ID))
					}
				}
			}
		}
		got := ""
		for _, a := range c.w.News.Answers {
			if _, got, _ = strings.Cut(string(a.Result), " "); got == "" {
				got = "none"
			}
		}
		if got != x.want {
			t.Errorf("%s, and %v answer: %q instead of %q", x.options, x.nodes, got, x.want)
		}
	}
}

// TestReadRepair: a read brings an owner that missed a write up to date, without any tick.
func TestReadRepair(t *testing.T) {
	c := newCluster(t, 3)
	c.do(c.w.Cut(1, 3))
	c.want(1, "put,w=2 k x", "")
	c.do(c.w.Heal())
	if len(c.w.Records(3)) > 0 {
		t.Fatal("the write came by another way")
	}
	c.want(2, "get,r=all k", `"x"`)
	c.still()
	if len(c.w.Records(3)) == 0 {
		t.Error("the read repaired nothing")
	}
}

// TestTokens: who has seen a key deleted does not see it again at a node that has not heard of it,
// and cannot use the token for another key.
func TestTokens(t *testing.T) {
	c := newCluster(t, 3)
	c.want(1, "put,w=all k x", "")
	c.do(c.w.Cut(1, 3))
	c.do(c.w.Cut(2, 3))
	c.want(1, "del,w=2 k", "")
	token := c.want(1, "get,r=2 k", "")
	c.want(3, "get,r=1 k", `"x"`)
	c.want(3, "get,r=1 k "+token, "")
	c.want(3, "get,r=1 j "+token, "Invalid: dynamo: this is no token of an answer about this key")
}

// TestOldAnswers: the answer to a question of an earlier life counts for nothing.
func TestOldAnswers(t *testing.T) {
	c := newCluster(t, 2)
	c.begin(1, "put,w=2 k x")
	c.do(c.w.Sync(1, 1))
	for _, f := range c.w.Flights() {
		if f.To == 2 {
			c.do(c.w.Deliver(f.ID))
		}
	}
	c.do(c.w.Sync(2, 1))
	old := c.w.Flights()
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Restart(1))
	c.do(c.w.Cut(1, 2))
	c.begin(1, "put,w=2 k y")
	c.do(c.w.Sync(1, c.w.Unsynced(1)))
	for _, f := range old {
		if f.From == 2 {
			c.do(c.w.Deliver(f.ID))
		}
	}
	if _, got := c.answer(); got != "unsure: w: 1 of 2" {
		t.Errorf("one node has the write, and the client is told %q", got)
	}
}

// TestNodesComeAndGo: nodes join, leave and are replaced while a client goes on, nothing is lost,
// and who has left keeps nothing.
func TestNodesComeAndGo(t *testing.T) {
	c := newCluster(t, 3)
	keys := []struct{ key, cmd, want, token string }{
		{key: "a", cmd: "put a %s", want: `"four"`}, {key: "b", cmd: "put b %s", want: `"four"`},
		{key: "c", cmd: "put c %s", want: `"four"`}, {key: "d", cmd: "put d %s", want: `"four"`},
		{key: "@set/f", cmd: "add @set/f %s", want: `"four" "one" "three" "two"`},
		{key: "@counter/g", cmd: "inc @counter/g 1%.0s", want: `"4"`},
	}
	write := func(node process.ID, value string) {
		t.Helper()
		for i := range keys {
			cmd := fmt.Sprintf(keys[i].cmd, value)
			if token := keys[i].token; token != "" && keys[i].want == `"four"` {
				cmd = "set " + keys[i].key + " " + token + " " + value
			}
			token, why := c.ask(node, cmd)
			for id := process.ID(1); strings.HasPrefix(why, "NotLeader"); id++ {
				token, why = c.ask(id, cmd)
			}
			if keys[i].token = token; why != "" {
				t.Errorf("%s: %s", cmd, why)
			}
		}
	}
	members := func(at process.ID, ids ...process.ID) {
		t.Helper()
		g := process.AppendGroup(nil, process.Group{Voters: ids})
		c.do(c.w.Submit(at, []process.Request{{Kind: process.Members, Cmd: g}}))
		c.still()
	}
	write(1, "one")
	for range 3 {
		_, err := c.w.Join()
		c.do(err)
	}
	members(1, 1, 2, 3, 4, 5, 6)
	leaving := 0
	for id := process.ID(1); id <= 3; id++ {
		leaving += c.w.Process(id).(*Replica).Report().Leaving
	}
	if leaving == 0 {
		t.Error("nothing moves")
	}
	write(5, "two")
	c.tick(100)
	members(4, 2, 3, 4, 5, 6)
	write(6, "three")
	members(4, 3, 4, 5, 6)
	write(3, "four")
	c.tick(200)
	for _, id := range []process.ID{1, 2} {
		if n := len(c.w.Records(id)); n > 0 {
			t.Errorf("node %d has left, and keeps %d records", id, n)
		}
		c.do(c.w.Crash(id, 0))
	}
	for _, k := range keys {
		for id := process.ID(3); id <= 6; id++ {
			c.want(id, "get,r=all "+k.key+" "+k.token, k.want)
		}
	}
}

// TestSetAfterDelete: a node that lost its part of a set to a delete adds elements under new names,
// so that a remove of the old ones, which another node has, does not remove the new ones.
func TestSetAfterDelete(t *testing.T) {
	c := newCluster(t, 3)
	c.want(1, "add,w=all @set/k x", "")
	c.split(2)
	c.want(2, "rem,w=1 @set/k x", "")
	c.want(1, "del,w=2 @set/k", "")
	c.want(1, "add,w=2 @set/k y", "")
	c.heal()
	c.want(3, "get,r=all @set/k", `"y"`)
}

// TestDeleteThroughFallbacks: a delete that only fallbacks took reaches the owners.
func TestDeleteThroughFallbacks(t *testing.T) {
	c := newCluster(t, 5)
	k := keyAt(t, "", 5, 1, 2, 3)
	token := c.want(1, "put,w=all "+k+" x", "")
	c.split(4, 5)
	c.want(4, "del,w=2 "+k+" "+token, "")
	c.want(1, "get,r=all "+k, `"x"`)
	c.heal()
	for id := process.ID(1); id <= 5; id++ {
		c.want(id, "get,r=all "+k, "")
	}
}

// moved returns a cluster of two nodes that a third has joined, and two keys of one copy that
// moved from node 1 to node 3, in one place. Node 1 still has the first.
func moved(t *testing.T) (c *cluster, first, second string) {
	c = newCluster(t, 2)
	before, after := newRing(Partitions, []process.ID{1, 2}), newRing(Partitions, []process.ID{1, 2, 3})
	var at place
	for n := 0; second == ""; n++ {
		name := fmt.Sprintf("@1/k%d", n)
		k, err := parseKey(name, Partitions)
		switch {
		case err != nil:
			t.Fatal(err)
		case first == "" && before.owners(k.place)[0] == 1 && after.owners(k.place)[0] == 3:
			first, at = name, k.place
		case first != "" && k.place == at:
			second = name
		}
	}
	c.want(1, "put,w=1 "+first+" x", "")
	_, err := c.w.Join()
	c.do(err)
	g := process.AppendGroup(nil, process.Group{Voters: []process.ID{1, 2, 3}})
	c.do(c.w.Submit(1, []process.Request{{Kind: process.Members, Cmd: g}}))
	c.still()
	return c, first, second
}

// TestLeavingTakesAllOwners: a node keeps what it has of a place until every owner has it, too.
func TestLeavingTakesAllOwners(t *testing.T) {
	c := newCluster(t, 4)
	k := keyAt(t, "", 4, 1, 2, 3)
	c.want(1, "put,w=all "+k+" x", "")
	g := process.AppendGroup(nil, process.Group{Voters: []process.ID{2, 3, 4}})
	c.do(c.w.Submit(1, []process.Request{{Kind: process.Members, Cmd: g}}))
	c.still()
	c.do(c.w.Crash(4, 0)) // it is to have the copy of 1
	c.tick(100)
	if len(c.w.Records(1)) == 0 {
		t.Error("node 1 has left, and 4 has nothing yet")
	}
	c.do(c.w.Restart(4))
	c.tick(100)
	if len(c.w.Records(1)) > 0 || len(c.w.Records(4)) == 0 {
		t.Errorf("node 1 has %d records, and 4 has %d", len(c.w.Records(1)), len(c.w.Records(4)))
	}
}

// TestNoLeaveDuringAWrite: a node does not leave a place after a comparison that a write overtook.
func TestNoLeaveDuringAWrite(t *testing.T) {
	for _, write := range []bool{false, true} {
		c, _, second := moved(t)
		r := c.w.Process(1).Clone().(*Replica)
		for range 10 {
			if r.session.id == 0 || r.session.with != 3 {
				r.session = session{}
				r.Step(process.Input{Kind: process.Timeout, Timer: tick}, &process.Output{})
			}
		}
		k, _ := parseKey(second, Partitions)
		var out process.Output
		if write { // from a node that does not reach 3
			o := Object{Versions: []Version{{Dot: clock.Dot{Actor: 2, Seq: 1}}}}
			m := &Put{ID: 9, Key: second, Owner: 3, Object: o}
			in := process.Input{Kind: process.Receive, From: 2, Msg: m, Records: []process.Record{{Key: k.record()}}}
			r.Step(in, &out)
		}
		r.Step(process.Input{Kind: process.Receive, From: 3, Msg: &Differ{ID: r.session.id}}, &out)
		erased := false
		for _, e := range out.Effects {
			erased = erased || e.Kind == process.Erase
		}
		if erased == write {
			t.Errorf("a write came: %v, and the place was left: %v", write, erased)
		}
	}
}

// TestNothingIsLeft: keys that are deleted while others are written leave no records, not even
// those of which an earlier life of the node knew.
func TestNothingIsLeft(t *testing.T) {
	c := newCluster(t, 3)
	k := keyAt(t, "", 3, 1)
	first, _ := parseKey(k, Partitions)
	var keys []string // of one place
	for n := 0; len(keys) < 20; n++ {
		name := fmt.Sprintf("x%d", n)
		if other, _ := parseKey(name, Partitions); other.place == first.place {
			keys = append(keys, name)
		}
	}
	for _, k := range keys {
		c.want(1, "put,w=all "+k+" x", "")
	}
	for i, k := range keys[1:] {
		c.begin(2, fmt.Sprintf("put,w=1 %s %d", keys[0], i)) // on its way, so the others have not seen it
		c.do(c.w.Sync(2, 1))
		c.begin(2, "del,w=all "+k)
		c.do(c.w.Sync(2, 1))
		for _, f := range c.w.Flights() { // the deletes come first
			if p, ok := f.Msg.(*Put); ok && f.From == 2 && p.Key == k {
				c.do(c.w.Deliver(f.ID))
			}
		}
	}
	if len(c.w.Records(1)) < 20 {
		t.Fatalf("%d records: no delete was early", len(c.w.Records(1)))
	}
	for id := process.ID(1); id <= 3; id++ {
		c.do(c.w.Crash(id, c.w.Unsynced(id)))
		c.do(c.w.Restart(id))
	}
	c.heal()
	for id := process.ID(1); id <= 3; id++ {
		if n := len(c.w.Records(id)); n != 1 {
			t.Errorf("node %d has %d records of one key", id, n)
		}
	}
}

// TestWho: an operator sees which copy has which version, and changes nothing by looking.
func TestWho(t *testing.T) {
	c := newCluster(t, 3)
	c.do(c.w.Cut(1, 3))
	c.want(1, "put,w=2 k x", "")
	c.do(c.w.Heal())
	c.do(c.w.Cut(2, 1))
	first := `"node 1: {1:1}"`
	for range 2 {
		_, got := c.ask(3, "who k")
		if !strings.Contains(got, first) || !strings.Contains(got, `"node 2: {1:1}"`) ||
			!strings.Contains(got, `"node 3: nothing"`) {
			t.Error(got)
		}
	}
	c.split(1)
	_, got := c.ask(1, "who k")
	if !strings.Contains(got, first) || strings.Contains(got, "node 2: {") {
		t.Error(got)
	}
}

// TestQuestionsAreNew: a node that crashes before its disk has its start does not give a number of
// a question twice. (Found by seed 2283 of the simulator: a read of one key showed another one.)
func TestQuestionsAreNew(t *testing.T) {
	c := newCluster(t, 2)
	c.want(2, "put,w=all a 1", "")
	c.want(2, "put,w=all b 2", "")
	var old []Question
	for _, k := range []string{"a", "b"} {
		c.do(c.w.Crash(1, 0))
		c.do(c.w.Restart(1))
		c.begin(1, "get,r=all "+k)
		for _, f := range c.w.Flights() {
			if g, ok := f.Msg.(*Get); ok {
				old = append(old, g.ID)
			}
		}
	}
	if len(old) > 1 && old[0] == old[1] {
		t.Errorf("two questions have the number %v", old[0])
	}
	if _, got := c.answer(); got != `"2"` {
		t.Error(got)
	}
}

// TestSizes: a client that never reads is told to, and a set grows no further than a value.
func TestSizes(t *testing.T) {
	c := newCluster(t, 1)
	blind := "set k ;;0+0;" + mark("k") + " "
	for n := range maxSiblings {
		c.want(1, fmt.Sprintf("%s%d", blind, n), "")
	}
	c.want(1, blind+"x", "Invalid: the key has 100 siblings: read it, and write with the token of the answer")
	token, _ := c.ask(1, "get k")
	c.want(1, "set k "+token+" all", "")
	c.want(1, "get k", `"all"`)
	half := strings.Repeat("x", maxValue/2)
	c.want(1, "add @set/k 1"+half, "")
	if _, got := c.ask(1, "add @set/k 2"+half); !strings.HasPrefix(got, "Invalid: the key would hold 1") {
		t.Error(got)
	}
}

// TestFallbacksLeaveNoVersions: a counter that fallbacks changed now and then has one version for
// each owner in the end, and has counted right.
func TestFallbacksLeaveNoVersions(t *testing.T) {
	c := newCluster(t, 5)
	k := keyAt(t, "@counter/", 5, 1, 2, 3)
	for range 5 {
		c.want(1, "inc "+k+" 1", "")
		c.split(4, 5)
		c.want(4, "inc "+k+" 10", "")
		c.want(2, "inc "+k+" 100", "")
		c.heal()
	}
	c.want(1, "inc,w=all "+k+" 1", "")
	token := c.want(5, "get,r=all "+k, `"556"`)
	if n := strings.Count(strings.Split(token, ";")[1], ":"); n > 3 {
		t.Errorf("%d versions: %s", n, token)
	}
}
