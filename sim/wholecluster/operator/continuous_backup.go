package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/archive"
	"althing/server/archive/blob/blobtest"
	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// A continuousBackup is the --backup-url of all members.
type continuousBackup struct {
	*matrix
	target   *blobtest.Memory
	settings archive.Settings
}

// addContinuousBackup gives half of the runs a continuous backup, with limits that they reach.
func (x *matrix) addContinuousBackup() {
	r := x.Random("continuous backup")
	if r.Below(2) == 0 {
		return
	}
	b := &continuousBackup{matrix: x, target: new(blobtest.Memory)}
	b.settings = archive.Settings{Repository: archive.Repository{Store: b.target},
		Flush: r.Between(500*time.Millisecond, 2*time.Second), BaseEvery: r.Between(30*time.Second, 5*time.Minute),
		Retention: r.Between(time.Minute, 10*time.Minute), BufferBytes: int64(r.Scale(1<<10, 1<<20))}
	if !x.Row.ArchivesChanges() { // The restore waits for two.
		b.settings.BaseEvery = backupInterval
	}
	x.Configure = append(x.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.ContinuousBackup = b.settings
	})
	x.ReachOnLog("continuous backup: gap", "continuous backup: there is a gap")
	x.Procedures = append(x.Procedures, rig.Procedure{Name: "outage of the backup target", Run: b.outage})
	restore := rig.Procedure{Name: capability.PointInTime.String(), Run: b.restore}
	x.Disasters = append(x.Disasters, restore, restore)
}

func (b *continuousBackup) outage(ctx context.Context, r *rng.Source) error {
	b.target.SetDown(true)
	defer b.target.SetDown(false)
	rig.Sleep(ctx, r.Between(time.Second, 20*time.Second))
	return nil
}

// restore waits until the backup has a last write, loses all machines, and restores any point that is listed.
func (b *continuousBackup) restore(ctx context.Context, r *rng.Source) error {
	verifyMode, err := b.beforeRestore(ctx)
	if err != nil {
		return err
	}
	last, err := b.write(ctx, r)
	if err != nil {
		return err
	}
	writes := b.ledger.Acknowledged()
	if err := b.awaitArchived(ctx, last); err != nil {
		return err
	}
	for _, m := range b.Machines() {
		m.Down(rig.PowerLoss)
	}
	catalog, err := b.settings.Catalog(ctx)
	if err != nil {
		return err
	}
	goal := b.drawGoal(r, catalog, writes)
	point, err := catalog.Plan(ctx, goal)
	if err != nil {
		return err
	}
	b.Logf("restore %v of generation %s", point.Point, point.Generation.Name)
	kept := slices.DeleteFunc(slices.Clone(writes), func(w workload.Write) bool {
		return goal.Revision != 0 && w.Revision > goal.Revision
	})
	if err := b.refound(ctx, member.Restoration{Recovery: point}, kept); err != nil {
		return err
	}
	if goal.Revision != 0 {
		err = b.requireUndone(ctx, r, writes, goal.Revision)
	}
	if err = errors.Join(err, verifyMode(ctx)); err != nil {
		return err
	}
	if last, err = b.write(ctx, r); err != nil {
		return err
	}
	if last <= catalog.HighestRevision() {
		return fmt.Errorf("revision %d follows revision %d in the backup", last, catalog.HighestRevision())
	}
	if !b.Row.ArchivesChanges() {
		return nil
	}
	return b.awaitArchived(ctx, last)
}

// awaitArchived waits until a revision can be restored, or until a full backup has begun and ended.
func (b *continuousBackup) awaitArchived(ctx context.Context, revision int64) error {
	seen := make(map[archive.Position]bool)
	before := -1 // how many full backups there were
	return b.Retry(ctx, func(ctx context.Context) error {
		catalog, err := b.settings.Catalog(ctx)
		if err != nil {
			return err
		}
		for _, g := range catalog.Generations {
			for _, s := range g.Spans() {
				if seen[s.First] = true; g.Continuous() && s.Last.Revision >= revision {
					return nil
				}
			}
		}
		if before < 0 {
			before = len(seen)
		}
		if b.Row.ArchivesChanges() || len(seen) < before+2 {
			return fmt.Errorf("the continuous backup does not reach revision %d", revision)
		}
		return nil
	})
}

// drawGoal returns the revision of a write that is listed as restorable, or the latest full backup.
func (b *continuousBackup) drawGoal(r *rng.Source, c *archive.Catalog, writes []workload.Write) archive.Goal {
	var goals []archive.Goal
	var latest archive.Goal
	for _, g := range c.Generations {
		for _, s := range g.Spans() {
			latest.Generation = g.Name
			for _, w := range writes {
				if g.Continuous() && s.First.Revision <= w.Revision && w.Revision <= s.Last.Revision {
					goals = append(goals, archive.Goal{Revision: w.Revision, Generation: g.Name})
				}
			}
		}
		if problems := g.Problems(); len(problems) > 0 {
			b.Failf("generation %s of the continuous backup: %q", g.Name, problems)
		}
		if g.Head.Reason == archive.ReasonDiverged && g.Continuous() {
			b.Failf("generation %s of the continuous backup: %s", g.Name, g.Head.Reason)
		}
	}
	if len(goals) == 0 {
		return latest
	}
	return goals[r.Below(len(goals))]
}

// requireUndone returns an error if the restored cluster has a write that was made after a revision.
func (b *continuousBackup) requireUndone(
	ctx context.Context, r *rng.Source, writes []workload.Write, revision int64,
) error {
	later := slices.DeleteFunc(slices.Clone(writes), func(w workload.Write) bool { return w.Revision <= revision })
	if len(later) == 0 {
		return nil
	}
	first := slices.MinFunc(later, func(a, b workload.Write) int { return cmp.Compare(a.Revision, b.Revision) })
	return b.Retry(ctx, func(ctx context.Context) error {
		return b.at(b.Pick(r), func(c *clientv3.Client) error {
			got, err := c.Get(ctx, first.Key)
			if err == nil && got.Count > 0 {
				b.Failf("the restore to revision %d has the later write %+v", revision, first)
			}
			return err
		})
	})
}
