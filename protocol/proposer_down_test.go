package protocol_test

import (
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/protocol/pbft"
	"althing/protocol/tendermint"
	"althing/sim"
)

// With one of four replicas down, Tendermint answers at least half as many requests as PBFT or HotStuff.
// The clients ask as fast as they are answered, in virtual time.
func TestTendermintRateWithOneReplicaDown(t *testing.T) {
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
	got := answers(tendermint.Protocol)
	for _, p := range []process.Protocol{pbft.Protocol, hotstuff.Protocol} {
		if other := answers(p); other < 50 || 2*got < other {
			t.Errorf("%d answers with one replica down, and %d with %s", got, other, p.Name)
		}
	}
}
