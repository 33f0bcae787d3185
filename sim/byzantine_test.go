package sim_test

import (
	"testing"
	"time"

	"althing/protocol/pbft"
	"althing/protocol/raft"
	"althing/sim"
)

// A protocol that does not claim to survive liars has none; of another one no more lie than it
// survives, and it goes on.
func TestLiars(t *testing.T) {
	o := sim.Options{Seed: 1, Nodes: 4, Liars: 3, TwinsOnly: true, Faults: sim.None, Duration: 3 * time.Second}
	r, err := sim.Run(pbft.Protocol, o)
	if err != nil || r.Violation != nil || r.Faults["liar"] != 1 || r.Faults["relapse"] == 0 || r.Done < 10 {
		t.Errorf("pbft: %v, %v, %d answers, %v", err, r.Violation, r.Done, r.Faults)
	}
	if r, err = sim.Run(raft.Protocol, o); err != nil || r.Violation != nil || r.Faults["liar"] != 0 {
		t.Errorf("raft: %v, %v, %v", err, r.Violation, r.Faults)
	}
}
