package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/workload"
)

// backupInterval is the --backup-interval, and thus also the pause after a backup that has failed.
const backupInterval = 20 * time.Second

func (x *matrix) backUp(ctx context.Context, r *rng.Source) error {
	check := x.beforeBackup()
	file, err := x.saveSnapshot(ctx, r)
	if err != nil {
		return err
	}
	return check(file)
}

// saveSnapshot does what etcdctl snapshot save does, at a member that has all writes that were acknowledged before.
func (x *matrix) saveSnapshot(ctx context.Context, r *rng.Source) (file string, err error) {
	file = filepath.Join(x.TempDir(), "backup.db")
	return file, x.Retry(ctx, func(ctx context.Context) error {
		return x.at(x.Pick(r), func(c *clientv3.Client) error {
			if _, err := c.Get(ctx, "barrier"); err != nil { // A backup is as new as its member.
				return err
			}
			stream, err := c.Snapshot(ctx)
			if err != nil {
				return err
			}
			defer stream.Close()
			data, err := io.ReadAll(stream)
			if err != nil {
				return err
			}
			return os.WriteFile(file, data, 0o600)
		})
	})
}

// scheduleBackup restarts a member with --backup-dir, and checks the first file that appears there.
func (x *matrix) scheduleBackup(ctx context.Context, r *rng.Source) error {
	m, dir, check := x.Pick(r), x.TempDir(), x.beforeBackup()
	x.Logf("restart %s with --backup-dir", m)
	defer x.restartWith(m, func(c *member.Config) { c.Backups = member.Backups{Dir: dir, Every: backupInterval} })()
	if err := x.Retry(ctx, func(context.Context) error {
		files, _ := filepath.Glob(filepath.Join(dir, "*.db")) // The pattern is valid.
		if len(files) == 0 {
			return fmt.Errorf("%s writes no backup", m)
		}
		if err := check(files[0]); err != nil {
			x.Abortf("the scheduled backup of %s: %v", m, err)
		}
		return nil
	}); err != nil {
		return err
	}
	return x.AwaitReady(ctx, m)
}

// beforeBackup returns the check of a backup that begins now.
func (x *matrix) beforeBackup() func(file string) error {
	writes, checkMode := x.ledger.Acknowledged(), func(*backup.File) error { return nil }
	if x.BeforeBackup != nil {
		checkMode = x.BeforeBackup()
	}
	return func(file string) error { return x.checkBackup(file, writes, checkMode) }
}

// checkBackup returns an error unless a backup is intact. It reports a missing write with Failf, because a rollback
// may explain that.
func (x *matrix) checkBackup(file string, writes []workload.Write, checkMode func(*backup.File) error) error {
	f, err := backup.Open(file, backup.Options{Scratch: x.TempDir()})
	if err != nil {
		return fmt.Errorf("open the backup: %w", err)
	}
	found := make(map[workload.Write]bool)
	err = f.Changes(func(c *kv.Change) error {
		for _, e := range c.Events {
			found[workload.Write{Key: string(e.KV.Key), Size: len(e.KV.Value), Revision: e.KV.Mod}] = true
		}
		return nil
	})
	_, damage := mode.CheckBackup(f)
	if err = errors.Join(err, damage, checkMode(f), f.Close()); err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	for _, w := range writes {
		if !found[w] {
			x.Failf("the backup at revision %d lacks the acknowledged write %+v", f.Revision, w)
			break
		}
	}
	return nil
}
