package nakamoto

import (
	"testing"

	"althing/explore"
	"althing/explore/group"
)

// All that may happen within tight bounds, where one block is enough to commit: so each fork is a deep one. A number
// that changes says that the protocol, or what may happen to it, has changed.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		bounds              group.Bounds
		generated, distinct uint64
		depth               int
	}{
		{group.Bounds{Replicas: 1, Seals: 3, Requests: 2, Crashes: 1, SlowDisks: true}, 1_532, 1_189, 14},
		{group.Bounds{Replicas: 2, Seals: 3, Requests: 1, Ordered: true}, 10_277, 5_832, 19},
		{group.Bounds{Replicas: 3, Seals: 1, Requests: 1, Ordered: true}, 105_721, 32_698, 19},
		{group.Bounds{Replicas: 2, Elections: 1, Beats: 1, Seals: 2, Requests: 1, Ordered: true}, 65_661, 33_509, 20},
		{group.Bounds{Replicas: 2, Seals: 2, Crashes: 1, Ordered: true, SlowDisks: true}, 9_673, 4_704, 23},
	} {
		g, err := group.New(Protocol, c.bounds)
		if err != nil {
			t.Fatal(err)
		}
		r, err := explore.Run(t.Context(), g, explore.Options{MaxStates: 400_000})
		if err != nil {
			t.Fatal(err)
		}
		if r.Generated != c.generated || r.Distinct != c.distinct || r.Depth != c.depth || r.Stopped != "" ||
			!g.Watched() || r.Broken() != nil {
			t.Errorf("%+v: %v, %d deep, watched %v, %+v", c.bounds, &r, r.Depth, g.Watched(), r.Broken())
		}
	}
}
