package operator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"althing/server/capability"
	"althing/server/member"
	"althing/sim/diskfault"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Events of damaged disks.
const (
	// SafeStop: a member has refused to continue with damage that its mode does not repair.
	SafeStop = "member replaced after damage"
	// AllDamaged: every member of a cluster of at least three had a damaged WAL or store at the same time.
	AllDamaged = "all members damaged"
)

// Repaired returns the event of a completed repair. part is that of deploy.Host.Repaired.
func Repaired(part string) string { return "repaired: " + part }

// lastScrub matches the time at which a member has finished its last scrub.
var lastScrub = regexp.MustCompile(`(?m)^althing_disk_check_timestamp_seconds [1-9].*`)

// errUnrepaired says that a member has found damage, and needs to be replaced.
var errUnrepaired = errors.New("the member does not repair its damage")

var (
	anyPart = []diskfault.Part{diskfault.Segment, diskfault.Segment, diskfault.Store, diskfault.Store, diskfault.Store,
		diskfault.Partitions, diskfault.Partitions, diskfault.Partitions, diskfault.Identifiers, diskfault.Identity}
	anyStop = []rig.Stop{rig.Terminate, rig.Kill, rig.PowerLoss}
)

const scrubInterval = time.Second

func scrubOften(c *member.Config) { c.CheckDiskEvery = scrubInterval }

// addDiskDamage adds the procedures that corrupt data directories. They are no faults of package nemesis, because the
// next may begin only when the last has been repaired.
func (x *matrix) addDiskDamage() {
	for _, part := range []string{"wal", "store", "identity", "partition"} {
		x.ReachOnLog(Repaired(part), "part="+part)
	}
	minority := rig.Procedure{Name: "damage to a minority's disks", Run: x.damageMinority}
	switch {
	case x.repairs(diskfault.Segment):
		x.Procedures = append(x.Procedures, minority, minority, minority)
		x.Undisturbed = append(x.Undisturbed, rig.Procedure{Name: "damage to all disks", Run: x.damageAll})
	case x.Row.Supports(capability.Replace):
		x.Procedures = append(x.Procedures, rig.Procedure{Name: "damage to one disk", Run: x.damageOne})
	}
}

// repairs reports whether a member must repair a part by itself.
func (x *matrix) repairs(p diskfault.Part) bool {
	return p == diskfault.Identity || slices.Contains(x.Repairs, p)
}

// damageMinority damages anything at as many members as the cluster tolerates. They must repair it all.
func (x *matrix) damageMinority(ctx context.Context, r *rng.Source) error {
	var victims []*rig.Machine
	for range x.Tolerates(len(x.Machines())) {
		if m := victim(x.Cluster, r); !slices.Contains(victims, m) {
			victims = append(victims, m)
		}
	}
	if len(victims) == 0 {
		return rig.ErrSkipped
	}
	for _, m := range victims {
		defer x.restartWith(m, scrubOften)()
		if err := x.AwaitReady(ctx, m); err != nil {
			return err
		}
	}
	for _, m := range victims {
		defer m.Impair()()
		release := x.maybeStop(r, m)
		found, err := inspect(m, "")
		if err != nil {
			return err
		}
		x.inject(m, found.Draw(r, anyPart))
		release()
	}
	return x.awaitRepairs(ctx, victims, nil)
}

// damageOne damages anything at one member. That repairs what its mode can, and is otherwise replaced once it has
// noticed. The workloads check meanwhile that it returns no wrong data.
func (x *matrix) damageOne(ctx context.Context, r *rng.Source) error {
	if !x.mayLoseDisk() {
		return rig.ErrSkipped
	}
	m := victim(x.Cluster, r)
	defer x.restartWith(m, scrubOften)() // The restart also makes it write its tables.
	if err := x.AwaitReady(ctx, m); err != nil {
		return err
	}
	if err := x.beforeRemove(ctx, m, true); err != nil {
		return err
	}
	if err := x.AwaitReady(ctx, m); err != nil {
		return err
	}
	defer m.Impair()()
	release := x.maybeStop(r, m)
	found, err := inspect(m, "")
	if err != nil {
		return err
	}
	faults, gaveUp := found.Draw(r, anyPart), (func() bool)(nil)
	if slices.ContainsFunc(faults, func(f diskfault.Fault) bool { return !x.repairs(f.Part) }) {
		earlier := m.Exit()
		gaveUp = func() bool { return m.Exit() != nil && !errors.Is(m.Exit(), earlier) }
		defer m.Excuse()()
	}
	x.inject(m, faults)
	release()
	switch err := x.awaitRepairs(ctx, []*rig.Machine{m}, gaveUp); {
	case errors.Is(err, errUnrepaired):
		x.Reach(SafeStop)
		return x.replaceMachine(ctx, r, m)
	case err != nil:
		return err
	}
	return x.rebalanced(ctx)
}

