package dynamo

import (
	"testing"
	"time"

	"althing/sim"
)

// TestLostWritesAreCounted: where the last writer wins, partitions cost acknowledged writes, and a
// run says how many. Where siblings are kept, they cost none: sim judges that.
func TestLostWritesAreCounted(t *testing.T) {
	for _, c := range []struct {
		keys int
		lost bool
	}{{1, false}, {2, true}} { // the last writer wins for the second key
		lost := 0
		for seed := range uint64(10) {
			r, err := sim.Run(Protocol, sim.Options{Seed: seed, Nodes: 3, Keys: c.keys, Faults: sim.Partition,
				Duration: 3 * time.Second})
			if err != nil || r.Violation != nil {
				t.Fatal(seed, r.Violation, err)
			}
			lost += r.Dropped
		}
		if c.lost != (lost > 0) {
			t.Errorf("%d writes were lost with %d keys", lost, c.keys)
		}
	}
}

// A node that has missed its removal must learn of it, although its comparisons keep its peers looking alive.
func TestMissedRemoval(t *testing.T) {
	r, err := sim.Run(Protocol, sim.Options{Seed: 238, Faults: sim.All, Duration: 3 * time.Second})
	if err != nil || r.Violation != nil {
		t.Error(r.Violation, err)
	}
}

// TestTwoOwnersStayDown: the nodes that stand in for them may have nothing (the first seed), or a hint that no owner
// has (the second). Neither is a sign that the copies do not converge.
func TestTwoOwnersStayDown(t *testing.T) {
	for _, seed := range []uint64{683, 949} {
		r, err := sim.Run(Protocol, sim.Options{Seed: seed, Nodes: 5, Faults: sim.All, Duration: 3 * time.Second})
		if err != nil || r.Violation != nil {
			t.Error(seed, r.Violation, err)
		}
	}
}
