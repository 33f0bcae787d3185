package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// coalesceBytes is the size of the writes of a flush or a merge. The engine's own are of 4 to 8 KiB, for which the
	// kernel takes more than twice as long.
	coalesceBytes = 64 << 10
	// coalesceFreeBytes is how much free space gathering needs. A file that is given up still writes what it has
	// gathered, and must not wait for room then.
	coalesceFreeBytes = 1 << 30
)

// A coalescingFile combines the small writes of a flush or a merge. The engine reads such a file only after closing it.
type coalescingFile struct {
	*waitingFile
	buffered []byte
	failed   error
}

// coalesce returns f with larger writes, if it is of a flush or a merge and the disk has room.
func (p *WaitForSpaceFS) coalesce(f *waitingFile) vfs.File {
	if f.category != flushes && !merges[f.category] || !p.HasRoom(p.keep+coalesceFreeBytes) {
		return f
	}
	return &coalescingFile{waitingFile: f, buffered: make([]byte, 0, coalesceBytes+2*blockBytes)}
}

func (f *coalescingFile) Write(b []byte) (int, error) {
	f.buffered = append(f.buffered, b...)
	switch size := len(f.buffered); {
	case len(b) > tailBytes && size >= coalesceBytes:
		f.drain(f.category)
	case size >= 2*coalesceBytes: // b may be the tail
		f.drain("")
	}
	if f.failed != nil {
		return 0, f.failed
	}
	return len(b), nil
}

// drain writes what is gathered, and returns the first error that a write has had.
func (f *coalescingFile) drain(category vfs.DiskWriteCategory) error {
	if f.failed == nil && len(f.buffered) > 0 {
		_, f.failed = f.write(category, f.buffered)
	}
	f.buffered = f.buffered[:0]
	return f.failed
}

func (f *coalescingFile) Sync() error     { return f.drained(f.File.Sync) }
func (f *coalescingFile) SyncData() error { return f.drained(f.File.SyncData) }

// SyncTo may sync the whole file, and its caller then counts all writes as durable.
func (f *coalescingFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.drain(""); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

func (f *coalescingFile) drained(then func() error) error {
	if err := f.drain(""); err != nil {
		return err
	}
	return then()
}

func (f *coalescingFile) Close() error { return errors.Join(f.drain(""), f.File.Close()) }