// maybeStop stops a member in a random way, or leaves it running.
func (x *matrix) maybeStop(r *rng.Source, m *rig.Machine) (release func()) {
	if r.Below(3) == 0 {
		return func() {}
	}
	how := rng.Pick(r, anyStop)
	x.Logf("%v: %s", how, m)
	return m.Down(how)
}

func inspect(m *rig.Machine, round string) (*diskfault.Member, error) {
	return diskfault.Inspect(m.Disk.Snapshot(rig.DataDir), round)
}

func (x *matrix) inject(m *rig.Machine, faults []diskfault.Fault) {
	for _, f := range faults {
		if m.Disk.Inject(rig.DataDir, f) {
			x.Logf("damage at %s: %v", m, f)
			x.Reach("damage: " + f.Class())
		}
	}
}

// awaitRepairs waits until some members are intact and have all acknowledged writes. It restarts them in between,
// because some files are read only then, and because a repair must be durable. If gaveUp is not nil, the members may
// stop instead, and it then returns errUnrepaired.
func (x *matrix) awaitRepairs(ctx context.Context, damaged []*rig.Machine, gaveUp func() bool) error {
	for _, restart := range []bool{false, true} {
		var all sync.WaitGroup
		errs := make([]error, len(damaged))
		for i, m := range damaged {
			if restart {
				x.Logf("restart %s after its repair", m)
				m.Down(rig.Kill)()
			}
			all.Go(func() { errs[i] = x.awaitCleanScrub(ctx, m, restart, gaveUp) })
		}
		if all.Wait(); errors.Join(errs...) != nil {
			return errors.Join(errs...)
		}
	}
	for _, m := range damaged {
		if err := x.ledger.Verify(ctx, m, x.ledger.Acknowledged()); err != nil {
			return err
		}
	}
	return nil
}

// awaitCleanScrub waits until a member has been ready during a whole scrub.
func (x *matrix) awaitCleanScrub(ctx context.Context, m *rig.Machine, restarted bool, gaveUp func() bool) error {
	// The timestamp is set before a scrub ends. Without a restart, the first two scrubs may predate the damage.
	enough, scrubs := 3, make(map[string]bool)
	if restarted {
		enough = 2
	}
	var unrepaired error
	if err := x.Retry(ctx, func(ctx context.Context) error {
		rig.Sleep(ctx, scrubInterval) // A scrape takes much CPU time.
		metrics, err := x.Get(ctx, m.MetricsURL()+"/metrics")
		damaged := bytes.Contains(metrics, []byte("\nalthing_disk_damaged 1"))
		if gaveUp != nil && (gaveUp() || damaged && !x.repairs(diskfault.Store)) {
			unrepaired = errUnrepaired
			return nil
		}
		if err == nil {
			_, err = x.Get(ctx, m.MetricsURL()+"/readyz")
		}
		if err == nil && damaged {
			err = errors.New("it reports a damaged disk")
		}
		if err != nil {
			clear(scrubs)
			return err
		}
		if at := lastScrub.Find(metrics); at != nil {
			scrubs[string(at)] = true
		}
		if len(scrubs) < enough {
			return fmt.Errorf("it has finished only %d scrubs", len(scrubs))
		}
		return nil
	}); err != nil {
		return fmt.Errorf("%s is not repaired: %w", m, errors.Join(err, m.Exit()))
	}
	return unrepaired
}
