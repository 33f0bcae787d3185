package tendermint

import (
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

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
