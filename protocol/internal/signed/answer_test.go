package signed

import (
	"testing"

	"althing/process"
)

// The answer to an outdated vote contains a vote. Without a limit, duplicated messages would multiply forever.
func TestOutdatedVotesAreAnsweredOncePerHeartbeat(t *testing.T) {
	l := Ledger{group: Group{1, 2, 3, 4}, Stable: &State{Proof: &Certificate{}}}
	l.Stable.Summary.N = CheckpointEvery
	for range 2 {
		var out process.Output
		for range 10 {
			l.OnVote(&Vote{Phase: Stable, By: 2, N: CheckpointEvery}, 1, &out)
		}
		if len(out.Effects) != 2 {
			t.Errorf("ten outdated votes drew %d messages, want a certificate and a vote", len(out.Effects))
		}
		l.Heartbeat(1, &out)
	}
}
