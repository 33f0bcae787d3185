package dynamo

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/world"
)

func (c *cluster) replica(id process.ID) *Replica { return c.w.Process(id).(*Replica) }

// rezone joins a zoning to the ring of a node.
func (c *cluster) rezone(at process.ID, z Zoning) {
	c.t.Helper()
	c.do(c.w.Submit(at, []process.Request{{Kind: process.Members, Cmd: z.Request(nil)}}))
}

func (c *cluster) relabel(at, id process.ID, zone string) {
	c.t.Helper()
	c.rezone(at, Zoning{Labels: []Label{c.replica(at).zoning.Relabel(id, zone)}})
}

// settled reports whether all nodes are up, and have finished with the same ring.
func (c *cluster) settled() bool {
	for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
		if !c.w.Up(id) {
			return false
		}
		if r := c.replica(id); r.version() != c.replica(1).version() || r.boot.active() || r.Report().Leaving > 0 {
			return false
		}
	}
	return true
}

func (c *cluster) settle() {
	c.t.Helper()
	c.still()
	for n := 0; !c.settled(); n++ {
		if n == 100 {
			c.t.Fatal("the rebalance does not end")
		}
		c.tick(1)
	}
}

// zonedCluster returns a cluster with the zones of labelled.
func zonedCluster(t *testing.T, partitions int, letters string, placements ...Placement) *cluster {
	c := clusterWith(t, Row("zoned", partitions), world.Config{Replicas: len(letters), Wire: true})
	c.rezone(1, labelled(letters, placements...).Zoning)
	c.settle()
	return c
}

func inZone(letters string, zone rune) (ids []process.ID) {
	for i, letter := range letters {
		if letter == zone {
			ids = append(ids, process.ID(i+1))
		}
	}
	return ids
}

// forward asks a node, and then the one that it names, as the host does. It returns the node that answered.
func (c *cluster) forward(at process.ID, cmd, want string) process.ID {
	c.t.Helper()
	_, got := c.ask(at, cmd)
	for _, a := range c.w.News.Answers {
		if a.Req.Seq == c.seq && a.Leader != 0 {
			c.want(a.Leader, cmd, want)
			return a.Leader
		}
	}
	if got != want {
		c.t.Errorf("%s at %d: %s instead of %s", cmd, at, got, want)
	}
	return at
}

// keyOfEachPartition returns keys that cover the ring.
func keyOfEachPartition(partitions int) []string {
	keys := make([]string, partitions)
	for n := 0; slices.Contains(keys, ""); n++ {
		k, _ := parseKey(fmt.Sprint("@lww/", n), partitions)
		keys[k.place.partition()] = k.name
	}
	return keys
}

// TestLoseEachZone: a cluster with data gets its labels one by one. Then every key keeps two owners without any one
// zone.
func TestLoseEachZone(t *testing.T) {
	keys := keyOfEachPartition(Partitions)
	for _, letters := range []string{"abcab", "aaabbcc", "aaabbbccc"} {
		c, value := newCluster(t, len(letters)), "first"
		for _, k := range keys {
			c.forward(1, "put,pw=2 "+k+" "+value, "")
		}
		for i, zone := range letters {
			c.relabel(1, process.ID(i+1), string(zone))
			c.settle()
		}
		for i, zone := range "abc" {
			lost, at := inZone(letters, zone), inZone(letters, rune("bca"[i]))[0]
			for _, id := range lost {
				c.do(c.w.Crash(id, 0))
			}
			c.tick(downTicks + 1)
			for _, k := range keys {
				c.want(at, "get,pr=2 "+k, `"`+value+`"`)
				c.forward(at, "put,pw=2 "+k+" "+string(zone), "")
			}
			for _, id := range lost {
				c.do(c.w.Restart(id))
			}
			c.tick(3)
			value = string(zone)
		}
	}
}

var threeAndThree = Placement{1, []ZoneCopies{{"a", 3}, {"b", 3}}}

