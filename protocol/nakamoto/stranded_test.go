package nakamoto

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/world"
)

// miners is a world whose test decides who seals blocks. Depth is 2, and a tick is a quarter of a second.
type miners struct {
	*world.World
	t   *testing.T
	ids []process.ID
}

func newMiners(t *testing.T, n int) *miners { return newMinersOf(t, Protocol, n) }

func newMinersOf(t *testing.T, p process.Protocol, n int) *miners {
	c := process.Config{Depth: 2, Interval: time.Second, Effort: 2}
	w := &miners{World: world.New(p, world.Config{Replicas: n, Process: c}), t: t}
	for id := range process.ID(n) {
		w.ids = append(w.ids, id+1)
		w.do(w.Restart(id + 1))
	}
	w.deliver()
	w.seal(1)
	w.run(1) // all have heard of others
	return w
}

// do fails on a violation. An action that is not possible at the moment is skipped.
func (w *miners) do(err error) {
	w.t.Helper()
	if cannot := world.Cannot(""); err != nil && !errors.As(err, &cannot) {
		w.t.Fatal(err)
	}
}

func (w *miners) deliver() {
	for moves := true; moves; {
		moves = false
		for _, id := range w.ids {
			w.do(w.Sync(id, w.Unsynced(id)))
		}
		for _, f := range w.Flights() {
			moves = true
			w.do(w.Deliver(f.ID))
		}
	}
}

func (w *miners) seal(id process.ID) {
	w.Advance(w.Now() + time.Second)
	w.do(w.Seal(id))
	w.deliver()
}

// run lets intervals pass. In each, one replica has the luck to seal its block, if it works on one.
func (w *miners) run(intervals int) {
	for range intervals {
		for range 4 {
			for _, id := range w.ids {
				w.do(w.Timeout(id, tickTimer))
			}
			w.deliver()
		}
		w.seal(w.ids[int(w.Now()/time.Second)%len(w.ids)])
	}
}

func (w *miners) isolateAll() {
	for _, a := range w.ids {
		for _, b := range w.ids {
			if a != b {
				w.do(w.Cut(a, b))
			}
		}
	}
}

// commitAlone has an isolated replica commit a write on a branch of its own.
func (w *miners) commitAlone(id process.ID, blocks int) {
	before := w.Status(id).Commit
	w.do(w.Submit(id, []process.Request{{Cmd: fmt.Appendf(nil, "append k %d.%d,", id, before)}}))
	w.deliver()
	for range blocks {
		w.seal(id)
	}
	if w.Status(id).Commit == before {
		w.t.Fatalf("replica %d has committed nothing", id)
	}
}

// reboot keeps the application's state, and loses the earlier ones.
func (w *miners) reboot(id process.ID) {
	w.do(w.Flush(id))
	w.do(w.Crash(id, w.Unsynced(id)))
	w.do(w.Restart(id))
	w.deliver()
}

// recovers checks that the replicas converge within so many intervals, and then commit a request of each.
func (w *miners) recovers(ids []process.ID, intervals int) {
	w.t.Helper()
	adrift := func(id process.ID) bool { return w.Status(id).Role == "adrift" }
	for ; slices.ContainsFunc(ids, adrift); intervals-- {
		if w.run(1); intervals == 0 {
			w.t.Fatal(w.Explain(ids[slices.IndexFunc(ids, adrift)]))
		}
	}
	w.run(2 * len(w.ids))
	before := w.Status(ids[0]).Commit
	for _, id := range ids {
		w.do(w.Submit(id, []process.Request{{Cmd: fmt.Appendf(nil, "append k last%d,", id)}}))
	}
	w.run(4 * len(w.ids))
	if got := w.Status(ids[0]).Commit; !w.Converged(ids) || got != before+uint64(len(ids)) {
		w.t.Errorf("%d requests have led from entry %d to %d; converged: %t", len(ids), before, got, w.Converged(ids))
	}
}

// strand has each replica commit a branch of its own. That of the last wins, and the others have no earlier state.
func strand(t *testing.T, n int) (w *miners, losers []process.ID) {
	w = newMiners(t, n)
	w.isolateAll()
	losers = w.ids[:n-1]
	for _, id := range losers {
		w.commitAlone(id, 3)
		w.reboot(id)
	}
	w.commitAlone(process.ID(n), 6)
	w.do(w.Heal())
	w.do(w.Timeout(process.ID(n), tickTimer))
	w.deliver()
	for _, id := range losers {
		if w.Status(id).Role != "adrift" {
			t.Fatalf("replica %d is %+v", id, w.Status(id))
		}
	}
	return w, losers
}

// Nobody has a state on the chain with the most work. The replicas must leave that chain, or refuse requests for ever.
func TestNoReplicaHasAState(t *testing.T) {
	for _, n := range []int{3, 5} {
		for _, restart := range []bool{false, true} {
			w, losers := strand(t, n)
			w.do(w.Crash(process.ID(n), 0))
			for _, id := range losers {
				if w.do(w.Compact(id)); restart {
					w.reboot(id)
				}
			}
			w.recovers(losers, 400)
		}
	}
}

// One replica of seven has a state. If the others sealed blocks without votes, its own votes would never be enough.
func TestOneReplicaHasAState(t *testing.T) {
	w, _ := strand(t, 7)
	w.recovers(w.ids, 400)
}

// A crash can come between loading a state and the record of it. Then the application may not hold the branch that the
// log names, and the replica must not return to that branch.
func TestStateOfAnotherBranchAfterARestart(t *testing.T) {
	w, _ := strand(t, 3)
	r := w.Process(1).(*Nakamoto)
	own, early := w.App(1).State(), r.snapshot()
	for len(r.chain) < 2*checkpointEvery { // there are votes, but they are not counted yet
		w.seal(3)
		w.do(w.Timeout(2, tickTimer))
	}
	if other := w.App(3).State(); other.Index != own.Index || other.Epoch != own.Epoch {
		t.Fatalf("the states can be told apart: %+v and %+v", own, other)
	}
	for _, c := range []struct {
		name   string
		saved  *Snapshot
		beyond uint64
		known  bool
	}{
		{"before any vote", early, 0, true},
		{"beyond its own branch", early, 1, false},
		{"like a state with votes", r.snapshot(), 0, false},
	} {
		again, s := New(r.cfg).(*Nakamoto), own
		s.Index += c.beyond
		again.Step(process.Input{Kind: process.Recover, Msg: c.saved}, &process.Output{})
		again.Step(process.Input{Kind: process.Start, State: &s}, &process.Output{})
		if _, known := again.nodes[again.settled.Hash]; known != c.known {
			t.Errorf("%s: it knows its branch: %t", c.name, known)
		}
	}
}
