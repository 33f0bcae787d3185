package engine

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A descriptorCounter counts the files and directories that are open.
type descriptorCounter struct {
	vfs.FS
	open      atomic.Int64
	exhausted atomic.Int64 // so many directories fail to open
}

type countedDescriptor struct {
	vfs.File
	open *atomic.Int64
}

func (f countedDescriptor) Close() error {
	f.open.Add(-1)
	return f.File.Close()
}

func (c *descriptorCounter) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	c.open.Add(1)
	return countedDescriptor{f, &c.open}, nil
}

func (c *descriptorCounter) OpenDir(name string) (vfs.File, error) {
	if c.exhausted.Add(-1) >= 0 {
		return nil, syscall.EMFILE
	}
	return c.count(c.FS.OpenDir(name))
}

func (c *descriptorCounter) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	return c.count(c.FS.Open(name, options...))
}

func (c *descriptorCounter) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return c.count(c.FS.Create(name, category))
}

func TestIdleStateHoldsOneDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		read := func(s *State) {
			t.Helper()
			value, closer, err := s.DB().Get([]byte("k"))
			if check(err); len(value) != separateBytes {
				t.Errorf("read %d bytes", len(value))
			}
			check(closer.Close())
		}
		disk := vfs.NewCrashableMem()
		counter := &descriptorCounter{FS: disk}
		c := Config{FS: NewSparingFS(counter), Comparer: pebble.DefaultComparer, Cache: pebble.NewCache(0),
			MemTableBytes: 1 << 20, Log: slog.New(slog.DiscardHandler), Fault: NewFault()}
		defer c.Cache.Unref()
		s, err := Open(c, "/state")
		check(err)
		c.Existing = true
		if _, err := Open(c, "/state"); err == nil || errors.Is(err, ErrDamaged) {
			t.Fatalf("a second Open: %v", err)
		}
		counter.exhausted.Store(3)
		check(s.DB().Set([]byte("k"), make([]byte, separateBytes), pebble.NoSync))
		check(s.Sync())
		for range 2 {
			read(s)
			time.Sleep(3 * idleTableInterval)
			if n := counter.open.Load(); n != 1 {
				t.Errorf("%d descriptors are open while idle", n)
			}
		}
		crashed := disk.CrashClone(vfs.CrashCloneCfg{})
		s.Release()
		if check(s.Wait()); counter.open.Load() != 0 {
			t.Errorf("%d descriptors are open at the end", counter.open.Load())
		}
		c.FS = NewSparingFS(crashed)
		s, err = Open(c, "/state")
		check(err)
		read(s)
		s.Release()
		check(s.Wait())
	})
}

func TestLossOfAnIdleTableIsDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, name := vfs.NewMem(), "000001.sst"
		if _, err := closed(disk.Create(name, "")); err != nil {
			t.Fatal(err)
		}
		f, err := corruptionGuard{NewSparingFS(disk), NewFault()}.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		time.Sleep(3 * idleTableInterval)
		if err := disk.Remove(name); err != nil {
			t.Fatal(err)
		}
		if _, err := f.ReadAt(nil, 0); !errors.Is(err, ErrDamaged) {
			t.Errorf("got %v", err)
		}
	})
}
