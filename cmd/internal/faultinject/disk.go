package faultinject

import (
	"sync/atomic"
	"time"

	"althing/server/node/wal"
)

// slowSyncDelay is how much longer each flush takes on a slow disk: as on a full one, or one that dies.
const slowSyncDelay = 300 * time.Millisecond

// A SlowDisk delays every sync of a member's write-ahead log while it is on. The zero value is off.
type SlowDisk struct{ slow atomic.Bool }

// Set turns the delay on or off.
func (d *SlowDisk) Set(slow bool) { d.slow.Store(slow) }

// Slow reports whether the delay is on.
func (d *SlowDisk) Slow() bool { return d.slow.Load() }

// Wrap returns a file system whose syncs the disk can delay.
func (d *SlowDisk) Wrap(fs wal.FS) wal.FS { return slowFS{fs, &d.slow} }

// A slowFS is the directory of a log whose disk can be slow.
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

// Datasync flushes what was written, and takes its time on a slow disk.
func (f slowFile) Datasync() error {
	if f.slow.Load() {
		time.Sleep(slowSyncDelay)
	}
	return f.File.Datasync()
}
