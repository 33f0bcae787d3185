package dynamo

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol/internal/roster"
)

// TestPreference has the known answers of Riak's riak_core_apl: a ring of eight partitions that
// belong to a, b, c, d, a, b, c, d, a key at the last position, and three copies. P is a
// partition's place of origin, of 0, 1 and 2.
func TestPreference(t *testing.T) {
	const a, b, c, d = 1, 2, 3, 4
	walk := []process.ID{a, b, c, d, a, b, c, d}
	for down, want := range map[string]string{
		"":   "0a 1b 2c",
		"a":  "1b 2c 0d",
		"ab": "2c 0d 1c",
		"cd": "0a 1b 2a",
	} {
		up := func(id process.ID) bool { return !strings.Contains(down, string(rune('a'+id-1))) }
		var got []string
		for _, s := range prefer(walk, 3, up) {
			got = append(got, fmt.Sprintf("%d%c", slices.Index(walk, s.owner), 'a'+rune(s.node)-1))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("without %q: %v instead of %s", down, got, want)
		}
	}
}

// TestRing: each partition has its copies on distinct nodes, the nodes share the partitions
// fairly, and a new node takes partitions over without moving any between the others.
func TestRing(t *testing.T) {
	nodes := []process.ID{1, 2, 3, 4, 5}
	before, after := newRing(Partitions, nodes), newRing(Partitions, append(slices.Clone(nodes), 6))
	held := map[process.ID]int{}
	for i := range before {
		p := place(i<<8 | Copies)
		was, is := before.owners(p), after.owners(p)
		if all := roster.Union(was, nil); len(all) != Copies {
			t.Fatalf("partition %d is at %v", i, was)
		}
		for _, id := range is {
			if held[id]++; id != 6 && !slices.Contains(was, id) {
				t.Errorf("partition %d moves from %v to %v", i, was, is)
			}
		}
	}
	for id, n := range held {
		if mean := Partitions * Copies / 6; n < mean/2 || n > mean*2 {
			t.Errorf("node %d holds %d partitions, and the mean is %d", id, n, mean)
		}
	}
	moves := Moves(nodes, append(slices.Clone(nodes), 6), Partitions, Copies)
	if len(moves) != held[6] || slices.ContainsFunc(moves, func(m Move) bool { return m.To != 6 || m.From == 0 }) {
		t.Errorf("node 6 gets %d copies, and these move: %v", held[6], moves)
	}
	if got := newRing(Partitions, nodes[:2]).owners(Copies); len(got) != 2 {
		t.Errorf("two nodes hold a key at %v", got)
	}
}

// TestShareComesSoon: a node that joins gets its keys within a few ticks, however many places there are, and although a
// place has more than one message takes.
func TestShareComesSoon(t *testing.T) {
	c := newCluster(t, 3)
	for n := range 200 {
		c.want(1, fmt.Sprintf("put,w=all k%d x", n), "")
	}
	k, err := parseKey("k1", Partitions)
	c.do(err)
	for n, in := 0, 0; in <= maxKeys; n++ {
		name := fmt.Sprint("more", n)
		if m, err := parseKey(name, Partitions); err != nil || m.place != k.place {
			continue
		}
		c.want(1, "put,w=all "+name+" x", "")
		in++
	}
	_, err = c.w.Join()
	c.do(err)
	g := process.AppendGroup(nil, process.Group{Voters: []process.ID{1, 2, 3, 4}})
	c.do(c.w.Submit(1, []process.Request{{Kind: process.Members, Cmd: g}}))
	c.tick(3)
	if all := []process.ID{1, 2, 3, 4}; !c.w.Converged(all) {
		t.Error("the new node does not have its share yet")
	}
}

// TestOneFillAtATime: while one node brings many keys of a place, no other begins to. If it stops, another one may.
func TestOneFillAtATime(t *testing.T) {
	r, p := newReplica(process.Config{Self: 1}, 1), place(Copies)
	step := func(in process.Input) []process.Effect {
		var out process.Output
		r.Step(in, &out)
		return out.Effects
	}
	compares := func() bool {
		return len(step(process.Input{Kind: process.Receive, From: 3, Msg: &Compare{1, p, make([]uint64, groups)}})) > 0
	}
	step(process.Input{Kind: process.Start, State: &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3}}}})
	list := &List{ID: 1, Place: p, From: p.span().From, To: p.span().To}
	for n := range 2 * farKeys {
		list.Items = append(list.Items, Item{fmt.Sprint("k", n), 1})
	}
	rest := *step(process.Input{Kind: process.Receive, From: 2, Msg: list})[0].Range
	rest.From = rest.To
	if step(process.Input{Kind: process.Scanned, Range: &rest}); compares() {
		t.Error("a second comparison begins")
	}
	for range farTicks {
		step(process.Input{Kind: process.Timeout, Timer: tick})
	}
	if !compares() {
		t.Error("a node that has stopped keeps the others from comparing")
	}
}
