package protocol_test

import (
	"cmp"
	"context"
	"flag"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
	"althing/protocol/nakamoto"
	"althing/sim"
)

var (
	seeds    = flag.Int("seeds", 0, "seeds to simulate of each protocol; 0: 100, or a few with -short")
	seconds  = flag.Int("seconds", 10, "seconds of virtual time with faults, for each seed")
	nodes    = flag.Int("nodes", 0, "replicas; 0: 3 and 5, or 4, 5 and 7 for a Byzantine fault-tolerant protocol")
	firstOne = flag.Uint64("first", 1, "the first seed")
	shrink   = flag.Int("shrink", 0, "schedules tried to shorten a run that fails; 0: none")
	twins    = flag.Int("twins", 0, "scenarios with a liar for each protocol; 0: 300, or 50 with -short")
)

// shrinkLimit bounds the time to shorten one run.
const shrinkLimit = 20 * time.Second

// A setup is a group to simulate, and its share of the seeds in tenths.
type setup struct{ nodes, liars, tenths int }

// setups returns the groups for a protocol. A Byzantine fault-tolerant one runs with and without Byzantine replicas,
// because each way hides bugs of the other: with them, the honest replicas always wait for each other.
func setups(p process.Protocol) []setup {
	switch n, byzantine := *nodes, p.Facts.Faults == process.Byzantine; {
	case byzantine && n == 0:
		return []setup{{4, 1, 4}, {4, 0, 2}, {5, 1, 1}, {5, 0, 1}, {7, 2, 1}, {7, 0, 1}}
	case byzantine:
		return []setup{{n, (n - 1) / 3, 7}, {n, 0, 3}}
	case n == 0:
		return []setup{{3, 0, 5}, {5, 0, 5}}
	default:
		return []setup{{n, 0, 10}}
	}
}

// TestSeeds simulates every protocol under all faults. It is what the mutants
// of internal/lint are held against, so it stops at the first violation.
func TestSeeds(t *testing.T) {
	for _, p := range protocol.All {
		t.Run(p.Name, func(t *testing.T) {
			short := 4
			if p.Facts.Faults == process.Byzantine {
				short = 10
			}
			for _, s := range setups(p) {
				o := sim.Options{Seed: *firstOne, Nodes: s.nodes, Liars: s.liars, Faults: sim.All,
					Duration: time.Duration(*seconds) * time.Second}
				var failed sim.Result
				began := time.Now()
				count := max(1, cmp.Or(*seeds, testsuite.Size(short, 100))*s.tenths/10)
				sim.Swarm(p, count, o, func(r sim.Result) bool {
					failed = r
					return r.Violation == nil
				})
				if failed.Violation != nil {
					t.Errorf("seed %d, %d replicas: %v\nfound in %.1f seconds; replay: "+
						"althing sim %s --seed %d --nodes %d --liars %d --duration %ds", failed.Seed, s.nodes,
						failed.Violation, time.Since(began).Seconds(), p.Name, failed.Seed, s.nodes, o.Liars, *seconds)
					o.Seed = failed.Seed
					shorten(t, p, o)
					return
				}
			}
		})
	}
}

// TestLongAbsence simulates runs in which a miner is down until the others have pruned the blocks that it lacks.
func TestLongAbsence(t *testing.T) {
	o := sim.Options{Seed: 1, Nodes: 4, Faults: sim.All, Duration: 50 * time.Second,
		Process: process.Config{Interval: 150 * time.Millisecond}}
	absences := 0
	sim.Swarm(nakamoto.Protocol, cmp.Or(*seeds, testsuite.Size(12, 60)), o, func(r sim.Result) bool {
		if absences += r.Faults["absence"]; r.Violation != nil {
			t.Errorf("seed %d: %v", r.Seed, r.Violation)
		}
		return r.Violation == nil
	})
	if absences == 0 && !t.Failed() {
		t.Error("no miner was absent")
	}
}

// shorten says how short the run can be made, if that is asked for. It gives up
// after a while, and leaves it at that: histories that nothing explains can take
// any time to judge.
func shorten(t *testing.T, p process.Protocol, o sim.Options) {
	if *shrink == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), shrinkLimit)
	defer cancel()
	short := make(chan sim.Shrunk, 1)
	go func() {
		s, _ := sim.ShrinkContext(ctx, p, o, *shrink) // it failed before, so it fails again
		short <- s
	}()
	select {
	case s := <-short:
		t.Logf("shrunk from %d to %d events", s.Before, s.Length)
	case <-ctx.Done():
		t.Logf("not shrunk within %v", shrinkLimit)
	}
}
