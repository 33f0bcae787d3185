package stall

import (
	"testing"
	"time"

	"althing/process"
)

// A slow member must not fall silent in favour of peers that cannot form a quorum.
func TestSuccessors(t *testing.T) {
	const slow, voters = 1, 3
	reportOf := func(hears Reports) Report { return Report{NeedsRecipient: hears.Needs(slow, voters)} }
	connected := reportOf(Reports{slow: {}, 3: {}})
	for name, c := range map[string]struct {
		peers Reports
		want  int
	}{
		"healthy":                   {Reports{2: connected, 3: connected}, 2},
		"they do not hear the slow": {Reports{2: reportOf(Reports{3: {}}), 3: reportOf(Reports{2: {}})}, 2},
		"they hear only the slow":   {Reports{2: reportOf(Reports{slow: {}}), 3: reportOf(Reports{slow: {}})}, 0},
		"one waits for a snapshot":  {Reports{2: connected, 3: {Abstains: true}}, 1},
		"degraded, or without room": {Reports{2: {Degraded: true}, 4: connected}, 0},
	} {
		if got := c.peers.Successors(func(id process.ID) bool { return id == 4 }); got != c.want {
			t.Errorf("%s: %d successors, want %d", name, got, c.want)
		}
	}
}

func TestRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		Situation
		first, later Remedy
	}{
		"leader":                        {Situation{Leads: true, Voters: 3, Fit: 2}, Transfer, Silence},
		"leader with one of five down":  {Situation{Leads: true, Voters: 5, Fit: 3}, Transfer, Silence},
		"leader that a quorum needs":    {Situation{Leads: true, Voters: 4, Fit: 2}, None, None},
		"follower":                      {Situation{Voters: 3, Fit: 2}, None, None},
		"follower in a chain":           {Situation{Voters: 3, Fit: 2, WaitsForAll: true}, Silence, Silence},
		"follower that the chain needs": {Situation{Voters: 3, Fit: 1, WaitsForAll: true}, None, None},
	} {
		d := NewDetector(election)
		step := func(pending time.Duration) Remedy {
			d.Step(Sample{WAL: {Pending: pending}}, make([]Report, 2), 3)
			return d.Remedy(c.Situation)
		}
		// Five steps are one timeout.
		for _, phase := range []struct {
			steps   int
			pending time.Duration
			want    Remedy
		}{{4, time.Hour, None}, {5, time.Hour, c.first}, {5, time.Hour, c.later}, {49, 0, c.later}, {5, 0, None}} {
			for i := range phase.steps {
				if got := step(phase.pending); got != phase.want {
					t.Fatalf("%s: remedy %d in step %d of %+v", name, got, i, phase)
				}
			}
		}
	}
}
