package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/process"
	"althing/server/kv"
	"althing/server/mode"
	"althing/server/mode/sharded"
	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
)

func TestRangeStoreRepair(t *testing.T) {
	t.Parallel()
	c := newFragileRanges(t)
	var store string // of the range that has the keys
	c.stop(2)
	c.damage(2, "ranges/*/*/*.blob", func(name string) (err error) {
		store, err = filepath.Rel(c.seats[2].dir, filepath.Dir(filepath.Dir(name)))
		return errors.Join(err, overwrite(name))
	})
	c.change = func(c *Config) { withRanges(c); c.CheckDiskEvery = 300 * time.Millisecond }
	must(t, c.start(2))
	c.requireKeys(2, clientv3.WithSerializable())
	c.awaitRepairs(2, 1)
	c.rollBack(2, store)
	must(t, c.start(2))
	c.requireKeys(2, clientv3.WithSerializable())
	c.awaitRepairs(2, 2)
}

// At a start, the directory in the meta store decides whether a damaged range has another replica. So it is flushed
// when a range stops being this member's alone, without waiting for a checkpoint.
func TestRangeStoreRepairAfterMoreCopies(t *testing.T) {
	t.Parallel()
	c := newFragile(t, 3, func(c *Config) {
		settings := ranges.DefaultSettings(2)
		settings.Copies, c.CompactEvery = 1, 1<<20
		c.Mode = mode.Settings{Ranges: sharded.Settings{Shard: &settings}}.New
	})
	sequencer := c.awaitCopies(1).Ranges[0]
	i := slices.IndexFunc(c.seats, func(s *seat) bool { return s.name == sequencer.Leader })
	c.stop(i) // This flushes the directory with one copy.
	must(t, c.start(i))
	c.awaitCopies(3)
	c.write()

	image := filepath.Join(t.TempDir(), "crashed")
	eventually(t, "a flush of the directory", func(context.Context) error {
		d, err := flushedDirectory(filepath.Join(c.seats[i].dir, storeDir), image)
		if err == nil && slices.ContainsFunc(d.Groups, func(r ranges.Range) bool {
			return len(r.Replicas) == 1 && r.On(process.ID(i+1)) != 0
		}) {
			return fmt.Errorf("the ranges are %+v", d.Groups)
		}
		return err
	})
	c.stop(i)
	c.damage(i, storeDir, func(name string) error { return errors.Join(os.RemoveAll(name), os.Rename(image, name)) })
	c.damage(i, "ranges/*", os.RemoveAll)
	must(t, c.start(i))
	c.requireKeys(i, clientv3.WithSerializable())
}

// flushedDirectory copies a running meta store to image, as a crash would leave it, and returns its directory.
func flushedDirectory(store, image string) (*ranges.Directory, error) {
	if err := errors.Join(os.RemoveAll(image), os.CopyFS(image, os.DirFS(store))); err != nil {
		return nil, err
	}
	s, err := kv.Open(kv.Options{Dir: image, Existing: true})
	if err != nil {
		return nil, err
	}
	d, err := ranges.DecodeDirectory(s.RangeState().Directory)
	return d, errors.Join(err, s.Close())
}

// awaitCopies sets the number of replicas of each range, and waits until the ranges have settled.
func (c *fragile) awaitCopies(n int) (l *admin.Listing) {
	conn := c.seats[0].dial(c.t, nil).ActiveConnection()
	eventually(c.t, "settled ranges", func(ctx context.Context) (err error) {
		l, err = admin.Ask(ctx, conn, &admin.Request{Verb: admin.List})
		if err == nil && l.Settings.Copies != n {
			_, err = admin.Ask(ctx, conn, &admin.Request{Verb: admin.Set,
				Settings: admin.Settings{Settings: ranges.Settings{Copies: n}}})
			return errors.Join(err, errors.New("the setting is new"))
		}
		if err == nil && !l.Settled {
			return fmt.Errorf("the ranges are %+v", l.Ranges)
		}
		return err
	})
	return l
}

// The sequencer has no keys, so the advice for the loss of all its stores recovers every key.
func TestAllSequencerStoresLost(t *testing.T) {
	t.Parallel()
	c := newFragileRanges(t)
	for i := range 3 {
		c.stop(i)
	}
	for i := range 3 {
		c.damage(i, fmt.Sprintf("ranges/%d-*", ranges.SequencerGroup), os.RemoveAll)
	}
	must(t, errors.Join(c.start(0), c.start(1), c.start(2)))
	c.logs[0].await(t, "give up this range instead, stop all members, and restart one with --force-new-cluster")
	for i := range 3 {
		c.stop(i)
	}
	c.change = func(c *Config) { withRanges(c); c.ForceNewCluster = true }
	must(t, c.start(0))
	c.requireKeys(0)
}
