package operator

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Maintenance is a slow rolling restart of two members. The first misses many writes, and the second stops as soon as
// the first is ready. It stays down until more writes have succeeded, so the quorum may need the one that caught up.
func Maintenance(c *rig.Cluster) rig.Procedure {
	return rig.Procedure{Name: "maintenance", Run: func(ctx context.Context, r *rng.Source) error {
		all := c.Machines()
		if c.Tolerates(len(all)) == 0 {
			return rig.ErrSkipped
		}
		first := r.Below(len(all))
		second := (first + 1 + r.Below(len(all)-1)) % len(all)
		if err := writeWithout(ctx, c, all[first], all[second], 50+r.Below(50)); err != nil {
			return err
		}
		return writeWithout(ctx, c, all[second], all[first], 20)
	}}
}

// writeWithout keeps a member down during some consecutive writes at another, and then waits until it is ready.
func writeWithout(ctx context.Context, c *rig.Cluster, down, at *rig.Machine, writes int) error {
	c.Logf("stop %s for %d writes", down, writes)
	release := down.Down(rig.Terminate)
	defer release()
	for i := range writes {
		if err := c.Retry(ctx, func(ctx context.Context) (err error) {
			var client *clientv3.Client
			if client, err = c.EtcdAt(at.ClientURL()); err == nil {
				_, err = client.Put(ctx, "maintenance", "")
			}
			return err
		}); err != nil {
			return fmt.Errorf("write %d at %s, while %s is down: %w", i+1, at, down, err)
		}
	}
	c.Logf("start %s", down)
	release()
	return c.AwaitReady(ctx, down)
}
