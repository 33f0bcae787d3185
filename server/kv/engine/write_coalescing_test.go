package engine

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A roomy file system says how much room it has, and counts the writes to its files.
type roomy struct {
	vfs.FS
	availBytes uint64
	writes     int
}

type countedFile struct {
	vfs.File
	fs *roomy
}

func (r *roomy) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: r.availBytes}, nil
}

func (r *roomy) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := r.FS.Create(name, category)
	return countedFile{f, r}, err
}

func (f countedFile) Write(b []byte) (int, error) {
	f.fs.writes++
	return f.File.Write(b)
}

// A file has all that was written when it is synced or closed, in few writes if the disk has room.
func TestGather(t *testing.T) {
	const writes = 300
	ends := map[string]func(vfs.File) error{"Sync": vfs.File.Sync, "SyncData": vfs.File.SyncData,
		"Close": vfs.File.Close, "SyncTo": func(f vfs.File) error { _, err := f.SyncTo(1); return err }}
	for name, end := range ends {
		for _, avail := range []uint64{coalesceFreeBytes, coalesceFreeBytes - 1} {
			fs, dice := &roomy{FS: vfs.NewMem(), availBytes: avail}, rand.New(rand.NewPCG(1, 2))
			f, err := NewWaitForSpaceFS(fs, "", 0).Create("table", flushes)
			var want []byte
			for i := 0; err == nil && i < writes; i++ {
				b := bytes.Repeat([]byte{byte(i)}, 1+dice.IntN(2*tailBytes))
				want = append(want, b...)
				_, err = f.Write(b)
			}
			if err = errors.Join(err, end(f)); err != nil {
				t.Fatal(err)
			}
			r, err := fs.Open("table")
			if err != nil {
				t.Fatal(err)
			}
			got, _ := io.ReadAll(r)
			if !bytes.Equal(got, want) || (fs.writes < writes/10) != (avail == coalesceFreeBytes) {
				t.Errorf("%s, %d bytes free: %d of %d bytes, %d writes", name, avail, len(got), len(want), fs.writes)
			}
		}
	}
}

// A merge that began with much room still leaves the last of it to others, and its file is never called durable.
func TestGatheredMergeRunsOutOfRoom(t *testing.T) {
	fs := &roomy{FS: vfs.NewMem(), availBytes: 2 * coalesceFreeBytes}
	p := NewWaitForSpaceFS(fs, "", 1<<20)
	p.Wait()
	f, err := p.Create("table", "pebble-compaction")
	fs.availBytes = 1 << 10
	for size := 0; err == nil && size <= coalesceBytes; size += blockBytes {
		_, err = f.Write(make([]byte, blockBytes))
	}
	if !errors.Is(err, syscall.ENOSPC) || f.Sync() == nil || fs.writes > 0 {
		t.Errorf("%v, after %d writes", err, fs.writes)
	}
}