// TestLocalQuorums: each zone works without waiting, from the moment that the links between them are cut. Afterwards
// they converge, and nothing is left of a deleted key.
func TestLocalQuorums(t *testing.T) {
	const letters = "aaaabbbbc"
	c := zonedCluster(t, 2, letters, threeAndThree)
	c.forward(1, "put,w=all @z1/gone x", "")
	for _, a := range inZone(letters, 'a') {
		for b := process.ID(5); b <= 9; b++ {
			c.do(c.w.Cut(a, b))
			c.do(c.w.Cut(b, a))
		}
	}
	for range 2 { // before and after the failure detectors know
		began := c.w.Now()
		for at := process.ID(1); at <= 8; at++ {
			zone := letters[at-1 : at]
			by := c.forward(at, "add,r=local_quorum,pw=local_quorum @setz1/k "+zone, "")
			if letters[by-1:by] != zone {
				t.Errorf("node %d forwards to %d", at, by)
			}
			c.want(at, "get,pr=local_quorum @setz1/k", `"`+zone+`"`)
			c.want(at, "get,notfound_ok=false @z1/never", "")
		}
		if c.w.Now() != began {
			t.Error("a request has waited for a tick")
		}
		c.tick(downTicks + 1)
	}
	c.forward(5, "del @z1/gone", "")
	c.want(1, "get,pr=quorum @setz1/k", "TooFew: owners of the key that can be reached: 3 of 4")
	c.heal()
	c.want(1, "get @setz1/k", `"a" "b"`)
	c.want(9, "get,r=all @z1/gone", "")
	for id := process.ID(1); id <= 9; id++ {
		if n := len(c.w.Records(id)); n > 1 || id == 9 && n > 0 {
			t.Errorf("node %d has %d records", id, n)
		}
	}
}

// TestRemoteCopiesAreNoLocalQuorum: a later local read would miss a write that they had acknowledged.
func TestRemoteCopiesAreNoLocalQuorum(t *testing.T) {
	c := zonedCluster(t, 1, "aaabbb", threeAndThree)
	c.do(c.w.Crash(2, 0))
	c.do(c.w.Crash(3, 0))
	c.want(1, "put @z1/k x", "unsure: w: 1 of 2")
	c.want(1, "put,w=1,dw=local_quorum @z1/k x", "unsure: dw: 1 of 2")
	c.want(1, "put,w=quorum @z1/k y", "")
	c.tick(downTicks)
	c.want(1, "get,r=1,pr=local_quorum @z1/k", "TooFew: owners of the key that can be reached: 1 of 2")
	c.want(4, "get @z1/k", `"y"`)
}

func TestLocalReadsStayLocal(t *testing.T) {
	c := zonedCluster(t, 1, "aaabbb", threeAndThree)
	c.begin(1, "get @z1/k")
	if flights := c.w.Flights(); len(flights) == 0 ||
		slices.ContainsFunc(flights, func(f world.Flight) bool { return f.To > 3 }) {
		t.Errorf("a local read sends %v", flights)
	}
	c.answer()
	// A client that comes from another zone is shown what it wrote there.
	c.split(1, 2, 3)
	token := c.want(4, "put @z1/k x", "")
	c.do(c.w.Heal())
	for id := process.ID(4); id <= 6; id++ {
		c.replica(1).hear(id)
	}
	c.want(1, "get @z1/k", "")
	c.want(1, "get @z1/k "+token, `"x"`)
}

