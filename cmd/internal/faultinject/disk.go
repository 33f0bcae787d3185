package faultinject

import (
	"sync/atomic"
	"time"

	"althing/server/node/wal"
)

// slowSyncDelay is added to each sync, as on a disk that is full or failing.
const slowSyncDelay = 300 * time.Millisecond

// A SlowDisk delays every sync of a member's write-ahead log while it is on. The zero value is off.
type SlowDisk struct{ slow atomic.Bool }

// Set turns the delay on or off.
func (d *SlowDisk) Set(slow bool) { d.slow.Store(slow) }

// Slow reports whether the delay is on.
func (d *SlowDisk) Slow() bool { return d.slow.Load() }

// Wrap returns a file system whose syncs the disk can delay.
func (d *SlowDisk) Wrap(fs wal.FS) wal.FS { return slowFS{fs, &d.slow} }

// A slowFS wraps each of its files in a slowFile.
type slowFS struct {
	wal.FS
	slow *atomic.Bool
}

// Create returns a file on the same disk.
func (s slowFS) Create(name string) (wal.File, error) { return s.file(s.FS.Create(name)) }

// Open returns a file on the same disk.
func (s slowFS) Open(name string) (wal.File, error) { return s.file(s.FS.Open(name)) }

func (s slowFS) file(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, s.slow}, nil
}

type slowFile struct {
	wal.File
	slow *atomic.Bool
}

// Datasync syncs the file, after a delay if the disk is slow.
func (f slowFile) Datasync() error {
	if f.slow.Load() {
		time.Sleep(slowSyncDelay)
	}
	return f.File.Datasync()
}
