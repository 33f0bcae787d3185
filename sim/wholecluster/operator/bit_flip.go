package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"althing/server/kv"
	"althing/server/member"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// scrubbed matches the metric of a member that has finished a scrub.
var scrubbed = regexp.MustCompile(`(?m)^althing_disk_check_timestamp_seconds [1-9]`)

// flipBit corrupts a table of a member's storage engine, and replaces the member once that has been noticed. The
// workloads check meanwhile that it returns no wrong data.
func (x *matrix) flipBit(ctx context.Context, r *rng.Source) error {
	if !x.mayLoseDisk() {
		return rig.ErrSkipped
	}
	m := victim(x.Cluster, r)
	if err := x.beforeRemove(ctx, m, true); err != nil {
		return err
	}
	release := m.Down(rig.Terminate) // It writes its tables, and forgets its cache.
	path := m.Disk.FlipBit(".sst")
	if path == "" {
		release()
		if err := x.AwaitReady(ctx, m); err != nil {
			return err
		}
		return rig.ErrSkipped
	}
	x.Logf("flip a bit in %s at %s", path, m)
	m.Impair()
	m.Excuse()
	x.flags.Store(m, func(c *member.Config) { c.CheckDiskEvery = time.Second })
	earlier := m.Exit()
	release()
	if err := x.awaitScrub(ctx, m, earlier); err != nil {
		return err
	}
	return x.replaceMachine(ctx, r, m)
}

// awaitScrub waits until a member has exited or has finished a scrub. If the scrub finds nothing, the bit was in a file
// that is no longer used, and the member must have all its data.
func (x *matrix) awaitScrub(ctx context.Context, m *rig.Machine, earlier error) error {
	clean := false
	if err := x.Retry(ctx, func(ctx context.Context) error {
		if err := m.Exit(); err != nil && !errors.Is(err, earlier) {
			if errors.Is(err, kv.ErrDamaged) {
				x.Reach("exit after a bit flip")
			}
			return nil
		}
		metrics, err := x.Get(ctx, m.MetricsURL()+"/metrics")
		switch {
		case err != nil:
			return err
		case bytes.Contains(metrics, []byte("\nalthing_disk_damaged 1")):
			x.Reach("scrub found a flipped bit")
		case scrubbed.Match(metrics):
			clean = true
		default:
			return fmt.Errorf("%s finishes no scrub", m)
		}
		return nil
	}); err != nil || !clean {
		return err
	}
	return x.ledger.Verify(ctx, m, x.ledger.Acknowledged())
}