// TestRedirectsStayLocal: in another zone, local_quorum would be another quorum.
func TestRedirectsStayLocal(t *testing.T) {
	c := zonedCluster(t, 1, "aaabbbb", threeAndThree)
	owners := c.replica(1).ring.placed[1][0]
	owns := func(id process.ID) bool { return slices.Contains(owners, id) }
	spare := slices.DeleteFunc(inZone("aaabbbb", 'b'), owns)[0]
	q := process.Request{Kind: process.Command, Client: 1, Seq: 1, Cmd: []byte("add @setz1/k x")}
	requireLocal := func(when string, in process.Input) {
		var out process.Output
		c.replica(spare).Clone().Step(in, &out)
		if len(out.Effects) != 1 || out.Effects[0].To < 4 || out.Effects[0].To == spare {
			t.Errorf("%s, node %d answers %+v", when, spare, out.Effects)
		}
	}
	resume := process.Input{Kind: process.Receive, From: spare, Msg: &Resume{Key: "@setz1/k", Req: q}}
	requireLocal("after the read of a change", resume)
	c.members(slices.DeleteFunc([]process.ID{1, 2, 3, 4, 5, 6, 7}, func(id process.ID) bool { return id == spare })...)
	c.still()
	requireLocal("after the read, and its removal", resume)
	requireLocal("after its removal", process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
}

func TestLocalQuorumRefusals(t *testing.T) {
	c := zonedCluster(t, 1, "aabc-", threeAndThree)
	for _, x := range []struct {
		at        process.ID
		cmd, want string
	}{
		{4, "put @z1/k x", "Invalid: the bucket declares no copies in the zone of this member"},
		{5, "get @z1/k", "ask a member in zone a or b"},
		{1, "get,r=local_quorum k", "Invalid: local_quorum is for buckets that declare"},
		{4, "who @z1/k", "node 3: nothing"}, // It has no quorum, so it works in any zone.
		{1, "get @z2/k", "Busy: this node has yet to learn"},
		{1, "get,r=4 @z1/k", "Invalid: the key has too few copies: 3 of 4"},
	} {
		if _, got := c.ask(x.at, x.cmd); !strings.Contains(got, x.want) {
			t.Errorf("%s at %d: %s", x.cmd, x.at, got)
		}
	}
	c.forward(4, "put,w=all @z1/k x", "")
	c.want(3, "get,pr=local_quorum @z1/k", `"x"`) // of the only owner in its zone
	c.split(4, 5)
	c.want(4, "put,w=1 @z1/k y", "TooFew: no owner of the key can be reached; w: 0 of 1")
}

// TestPlacedHints: a fallback is in the zone of its owner, counts for the local quorum, and hands the write off.
func TestPlacedHints(t *testing.T) {
	c := zonedCluster(t, 1, "aaaabbb", threeAndThree)
	owners := slices.DeleteFunc(slices.Clone(c.replica(1).ring.placed[1][0]), c.replica(1).remote)
	c.split(owners[1:]...)
	c.want(owners[0], "put @z1/k x", "")
	if n := c.total(hints); n != 1 {
		t.Errorf("%d hints", n)
	}
	if c.heal(); c.total(hints) > 0 {
		t.Error("the hint stays")
	}
}

// TestRebuildFromAnotherZone: the only copy in a zone is damaged, so a local read must not say that the key is missing.
func TestRebuildFromAnotherZone(t *testing.T) {
	c := zonedCluster(t, 1, "abb", Placement{1, []ZoneCopies{{"a", 1}, {"b", 2}}})
	c.want(1, "put,w=all @z1/k x", "")
	c.damage(1, world.Damage{State: true})
	c.want(1, "get,pr=local_quorum @z1/k", `"x"`)
	c.rebuilt()
	c.split(1)
	c.want(1, "get,pr=local_quorum @z1/k", `"x"`)
}

// TestPlacedKeysOutliveTheirZones: the members leave the declared zone one by one, and then one returns.
func TestPlacedKeysOutliveTheirZones(t *testing.T) {
	c := zonedCluster(t, 1, "aabb", Placement{1, []ZoneCopies{{"a", 2}}})
	c.want(1, "put @z1/k x", "")
	for _, change := range []func(){
		func() { c.members(2, 3, 4) }, func() { c.relabel(2, 2, "c") }, func() { c.relabel(2, 4, "a") },
	} {
		change()
		c.settle()
		c.want(3, "get,r=1,pr=all @z1/k", `"x"`)
	}
	if len(c.w.Records(1)) > 0 || len(c.w.Records(2))+len(c.w.Records(3)) != 1 || len(c.w.Records(4)) != 1 {
		t.Error("the key is not at node 4 and one other member")
	}
}

// TestMovedOwnerIsNoLocalQuorum: a node that owns a place before and after it changes its zone has missed the local
// writes of the new one.
func TestMovedOwnerIsNoLocalQuorum(t *testing.T) {
	c := zonedCluster(t, 1, "abb", threeAndThree)
	c.split(1)
	c.want(1, "put,pw=local_quorum @z1/k x", "")
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Heal())
	c.rezone(3, Zoning{Labels: []Label{{2, 2, "a"}, {3, 2, "a"}}})
	c.tick(2)
	if _, got := c.ask(3, "get,pr=local_quorum @z1/k"); !strings.Contains(got, "a new owner") {
		t.Errorf("got %q", got)
	}
}

