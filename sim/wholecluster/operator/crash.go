package operator

import (
	"context"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// CrashMinority crashes at most as many members as the cluster tolerates, and waits until they have recovered. It
// stands in for the faults of package nemesis where those may not overlap.
func CrashMinority(c *rig.Cluster) rig.Procedure {
	return rig.Procedure{Name: "crash of a minority", Run: func(ctx context.Context, r *rng.Source) error {
		crashed := make(map[*rig.Machine]bool)
		for range c.Tolerates(len(c.Machines())) {
			m, how := victim(c, r), rng.Pick(r, []rig.Stop{rig.Kill, rig.PowerLoss})
			c.Logf("%v: %s", how, m)
			crashed[m] = true
			time.AfterFunc(r.Span(50*time.Millisecond, 4*time.Second), m.Down(how))
		}
		for m := range crashed {
			if err := c.AwaitReady(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}}
}
