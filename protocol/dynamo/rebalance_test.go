package dynamo

import (
	"fmt"
	"slices"
	"testing"

	"althing/process"
	"althing/world"
)

// members makes these nodes the members.
func (c *cluster) members(ids ...process.ID) {
	c.t.Helper()
	for c.w.Replicas() < int(slices.Max(ids)) {
		_, err := c.w.Join()
		c.do(err)
	}
	g := process.AppendGroup(nil, process.Group{Voters: ids})
	c.do(c.w.Submit(ids[0], []process.Request{{Kind: process.Members, Cmd: g}}))
}

// put writes a key through the first node that stores it.
func (c *cluster) put(key, value string) {
	c.t.Helper()
	why := "no node is up"
	for id := process.ID(1); int(id) <= c.w.Replicas() && why != ""; id++ {
		if c.w.Up(id) {
			_, why = c.ask(id, "put "+key+" "+value)
		}
	}
	if why != "" {
		c.t.Fatalf("put %s: %s", key, why)
	}
}

const manyKeys = 40

func (c *cluster) putAll(value string) {
	c.t.Helper()
	for n := range manyKeys {
		c.put(fmt.Sprint("k", n), value)
	}
}

// total returns the sum of a number over the nodes that are up.
func (c *cluster) total(of func(Report) int) (sum int) {
	for id := process.ID(1); int(id) <= c.w.Replicas(); id++ {
		if c.w.Up(id) {
			sum += of(c.w.Process(id).(*Replica).Report())
		}
	}
	return sum
}

func hints(r Report) int   { return int(r.Hints) }
func leaving(r Report) int { return r.Leaving }
func sending(r Report) int { return r.Sending }

// withHints returns a cluster whose node 3 is dead, and whose other nodes keep hints for it.
func withHints(t *testing.T, nodes int) *cluster {
	c := newCluster(t, nodes)
	c.do(c.w.Crash(3, 0))
	c.tick(downTicks + 1)
	c.putAll("one")
	if c.total(hints) == 0 {
		t.Fatal("there are no hints")
	}
	return c
}

// TestReplaceKeepsWrites: a fallback becomes an owner when a dead member is removed, and stops being one when the
// replacement joins. Writes that it misses during its handoff must survive.
func TestReplaceKeepsWrites(t *testing.T) {
	for _, survivors := range [][]process.ID{{1, 2, 4}, {1, 2, 4, 5}} {
		c := withHints(t, len(survivors)+1)
		c.members(survivors...)
		c.tick(5)
		c.members(append(survivors, process.ID(len(survivors)+2))...)
		c.still()
		c.putAll("two")
		c.tick(10)
		if n := c.total(leaving); n > 0 {
			t.Errorf("%d places are still being handed off", n)
		}
		for n := range manyKeys {
			c.want(1, fmt.Sprint("get,r=all k", n), `"two"`)
		}
	}
}

// TestHintsGoAfterARemoval: the fallbacks for a dead member inherit its places, so nobody is left to take their hints.
func TestHintsGoAfterARemoval(t *testing.T) {
	c := withHints(t, 5)
	c.members(1, 2, 4, 5)
	c.tick(5)
	if n := c.total(hints); n > 0 || !c.w.Converged([]process.ID{1, 2, 4, 5}) {
		t.Errorf("%d hints are left, or the copies differ", n)
	}
}

// TestHandoffEndsUnderWrites: a removed node hands off its place although the owners change it between any two steps.
func TestHandoffEndsUnderWrites(t *testing.T) {
	c := onePlace(t, 4)
	owners := newRing(1, []process.ID{1, 2, 3, 4}).owners(Copies)
	c.put("k", "first")
	c.put("cold", "first")
	rest := slices.DeleteFunc([]process.ID{1, 2, 3, 4}, func(id process.ID) bool { return id == owners[0] })
	c.members(rest...)
	c.still()
	for n := 0; c.total(leaving) > 0; n++ {
		if n == 10 {
			t.Fatal("the handoff does not end")
		}
		c.put("k", fmt.Sprint(n))
		c.tick(1)
	}
	c.want(rest[0], "get,r=all cold", `"first"`)
}

// TestSendingUntilFilled: when a dead member is replaced, nobody leaves a place, and yet the data are on the move.
func TestSendingUntilFilled(t *testing.T) {
	c := newCluster(t, 3)
	c.putAll("one")
	c.do(c.w.Crash(3, 0))
	c.members(1, 2, 4)
	c.still()
	if c.total(leaving) > 0 || c.total(sending) == 0 {
		t.Errorf("%d places are leaving, and %d are to be sent", c.total(leaving), c.total(sending))
	}
	c.tick(5)
	if n := c.total(sending); n > 0 || !c.w.Converged([]process.ID{1, 2, 4}) {
		t.Errorf("%d places are still to be sent, or the copies differ", n)
	}
}

// onePlace returns a cluster whose keys are all in one partition.
func onePlace(t *testing.T, nodes int) *cluster {
	return clusterWith(t, Row("one place", 1), world.Config{Replicas: nodes, Wire: true})
}

// TestOwnershipChangesDuringAComparison: a former owner skips a key in a comparison, and owns the place again before
// the comparison ends. It must not count the skipped write as seen.
func TestOwnershipChangesDuringAComparison(t *testing.T) {
	// Find a node that takes the place from one of the first three.
	first, added, former := []process.ID{1, 2, 3}, process.ID(3), []process.ID(nil)
	for len(former) == 0 {
		added++
		owners := newRing(1, append(first[:3:3], added)).owners(Copies)
		former = slices.DeleteFunc(slices.Clone(first), func(id process.ID) bool { return slices.Contains(owners, id) })
	}
	b := &busy{cluster: onePlace(t, 3)}
	b.put("a", "one")
	b.members(1, 2, 3, added)
	b.still()
	b.put("a", "two")
	b.put("b", "two")
	b.do(b.w.Timeout(former[0], tick))
	skipped := ""
	second := func(f world.Flight) bool {
		m, ok := f.Msg.(*Done)
		if ok && skipped == "" {
			skipped = m.Key
		}
		return ok && m.Key != "" && m.Key != skipped
	}
	b.move(second)
	if !slices.ContainsFunc(b.w.Flights(), second) {
		t.Fatal("no comparison is under way")
	}
	b.members(1, 2, 3)
	b.move(second)
	b.still()
	b.tick(10)
	b.want(1, "get,r=all a", `"two"`)
	b.want(1, "get,r=all b", `"two"`)
}

// TestNewOwnersAreNoQuorum: two members join at once. Until they have a key, they must not say that it is missing.
func TestNewOwnersAreNoQuorum(t *testing.T) {
	b := &busy{cluster: onePlace(t, 1)}
	b.put("k", "x")
	b.members(1, 2, 3)
	b.still()
	b.begin(2, "get,pr=quorum k")
	b.move(func(f world.Flight) bool { return f.From == 1 })
	if _, got := b.answer(); got != `"x"` {
		t.Errorf("got %q", got)
	}
}
