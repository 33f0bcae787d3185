package engine

import (
	"errors"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A failingDirFS fails one sync of a directory.
type failingDirFS struct {
	vfs.FS
	left *atomic.Int32 // syncs until the one that fails
}

func (f failingDirFS) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	return failingDir{dir, f.left}, err
}

type failingDir struct {
	vfs.File
	left *atomic.Int32
}

func (d failingDir) Sync() error {
	if d.left.Add(-1) == 0 {
		return &fs.PathError{Op: "sync", Path: "state", Err: syscall.EIO}
	}
	return d.File.Sync()
}

// Whichever sync of a directory fails, Open and Checkpoint return the error and do not panic.
func TestFailedDirectorySync(t *testing.T) {
	for failing := int32(1); ; failing++ {
		files := failingDirFS{vfs.NewMem(), new(atomic.Int32)}
		files.left.Store(failing)
		s, err := Open(Config{FS: files, Comparer: pebble.DefaultComparer, MemTableBytes: 256 << 10,
			Log: slog.New(slog.DiscardHandler), Fault: NewFault()}, "state")
		if err == nil {
			err = s.Checkpoint("copy")
			s.Release()
		}
		if files.left.Load() > 0 && err == nil {
			return
		}
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("sync %d failed, and the result is: %v", failing, err)
		}
	}
}

func TestFailedSyncOfTheMarker(t *testing.T) {
	files := failingDirFS{vfs.NewMem(), new(atomic.Int32)}
	dir, err := OpenDataDir(files, "store", 1)
	if err != nil {
		t.Fatal(err)
	}
	files.left.Store(1)
	if err := dir.Move(1); !errors.Is(err, syscall.EIO) {
		t.Errorf("the move ended with %v", err)
	}
}

func TestRetriesOfADamagedFilePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := logger{slog.New(slog.DiscardHandler), NewFault(), new(logLimiter)}, time.Now()
		for _, err := range []error{errClosing, pebble.ErrCorruption, fs.ErrNotExist} {
			l.onBackgroundError(err)
		}
		if took := time.Since(began); !errors.Is(l.fault.Err(), ErrDamaged) || took != 3*retryPause {
			t.Errorf("three errors took %v of virtual time, and the fault is %v", took, l.fault.Err())
		}
	})
}
