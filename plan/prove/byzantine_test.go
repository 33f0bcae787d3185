package prove_test

import (
	"strings"
	"testing"

	"althing/plan"
	"althing/plan/prove"
	"althing/process"
	"althing/sim"
)

// TestScenariosFitQuorums runs the scenarios whose outcome depends on the size of quorums, for plans in which that is
// not a simple majority, or in which regions matter.
func TestScenariosFitQuorums(t *testing.T) {
	const bft = "problem: consensus, consistency: linearizable, byzantine: yes, "
	for _, c := range []struct{ scenario, request string }{
		{"partition", bft + "nodes: 7"},
		{"partition", bft + "nodes: 10, latency: 100ms"}, // three primaries in a row are cut off
		{"change", bft + "nodes: 4, regions: [VA, OR, IR, TO]"},
		{"region-loss", bft + "nodes: 5, regions: [VA, OR, IR]"},
		{"region-loss", bft + "nodes: 16, regions: [VA, OR, IR]"}, // more than the simulator takes
		{"leader-crash", "problem: transaction, byzantine: yes, nodes: 4"},
		{"no-majority", "problem: transaction, byzantine: yes, nodes: 4"},
		{"region-loss", "problem: replication, nodes: 3, regions: [VA, OR]"},
	} {
		if testing.Short() && strings.Contains(c.request, "nodes: 1") { // ten and sixteen
			continue
		}
		r, err := plan.Parse([]byte("{" + c.request + "}"))
		if err != nil {
			t.Fatal(err)
		}
		p := made(t, r)
		only := func(protocol process.Protocol, trial sim.Trial) sim.Measured {
			if trial.Scenario.Name != c.scenario || protocol.Name != p.Row {
				return sim.Measured{Unable: "not this test's"}
			}
			return sim.Measure(protocol, trial)
		}
		err = prove.Prove(t.Context(), p, prove.Options{Measure: only}, nil)
		runs := 0
		for _, s := range p.FailureScenarios {
			if s.Measured != nil {
				if runs++; err != nil {
					t.Errorf("%s, %s: %s", c.request, s.Scenario, s.Measured.Contradicts)
				}
			}
		}
		if runs != 1 {
			t.Errorf("%s, %s: %d runs, %v", c.request, c.scenario, runs, err)
		}
	}
}
