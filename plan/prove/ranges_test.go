package prove

import (
	"slices"
	"strings"
	"testing"

	"althing/plan"
	"althing/protocol/raft"
	"althing/region"
)

func TestRegionLosses(t *testing.T) {
	for nodes, want := range map[int]string{5: "without any one region", 4: "fail without VA"} {
		p, err := plan.Make(plan.Request{Problem: plan.Partitioning, Consistency: plan.Linearizable,
			Cluster: plan.Cluster{Nodes: nodes, Tolerance: new(1), Regions: []region.Region{"VA", "OR", "IR"}}})
		if err != nil {
			t.Fatal(err)
		}
		if e := regionLosses(p, raft.Protocol, 1); e.Verdict != plan.Found || !strings.HasSuffix(e.Value, want) {
			t.Errorf("%d members: %+v", nodes, e)
		}
		if nodes == 4 { // VA has half of the meta group.
			if !slices.Equal(p.FaultTolerance.Critical, []string{"VA"}) {
				t.Errorf("the critical regions are %v", p.FaultTolerance.Critical)
			}
			p.FaultTolerance.Critical = nil
			if e := regionLosses(p, raft.Protocol, 1); e.Verdict != plan.Contradicted {
				t.Errorf("a false claim: %+v", e)
			}
		}
	}
}
