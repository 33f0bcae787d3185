package prove

import (
	"errors"
	"fmt"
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
)

// wholeCluster runs the ranges of a plan together, with transactions across them, under all faults.
func wholeCluster(p *plan.Plan, protocol process.Protocol, seed uint64) plan.Evidence {
	d := p.Division()
	shape := cluster.Shape{Nodes: min(d.Members, clusterMembers), Ranges: min(d.Ranges, clusterMembers),
		Copies: min(d.Copies, clusterMembers)}
	e := plan.Evidence{Claim: "Transactions across ranges are strictly serializable, while ranges split and move",
		Seed: seed, Verdict: plan.Found,
		Source: fmt.Sprintf("%d runs of %d members with %d ranges under all faults", clusterSeeds, shape.Nodes,
			shape.Ranges),
		Command: fmt.Sprintf("althing sim ranges --seed %d --seeds %d --nodes %d --ranges %d --copies %d", seed,
			clusterSeeds, shape.Nodes, shape.Ranges, shape.Copies)}
	if d.Clock {
		shape.Uncertainty = d.Uncertainty.Round(time.Microsecond)
		e.Command += fmt.Sprintf(" --uncertainty %dus", shape.Uncertainty.Microseconds())
	}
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
