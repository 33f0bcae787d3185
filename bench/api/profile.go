package api

import (
	"context"
	"errors"
	"sync"

	"althing/bench/child"
	"althing/internal/load"
)

// run gives the cluster a load. If profiles are asked for, each member writes one of its CPU time from the first second of
// the load on: what is done before, such as filling the store, is left out.
func (c *Cluster) run(ctx context.Context, name string, l load.Options, o Options) (*load.Report, error) {
	l.PIDs, l.Duration, l.Warmup = c.PIDs(), o.Measure, o.Warm
	if o.Profile == "" {
		return load.Run(ctx, l, nil)
	}
	var profiling sync.WaitGroup
	var failed error
	begin := sync.OnceFunc(func() {
		profiling.Go(func() { failed = child.Profile(ctx, c.profiles, o.Measure, o.Profile, c.name+"-"+name) })
	})
	report, err := load.Run(ctx, l, func(load.Progress) { begin() })
	profiling.Wait()
	return report, errors.Join(err, failed)
}
