package pbft

import (
	"testing"

	"althing/explore"
	"althing/explore/group"
)

// All that may happen within tight bounds. A number that changes says that the protocol, or
// what may happen to it, has changed.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		bounds              group.Bounds
		generated, distinct uint64
		depth               int
	}{
		{group.Bounds{Replicas: 1, Elections: 2, Requests: 2, Crashes: 1, SlowDisks: true}, 170, 128, 12},
		{group.Bounds{Replicas: 2, Elections: 1, Requests: 1, Ordered: true}, 174, 129, 15},
		{group.Bounds{Replicas: 3, Requests: 1, Ordered: true}, 12_832, 3_750, 16},
		{group.Bounds{Replicas: 2, Elections: 2, Requests: 1, Crashes: 1, Ordered: true, SlowDisks: true},
			254_394, 119_017, 43},
	} {
		if testing.Short() && c.distinct > 100_000 {
			continue
		}
		g, err := group.New(Protocol, c.bounds)
		if err != nil {
			t.Fatal(err)
		}
		r, err := explore.Run(t.Context(), g, explore.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if r.Generated != c.generated || r.Distinct != c.distinct || r.Depth != c.depth || r.Stopped != "" ||
			!g.Watched() || r.Broken() != nil {
			t.Errorf("%+v: %v, %d deep, watched %v, %+v", c.bounds, &r, r.Depth, g.Watched(), r.Broken())
		}
	}
}

// A primary with a twin, which proposes something else for the same slot: all that comes of it
// within a few steps. The simulator goes further.
func TestLyingPrimary(t *testing.T) {
	g, err := group.New(Protocol, group.Bounds{Replicas: 4, Requests: 2, Liar: 2, Ordered: true})
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{MaxDepth: 8})
	if err != nil {
		t.Fatal(err)
	}
	if r.Generated != 209_891 || r.Distinct != 75_149 || !g.Watched() || r.Broken() != nil {
		t.Errorf("%v, watched %v, %+v", &r, g.Watched(), r.Broken())
	}
}
