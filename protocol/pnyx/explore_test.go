package pnyx

import (
	"sync/atomic"
	"testing"

	"althing/explore"
	"althing/explore/group"
	"althing/process"
)

// All that may happen within tight bounds. A number that changes says that the protocol, or what may happen to it,
// has changed. All requests write one key, so they conflict.
func TestCounts(t *testing.T) {
	for _, c := range []struct {
		bounds              group.Bounds
		generated, distinct uint64
		depth               int
	}{
		{group.Bounds{Replicas: 1, Elections: 1, Requests: 2, Crashes: 1, SlowDisks: true}, 302, 149, 13},
		{group.Bounds{Replicas: 2, Requests: 2, Ordered: true}, 149, 97, 13},
		{group.Bounds{Replicas: 3, Requests: 1, Ordered: true}, 33_424, 11_206, 16},
		{group.Bounds{Replicas: 2, Elections: 1, Requests: 1, Crashes: 1, Ordered: true}, 2035, 1069, 12},
		{group.Bounds{Replicas: 2, Elections: 4, Requests: 2, Ordered: true}, 148_705, 64_950, 31},
	} {
		r, g := visit(t, c.bounds, 0)
		if r.Generated != c.generated || r.Distinct != c.distinct || r.Depth != c.depth || r.Stopped != "" ||
			!g.Watched() || r.Broken() != nil {
			t.Errorf("%+v: %v, %d deep, %q, watched %v, %+v", c.bounds, &r, r.Depth, r.Stopped, g.Watched(), r.Broken())
		}
	}
}

func visit(t *testing.T, b group.Bounds, depth int) (explore.Result, *group.Model) {
	t.Helper()
	g, err := group.New(Protocol, b)
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{MaxDepth: depth, MaxStates: 400_000})
	if err != nil {
		t.Fatal(err)
	}
	return r, g
}

// A replica has a twin, which endorses and locks something else: all that comes of it within a few steps.
func TestLyingMember(t *testing.T) {
	r, g := visit(t, group.Bounds{Replicas: 4, Requests: 2, Liar: 3, Ordered: true}, 7)
	if r.Generated != 112_643 || r.Distinct != 40_881 || !g.Watched() || r.Broken() != nil {
		t.Errorf("%v, watched %v, %+v", &r, g.Watched(), r.Broken())
	}
}

// The members have approved a change, so the first tick of replica 1 submits it while a request is under way.
func TestChangeCounts(t *testing.T) {
	for _, c := range []struct {
		voters              []process.ID
		bounds              group.Bounds
		generated, distinct uint64
	}{
		{ids(1, 2), group.Bounds{Replicas: 2, Elections: 3, Requests: 1, Ordered: true}, 16_248, 8138},
		{ids(2), group.Bounds{Replicas: 2, Elections: 2, Requests: 1, Crashes: 1, Ordered: true}, 23_722, 11_442},
	} {
		next, p, changed := &Configuration{Era: 2, Voters: c.voters}, Protocol, new(atomic.Bool)
		p.New = func(cfg process.Config) process.Process {
			r := newReplica(cfg, nil)
			r.rulesOf = func([]byte) (Rules, error) { changed.Store(true); return nil, nil }
			for _, id := range ids(1, 2) {
				r.noteApproval(&Approval{By: id, Era: 1, Serial: 1, Next: next})
			}
			return r
		}
		p.Monitor = func() process.Monitor {
			m := newMonitor().(*monitor)
			m.eras.approved[next.digest()] = ids(1, 2)
			return m
		}
		g, err := group.New(p, c.bounds)
		if err != nil {
			t.Fatal(err)
		}
		r, err := explore.Run(t.Context(), g, explore.Options{MaxStates: 400_000})
		if err != nil || r.Generated != c.generated || r.Distinct != c.distinct || r.Stopped != "" || !changed.Load() ||
			!g.Watched() || r.Broken() != nil {
			t.Errorf("%+v: %v, %v, %q, changed %v, %+v", c.bounds, err, &r, r.Stopped, changed.Load(), r.Broken())
		}
	}
}
