package engine

import (
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Evict drops a file from the page cache, so that the next read of it reaches the disk. It is best effort: that read
// reports what is wrong with the file.
func Evict(fs vfs.FS, name string) {
	f, err := fs.Open(name)
	if err != nil {
		return
	}
	if fd := f.Fd(); fd != vfs.InvalidFd {
		dropPages(fd)
	}
	_ = f.Close() // Nothing was written.
}

// An uncachedFS reads each file from the disk once. The reads fill the page cache again, so the readers of the live
// state lose one file's pages at a time.
type uncachedFS struct {
	vfs.FS
	evicted sync.Map // by name
}

func (u *uncachedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if _, done := u.evicted.LoadOrStore(name, true); !done {
		Evict(u.FS, name)
	}
	f, err := u.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	return scrubbedFile{f}, nil
}

func (u *uncachedFS) Unwrap() vfs.FS { return u.FS }

// A scrubbedFile reports an unreadable sector as damage.
type scrubbedFile struct{ vfs.File }

func (f scrubbedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	if errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return n, err
}
