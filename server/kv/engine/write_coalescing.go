package engine

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// gatherBytes is the size of the writes of a flush or a merge. The engine's own are of 4 to 8 KiB, for which the
	// kernel takes more than twice as long.
	gatherBytes = 64 << 10
	// gatherRoom is how much free space gathering needs. A file that is given up still writes what it has gathered, and
	// must not wait for room then.
	gatherRoom = 1 << 30
)

// A gatheringFile joins the writes of a flush or a merge. The engine reads such a file only after it has closed it.
type gatheringFile struct {
	*patientFile
	gathered []byte
	failed   error
}

// gather returns f with larger writes, if it is of a flush or a merge and the disk has room.
func (p *WaitForSpaceFS) gather(f *patientFile) vfs.File {
	if f.category != flushes && !merges[f.category] || !p.HasRoom(p.keep+gatherRoom) {
		return f
	}
	return &gatheringFile{patientFile: f, gathered: make([]byte, 0, gatherBytes+2*blockBytes)}
}

func (f *gatheringFile) Write(b []byte) (int, error) {
	f.gathered = append(f.gathered, b...)
	switch size := len(f.gathered); {
	case len(b) > tailBytes && size >= gatherBytes:
		f.drain(f.category)
	case size >= 2*gatherBytes: // b may be the tail
		f.drain("")
	}
	if f.failed != nil {
		return 0, f.failed
	}
	return len(b), nil
}

// drain writes what is gathered, and returns the first error that a write has had.
func (f *gatheringFile) drain(category vfs.DiskWriteCategory) error {
	if f.failed == nil && len(f.gathered) > 0 {
		_, f.failed = f.write(category, f.gathered)
	}
	f.gathered = f.gathered[:0]
	return f.failed
}

func (f *gatheringFile) Sync() error     { return f.drained(f.File.Sync) }
func (f *gatheringFile) SyncData() error { return f.drained(f.File.SyncData) }

// SyncTo may sync the whole file, and its caller then counts all writes as durable.
func (f *gatheringFile) SyncTo(length int64) (fullSync bool, err error) {
	if err := f.drain(""); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}

func (f *gatheringFile) drained(then func() error) error {
	if err := f.drain(""); err != nil {
		return err
	}
	return then()
}

func (f *gatheringFile) Close() error { return errors.Join(f.drain(""), f.File.Close()) }
