package sim

import (
	"althing/internal/parallel"
	"althing/process"
)

// Swarm simulates the seeds o.Seed, o.Seed+1, … on all cores, and calls progress with each
// result, in the order of the seeds. It continues as long as progress returns true, and
// returns the number of results. The run of a seed depends only on its options.
func Swarm(p process.Protocol, seeds int, o Options, progress func(Result) bool) int {
	o.Trace = nil // one trace is of one run
	return parallel.InOrder(seeds, func(i int) Result {
		o := o
		o.Seed += uint64(i)
		r, _ := Run(p, o) // without a trace there is no error
		return r
	}, progress)
}
