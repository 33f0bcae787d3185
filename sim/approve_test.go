package sim_test

import (
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/protocol/pnyx"
	"althing/sim"
)

// The members and policies of a consortium change under faults, and while an adversary controls one member.
func TestConsortiumChanges(t *testing.T) {
	for liars := range 2 {
		o := sim.Options{Seed: 1, Nodes: 4, Liars: liars, Faults: sim.Members | sim.Crash | sim.Partition,
			Duration: 5 * time.Second}
		changed := map[string]int{} // what happened in the runs in which a change took effect
		sim.Swarm(pnyx.Protocol, testsuite.Size(12, 100), o, func(r sim.Result) bool {
			if r.Violation != nil {
				t.Errorf("seed %d with %d liars: %v", r.Seed, liars, r.Violation)
			}
			for kind, n := range r.Faults {
				changed[kind] += n * min(1, r.Faults["era"])
			}
			return r.Violation == nil
		})
		if changed["era"] < 5 || changed["policy"] == 0 || changed["crash"]+changed["partition"] == 0 ||
			liars > 0 && (changed["forgery"] == 0 || changed["replacement"] == 0) {
			t.Errorf("%d liars: %v", liars, changed)
		}
	}
}
