package operator

import (
	"bytes"
	"cmp"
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

// lastScrub matches the time at which a member has finished its last scrub.
var lastScrub = regexp.MustCompile(`(?m)^althing_disk_check_timestamp_seconds [1-9].*`)

// flipBit corrupts a table of a member's storage engine, and replaces the member once that has been noticed. The
// workloads check meanwhile that it returns no wrong data.
func (x *matrix) flipBit(ctx context.Context, r *rng.Source) error {
	if !x.mayLoseDisk() {
		return rig.ErrSkipped
	}
	m, whileDown := victim(x.Cluster, r), r.Below(3) == 0
	// The restart also makes it write its tables.
	defer x.restartWith(m, func(c *member.Config) { c.CheckDiskEvery = time.Second })()
	if err := x.AwaitReady(ctx, m); err != nil {
		return err
	}
	if err := x.beforeRemove(ctx, m, true); err != nil {
		return err
	}
	release := func() {}
	if whileDown {
		release = m.Down(rig.Kill)
	}
	earlier, endExcuse := m.Exit(), m.Excuse()
	path := m.Disk.FlipBit(".sst")
	if release(); path == "" {
		endExcuse()
		return cmp.Or(x.AwaitReady(ctx, m), rig.ErrSkipped)
	}
	x.Logf("flip a bit in %s at %s", path, m)
	m.Impair()
	if err := x.awaitScrub(ctx, m, earlier); err != nil {
		return err
	}
	return x.replaceMachine(ctx, r, m)
}

// awaitScrub waits until a member has exited, or has scrubbed its files from start to end. If it finds nothing, the bit
// was in a file that is not in use, and the member must have all its data.
func (x *matrix) awaitScrub(ctx context.Context, m *rig.Machine, earlier error) error {
	// The first scrub may have ended before the flip, and the second may have begun before it.
	const enough = 3
	scrubs := make(map[string]bool)
	if err := x.Retry(ctx, func(ctx context.Context) error {
		if err := m.Exit(); err != nil && !errors.Is(err, earlier) {
			if errors.Is(err, kv.ErrDamaged) {
				x.Reach("exit after a bit flip")
			}
			return nil
		}
		metrics, err := x.Get(ctx, m.MetricsURL()+"/metrics")
		if err != nil {
			return err
		}
		if bytes.Contains(metrics, []byte("\nalthing_disk_damaged 1")) {
			x.Reach("scrub found a flipped bit")
			return nil
		}
		if at := lastScrub.Find(metrics); at != nil {
			scrubs[string(at)] = true
		}
		if len(scrubs) < enough {
			return fmt.Errorf("%s has finished only %d scrubs", m, len(scrubs))
		}
		return nil
	}); err != nil || len(scrubs) < enough {
		return err
	}
	return x.ledger.Verify(ctx, m, x.ledger.Acknowledged())
}
