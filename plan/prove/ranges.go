package prove

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/internal/parallel"
	"althing/plan"
	"althing/process"
	"althing/sim/cluster"
	"althing/sim/fault"
)

const (
	// clusterSeeds is how many runs a whole cluster gets: each seed uses only some of the faults.
	clusterSeeds = 4
	// clusterMembers bounds the members of those runs.
	clusterMembers = 9
	// placedMembers bounds the members of the run that loses regions, which has no load and so can be larger.
	placedMembers = 21
)

// shapeOf returns the cluster that the emitted commands start, cut down to some members, and the flags of
// "althing sim ranges" for it.
func shapeOf(d *plan.Division, members int) (shape cluster.Shape, flags string) {
	shape = cluster.Shape{Nodes: min(d.Members, members), Ranges: min(d.Ranges, clusterMembers),
		Copies: min(d.Copies, clusterMembers)}
	flags = fmt.Sprintf("--nodes %d --ranges %d --copies %d", shape.Nodes, shape.Ranges, shape.Copies)
	if d.Clock {
		shape.Uncertainty = d.Uncertainty.Round(time.Microsecond)
		flags += fmt.Sprintf(" --uncertainty %dus", shape.Uncertainty.Microseconds())
	}
	if d.Regions > 0 && d.Regions <= shape.Nodes {
		shape.Zones, shape.LeaderZone = d.Regions, d.LeaderRegion
		flags += fmt.Sprintf(" --zones %d --leader-zone %d", shape.Zones, shape.LeaderZone)
	}
	return shape, flags
}

// regionLosses places the ranges of a plan as the members do, and stops each region in turn.
func regionLosses(p *plan.Plan, protocol process.Protocol, seed uint64) plan.Evidence {
	shape, flags := shapeOf(p.Division(), placedMembers)
	shape.Seed = seed
	e := plan.Evidence{Claim: "Loss of a region, with the placement that the cluster chooses: " + p.RegionLoss(),
		Seed: seed, Verdict: plan.Found, Value: "all ranges and the meta group take writes without any one region",
		Source: fmt.Sprintf("a run of %d members with %d ranges, in which each region stops in turn", shape.Nodes,
			shape.Ranges),
		Command: fmt.Sprintf("althing sim ranges --seed %d %s --lose-zones", seed, flags)}
	fatal, err := cluster.LoseZones(protocol, shape)
	var names []string
	for _, zone := range fatal {
		name := p.Region(zone - 1)
		if names = append(names, name); !slices.Contains(p.FaultTolerance.Critical, name) {
			e.Verdict = plan.Contradicted
		}
	}
	switch {
	case errors.Is(err, cluster.ErrOptions):
		e.Value, e.Verdict, e.Seed, e.Command = err.Error(), plan.NotSimulated, 0, ""
	case err != nil:
		e.Value, e.Verdict = err.Error(), plan.Contradicted
	case len(names) > 0:
		e.Value = "some writes fail without " + strings.Join(names, " or ")
	}
	return e
}

// wholeCluster runs the ranges of a plan together, with transactions across them, under all faults.
func wholeCluster(p *plan.Plan, protocol process.Protocol, seed uint64) plan.Evidence {
	shape, flags := shapeOf(p.Division(), clusterMembers)
	e := plan.Evidence{Claim: "Transactions across ranges are strictly serializable, while ranges split and move",
		Seed: seed, Verdict: plan.Found,
		Source: fmt.Sprintf("%d runs of %d members with %d ranges under all faults", clusterSeeds, shape.Nodes,
			shape.Ranges),
		Command: fmt.Sprintf("althing sim ranges --seed %d --seeds %d %s", seed, clusterSeeds, flags)}
	type outcome struct {
		cluster.Result
		err error
	}
	var sum outcome
	parallel.InOrder(clusterSeeds, func(i int) outcome {
		o := cluster.Options{Shape: shape, Faults: fault.All}
		o.Seed = seed + uint64(i)
		r, err := cluster.Run(protocol, o)
		return outcome{r, err}
	}, func(o outcome) bool {
		sum.Add(&o.Result)
		sum.err = o.err
		return o.err == nil
	})
	switch e.Value = sum.Result.String(); {
	case errors.Is(sum.err, cluster.ErrOptions):
		e.Value, e.Verdict, e.Seed, e.Command = sum.err.Error(), plan.NotSimulated, 0, ""
	case sum.err != nil:
		e.Value, e.Verdict = sum.err.Error(), plan.Contradicted
	}
	return e
}
