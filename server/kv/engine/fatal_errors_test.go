package engine

import (
	"errors"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A failingBlobFS fails each sync of a blob file.
type failingBlobFS struct{ vfs.FS }

func (f failingBlobFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if strings.HasSuffix(name, ".blob") {
		file = failingBlob{file}
	}
	return file, err
}

type failingBlob struct{ vfs.File }

func (failingBlob) Sync() error     { return syscall.EIO }
func (failingBlob) SyncData() error { return syscall.EIO }

func TestFailedBlobSyncIsAFault(t *testing.T) {
	fault := NewFault()
	s, err := Open(Config{FS: failingBlobFS{vfs.NewMem()}, Comparer: pebble.DefaultComparer, MemTableBytes: 256 << 10,
		Log: slog.New(slog.DiscardHandler), Fault: fault}, "state")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	if err := s.DB().Set([]byte("key"), make([]byte, 2*separateBytes), pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	if _, err := s.DB().AsyncFlush(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-fault.Done():
	case <-time.After(time.Minute):
	}
	if !errors.Is(fault.Err(), syscall.EIO) {
		t.Errorf("the fault is %v", fault.Err())
	}
}
