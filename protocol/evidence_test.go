package protocol_test

import (
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
	"althing/protocol/internal/signed"
	"althing/sim"
	"althing/world"
)

// A listener hears all votes that arrive at honest replicas, and notes who contradicted itself: to one
// of them, or to two.
type listener struct {
	said  map[ballot]signed.Digest
	twice map[process.ID]bool
}

type ballot struct {
	phase   signed.Phase
	by      process.ID
	view, n uint64
}

func (l *listener) Stepped(_ process.ID, _ process.Process, in *process.Input, _ []process.Effect) error {
	v, ok := in.Msg.(*signed.Vote)
	if p, is := in.Msg.(interface{ Vote() *signed.Vote }); is {
		v, ok = p.Vote(), true
	}
	if in.Kind != process.Receive || !ok || v.Phase == signed.Decided || v.Phase == signed.Stable {
		return nil
	}
	b := ballot{v.Phase, v.By, v.View, v.N}
	if d, ok := l.said[b]; ok && d != v.Digest {
		l.twice[v.By] = true
	}
	l.said[b] = v.Digest
	return nil
}

func (l *listener) Crashed(process.ID) {}

// TestLiarsAreAccused: most liars that vote twice are found, although each replica hears only one of two
// twins at a time. The World checks that no honest replica is ever accused, under all faults.
func TestLiarsAreAccused(t *testing.T) {
	testsuite.Long(t) // Its verdict is statistical.
	for _, p := range protocol.All {
		if _, ok := p.New(process.Config{Self: 1}).(process.Accuser); !ok {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			lied, accused := 0, 0
			for seed := range uint64(60) {
				l := &listener{map[ballot]signed.Digest{}, map[process.ID]bool{}}
				p.Monitor = func() process.Monitor { return l }
				o := sim.Options{Seed: seed, Nodes: 4, Liars: 1, TwinsOnly: true, Faults: sim.All,
					Duration: 3 * time.Second}
				r, err := sim.Run(p, o)
				if err != nil || r.Violation != nil {
					t.Fatalf("seed %d: %v, %v", seed, r.Violation, err)
				}
				lied, accused = lied+len(l.twice), accused+r.Accused
			}
			if lied < 10 || accused*2 < lied { // votes that others quote convict more
				t.Errorf("%d liars voted twice, and %d of them were accused", lied, accused)
			}
		})
	}
}

// TestExplain: a replica whose request waits says who is silent, and one without a request says nothing.
func TestExplain(t *testing.T) {
	for _, p := range protocol.All {
		if _, ok := p.New(process.Config{Self: 1}).(process.Explainer); !ok || p.Facts.Seals || p.Facts.Stores {
			continue
		}
		w := world.New(p, world.Config{Replicas: 4})
		do := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s: %v", p.Name, err)
			}
		}
		for id := process.ID(1); id <= 4; id++ {
			do(w.Restart(id))
			do(w.Sync(id, w.Unsynced(id)))
		}
		do(w.Crash(3, 0))
		do(w.Crash(4, 0)) // two of four are no quorum
		if why := w.Explain(1); why != "" {
			t.Errorf("%s, without a request: %s", p.Name, why)
		}
		w.Advance(14 * time.Second)
		do(w.Submit(2, []process.Request{{Cmd: []byte("put k v")}}))
		for fs := w.Flights(); len(fs) > 0; fs = w.Flights() {
			do(w.Deliver(fs[0].ID))
		}
		const silent = "; nothing heard of replica 3 for 14s; nothing heard of replica 4 for 14s"
		if why := w.Explain(1); !strings.HasSuffix(why, silent) || why == silent {
			t.Errorf("%s: %s", p.Name, why)
		}
	}
}
