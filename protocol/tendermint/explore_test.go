package tendermint

import (
	"testing"

	"althing/explore"
	"althing/explore/group"
)

// All that may happen within tight bounds. A number that changes says that the protocol, or what may
// happen to it, has changed.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		bounds              group.Bounds
		generated, distinct uint64
		depth               int
	}{
		{group.Bounds{Replicas: 1, Elections: 2, Requests: 2, Crashes: 1, SlowDisks: true}, 187, 137, 15},
		{group.Bounds{Replicas: 2, Elections: 1, Requests: 1, Ordered: true}, 222, 152, 12},
		{group.Bounds{Replicas: 3, Requests: 1, Ordered: true}, 15_004, 4_108, 18},
		{group.Bounds{Replicas: 2, Elections: 2, Requests: 1, Crashes: 1, Ordered: true, SlowDisks: true},
			125_049, 48_129, 30},
	} {
		r, g := visit(t, c.bounds, 0)
		if r.Generated != c.generated || r.Distinct != c.distinct || r.Depth != c.depth || r.Stopped != "" ||
			!g.Watched() || r.Broken() != nil {
			t.Errorf("%+v: %v, %d deep, watched %v, %+v", c.bounds, &r, r.Depth, g.Watched(), r.Broken())
		}
	}
}

func visit(t *testing.T, b group.Bounds, depth int) (explore.Result, *group.Model) {
	t.Helper()
	g, err := group.New(Protocol, b)
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{MaxDepth: depth})
	if err != nil {
		t.Fatal(err)
	}
	return r, g
}

// The first proposer has a twin, which proposes something else: all that comes of it within a few steps.
// The simulator goes further.
func TestLyingProposer(t *testing.T) {
	r, g := visit(t, group.Bounds{Replicas: 4, Requests: 2, Liar: 3, Ordered: true}, 8)
	if r.Generated != 264_815 || r.Distinct != 93_320 || !g.Watched() || r.Broken() != nil {
		t.Errorf("%v, watched %v, %+v", &r, g.Watched(), r.Broken())
	}
}

// Three replicas do not survive a liar.
func TestALiarTooMany(t *testing.T) {
	r, g := visit(t, group.Bounds{Replicas: 3, Requests: 2, Liar: 3, Ordered: true}, 0)
	if f := r.Broken(); f == nil {
		t.Errorf("nothing is broken: %v", &r)
	} else if _, broken, err := g.Replay(f.Trace, nil); broken == nil || err != nil {
		t.Errorf("%v; in the World %v, %v", f.Err, broken, err)
	}
}
