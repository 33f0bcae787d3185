package engine

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// blocksRead returns how many blocks this process has read from disks.
func blocksRead(t *testing.T) int64 {
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return int64(usage.Inblock)
}

func TestUncachedReadsReachTheDisk(t *testing.T) {
	const size, blockBytes = 1 << 20, 512
	name, content := filepath.Join(t.TempDir(), "table"), make([]byte, size)
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		t.Fatal(err)
	}
	readsDisk := func(fs vfs.FS) bool {
		before := blocksRead(t)
		f, err := fs.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.ReadAt(content, 0)
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		return blocksRead(t)-before >= size/blockBytes/2
	}
	if !readsDisk(vfs.Default) {
		t.Skip("this file system has no disk, or does not count its reads")
	}
	if !readsDisk(&uncachedFS{FS: NewWaitForSpaceFS(vfs.Default, filepath.Dir(name), 0)}) {
		t.Error("the file was read from the page cache")
	}
}