// TestFormerOwnerAnywhere: with zones, the owner that a label displaces need not be next in the preference list.
func TestFormerOwnerAnywhere(t *testing.T) {
	b := &busy{cluster: zonedCluster(t, 1, "abbbb", Placement{1, []ZoneCopies{{"a", 1}}})}
	b.want(1, "put @z1/k x", "")
	walk := slices.DeleteFunc(slices.Clone(b.replica(1).ring.walks[0]), func(id process.ID) bool { return id == 1 })
	b.rezone(1, Zoning{Labels: []Label{{1, 2, "b"}, {walk[0], 2, "a"}}})
	b.still()
	if b.replica(1).ring.walks[0][1] == 1 {
		t.Fatal("the former owner is next, which does not fit the test")
	}
	b.begin(walk[0], "get,pr=1 @z1/k")
	b.move(func(f world.Flight) bool { return f.From == 1 })
	if _, got := b.answer(); got != `"x"` {
		t.Errorf("got %q", got)
	}
}

// TestMissedLabel: a label that moves no key starts no bootstrap, and must still reach a node that has missed it. Two
// labels of one version must not pass for the same ring.
func TestMissedLabel(t *testing.T) {
	for _, zones := range [][2]string{{"a", "b"}, {"b", "a"}, {"a", "c"}, {"c", "d"}} {
		c := onePlace(t, 2)
		c.put("k", "x")
		c.relabel(1, 1, zones[0])
		c.relabel(2, 1, zones[1])
		for id := process.ID(1); id <= 2; id++ {
			c.do(c.w.Sync(id, c.w.Unsynced(id)))
		}
		for _, f := range c.w.Flights() {
			if f.From != f.To {
				c.do(c.w.Drop(f.ID))
			}
		}
		c.settle()
	}
}

// TestLocalQuorumWithoutItsZones: the declared zone is renamed, or loses its labels, one member at a time.
func TestLocalQuorumWithoutItsZones(t *testing.T) {
	for _, zone := range []string{"c", ""} {
		c := zonedCluster(t, 4, "aabbb", Placement{1, []ZoneCopies{{"a", 2}, {"gone", 1}}})
		for k := range 8 {
			c.want(1, fmt.Sprintf("add @setz1/%d x", k), "")
		}
		each := func(f func(at process.ID, key string)) {
			for n := range 4 * 8 {
				f(process.ID(1+n%4), fmt.Sprint("@setz1/", n/4))
			}
		}
		c.relabel(1, 1, zone)
		c.settle()
		each(func(at process.ID, key string) {
			if _, got := c.ask(at, "get "+key); at != 2 && !strings.Contains(got, "ask a member in zone a, or") {
				t.Errorf("%s at %d: %s", key, at, got)
			}
		})
		c.relabel(1, 2, zone)
		c.settle()
		each(func(at process.ID, key string) {
			c.forward(at, "add,r=local_quorum,pw=local_quorum "+key+" y", "")
			c.want(at, "get,pr=local_quorum "+key, `"x" "y"`)
		})
		c.split(1)
		if _, got := c.ask(1, "get,pr=local_quorum @setz1/0"); !strings.HasSuffix(got, "of 2") {
			t.Errorf("a minority of the owners answers %s", got)
		}
	}
}
