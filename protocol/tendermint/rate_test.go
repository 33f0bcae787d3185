package tendermint

import (
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
	"althing/sim"
)

// With one of four replicas down, the group answers at least half as many requests as one that runs PBFT or HotStuff.
// The clients ask as fast as they are answered, in virtual time.
func TestRateWithOneReplicaDown(t *testing.T) {
	i := slices.IndexFunc(sim.Scenarios, func(s sim.Scenario) bool { return s.Name == "leader-crash" })
	answers := func(p process.Protocol) int {
		m := sim.Measure(p, sim.Trial{Scenario: sim.Scenarios[i], Nodes: 4, Clients: 3, Rate: 20_000,
			Duration: 3 * time.Second, Flush: 2 * time.Millisecond, Retry: 100 * time.Millisecond,
			Process: process.Config{Heartbeat: 20 * time.Millisecond,
				Election: process.Span{Min: 200 * time.Millisecond, Max: 400 * time.Millisecond}}})
		if m.Violation != "" {
			t.Fatalf("%s: %s", p.Name, m.Violation)
		}
		return m.Phases[1].Answers
	}
	got := answers(Protocol)
	for _, p := range []process.Protocol{pbft.Protocol, hotstuff.Protocol} {
		if other := answers(p); other < 50 || 2*got < other {
			t.Errorf("%d answers with one replica down, and %d with %s", got, other, p.Name)
		}
	}
}

// Only the proposer's own silence shortens the timers of its round. What other replicas send cannot.
func TestOnlyASilentProposerIsSkipped(t *testing.T) {
	const now = time.Minute
	timeout := newTester(t).r.cfg.Election.Min
	for name, c := range map[string]struct {
		silence            time.Duration // of replica 3, the proposer
		precommit          Digest        // of replica 4
		propose, nextRound bool          // the replica waits for them
	}{
		"heard":                     {timeout - 1, none, true, true},
		"silent":                    {timeout, none, false, false},
		"silent, but it may decide": {timeout, signed.DigestOf(a), false, true},
	} {
		r, waits := newTester(t).r, map[process.Timer]bool{}
		receive := func(at time.Duration, from process.ID, m process.Msg) {
			var out process.Output
			r.Step(process.Input{Kind: process.Receive, Now: at, From: from, Msg: m}, &out)
			for _, e := range out.Effects {
				if e.Kind == process.SetTimer {
					waits[e.Timer] = e.Span.Min > 0
				}
			}
		}
		receive(now-c.silence, 3, &Status{By: 3, Round: 1})
		receive(now, 4, &Vote{Phase: signed.Precommit, By: 4, View: 1, N: 1, Digest: c.precommit})
		receive(now, 2, &Vote{Phase: signed.Precommit, By: 2, View: 1, N: 1})
		receive(now, 1, &Vote{Phase: signed.Precommit, By: 1, View: 1, N: 1})
		if len(waits) != 2 || waits[proposeTimer] != c.propose || waits[precommitTimer] != c.nextRound {
			t.Errorf("%s: it waits with the timers %v", name, waits)
		}
	}
}
