package operator

import (
	"context"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// RollingRestart restarts each member once the previous one is ready.
func RollingRestart(c *rig.Cluster) rig.Procedure {
	return rig.Procedure{Name: "rolling restart", Run: func(ctx context.Context, _ *rng.Source) error {
		for _, m := range c.Machines() {
			c.Logf("restart %s", m)
			m.Down(rig.Terminate)()
			if err := c.AwaitReady(ctx, m); err != nil {
				return err
			}
		}
		return nil
	}}
}
