package operator

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Maintenance takes two members down in turn. The first misses many writes. The second is killed as soon as the first
// is ready, or as it starts, so that no round with all members can hide what the first lacks. The second stays down
// until more writes have succeeded, so the quorum may need the one that has caught up.
func Maintenance(c *rig.Cluster) rig.Procedure {
	return rig.Procedure{Name: "maintenance", Run: func(ctx context.Context, r *rng.Source) error {
		all := c.Machines()
		if c.Tolerates(len(all)) == 0 {
			return rig.ErrSkipped
		}
		i := r.Below(len(all))
		first, second := all[i], all[(i+1+r.Below(len(all)-1))%len(all)]
		if err := writeWithout(ctx, c, first, rig.Terminate, second, 50+r.Below(50)); err != nil {
			return err
		}
		if r.Below(3) == 0 {
			if err := c.AwaitReady(ctx, first); err != nil {
				return err
			}
		}
		if err := writeWithout(ctx, c, second, rig.Kill, first, 20); err != nil {
			return err
		}
		return c.AwaitReady(ctx, second)
	}}
}

// writeWithout keeps a member down during some consecutive writes at another.
func writeWithout(
	ctx context.Context, c *rig.Cluster, down *rig.Machine, how rig.Stop, at *rig.Machine, writes int,
) error {
	c.Logf("stop %s for %d writes", down, writes)
	defer down.Down(how)()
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
	return nil
}
