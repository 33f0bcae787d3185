package kv

import (
	"bytes"
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
)

// unsyncedBlobs is a file system on which the files of large values cannot be synced.
type unsyncedBlobs struct{ vfs.FS }

func (u unsyncedBlobs) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := u.FS.Create(name, category)
	if strings.HasSuffix(name, ".blob") {
		f = unsyncedFile{f}
	}
	return f, err
}

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error     { return syscall.EIO }
func (unsyncedFile) SyncData() error { return syscall.EIO }

// A restore must report a fatal error of the storage engine, and not wait for its flush forever.
func TestBuildReportsAFailedFlush(t *testing.T) {
	w, err := Build(Options{Dir: "store", FS: unsyncedBlobs{vfs.NewMem()}}, 2, 0)
	if err != nil {
		t.Fatal(err)
	}
	put := KeyValue{Key: []byte("k"), Value: bytes.Repeat([]byte("v"), 1<<20), Create: 2, Mod: 2, Version: 1}
	if err := w.Add(&Change{Revision: 2, Events: []Event{{KV: put}}}); err != nil {
		t.Fatal(err)
	}
	err = errors.Join(w.Finish(process.Group{Voters: []process.ID{1}}, founders), w.Close())
	if !errors.Is(err, syscall.EIO) {
		t.Errorf("the build ended with %v", err)
	}
}
