package prove

import (
	"slices"
	"strings"
	"testing"

	"althing/plan"
	"althing/process"
	"althing/region"
	"althing/sim"
)

func TestDynamoLosesEachRegion(t *testing.T) {
	loseEachRegion(t, 7, "VA", "OR", "IR")
	loseEachRegion(t, 8, "VA", "OR", "IR", "TO") // Some keys have no replica in a client's region.
}

func loseEachRegion(t *testing.T, nodes int, regions ...region.Region) {
	p, err := plan.Make(plan.Request{Problem: plan.Replication, Consistency: plan.Eventual,
		Cluster: plan.Cluster{Nodes: nodes, Tolerance: new(1), Regions: regions}})
	if err != nil {
		t.Fatal(err)
	}
	onlyRegions := func(protocol process.Protocol, trial sim.Trial) sim.Measured {
		if trial.Lose == 0 {
			return sim.Measured{Unable: "skipped"}
		}
		return sim.Measure(protocol, trial)
	}
	if err := Prove(t.Context(), p, Options{Measure: onlyRegions}, nil); err != nil {
		t.Error(err)
	}
	for _, name := range regions {
		if !slices.ContainsFunc(p.Evidence, func(e plan.Evidence) bool {
			return e.Claim == "loss of region "+string(name)+", with dynamo" && e.Verdict == plan.Found &&
				strings.HasSuffix(e.Value, "at least 2 of its replicas") &&
				strings.Contains(e.Command, "--zones --lose")
		}) {
			t.Errorf("no evidence for %s: %+v", name, p.Evidence)
		}
	}
	if !strings.Contains(strings.Join(p.Notes, " "), "zone_n_val") {
		t.Errorf("the notes are %q", p.Notes)
	}
}
