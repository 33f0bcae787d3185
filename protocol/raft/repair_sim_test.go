package raft

import (
	"cmp"
	"flag"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/sim"
)

var (
	repairSeeds = flag.Int("repair-seeds", 0, "number of seeds of TestRepairSimulation; 0: 200, or 60 with -short")
	repairFirst = flag.Uint64("repair-first", 1, "first seed of TestRepairSimulation")
)

func repairOptions(seed uint64) sim.Options {
	return sim.Options{Seed: seed, Faults: sim.All &^ sim.LoseDisk, Duration: 5 * time.Second}
}

// In this seed the leader is a new server without an application state, and only a learner has one.
func TestRepairBesideALeaderWithoutState(t *testing.T) {
	if r, err := sim.Run(Protocol, repairOptions(577)); err != nil || r.Violation != nil || r.Repairs["state"] == 0 {
		t.Error(err, r.Violation, r.Repairs)
	}
}

// TestRepairSimulation damages the disks of up to all servers, among other faults, and must reach each kind of repair.
func TestRepairSimulation(t *testing.T) {
	o := repairOptions(*repairFirst)
	reached := make(map[string]int)
	sim.Swarm(Protocol, cmp.Or(*repairSeeds, testsuite.Size(60, 200)), o, func(r sim.Result) bool {
		if r.Violation != nil {
			t.Errorf("althing sim raft --seed %d --faults %v --duration %v: %v", r.Seed, o.Faults, o.Duration,
				r.Violation)
		}
		for path, n := range r.Repairs {
			reached[path] += n
		}
		return true
	})
	t.Log(reached)
	for _, path := range []string{"entry", "state", "tail", "discard", "leaderless", "interrupted", "stopped"} {
		if reached[path] == 0 {
			t.Errorf("no seed reached %q", path)
		}
	}
}
