package engine

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// idleTableInterval is how often an open table is checked for use. It is closed after one interval without any.
const idleTableInterval = 5 * time.Second

// A SparingFS is the file system for many databases below a directory that the process has locked. Pebble holds a
// dozen file descriptors for each database, and a SparingFS reduces those of an idle one to its manifest:
//
//   - A directory is open only while it is synced.
//   - A lock excludes only other users of the same SparingFS.
//   - Pebble's own WAL, which is disabled, stays an empty file.
//   - A table or blob file is closed while nobody reads it.
type SparingFS struct {
	vfs.FS
	locked sync.Map // of paths
}

// NewSparingFS wraps fs.
func NewSparingFS(fs vfs.FS) *SparingFS { return &SparingFS{FS: fs} }

// Unwrap implements vfs.FS.
func (p *SparingFS) Unwrap() vfs.FS { return p.FS }

// Lock implements vfs.FS.
func (p *SparingFS) Lock(name string) (io.Closer, error) {
	if _, held := p.locked.LoadOrStore(name, nil); held {
		return nil, fmt.Errorf("%s: lock held by current process", name)
	}
	lock, err := p.FS.Lock(name)
	if err == nil {
		err = lock.Close()
	}
	if err != nil {
		p.locked.Delete(name)
		return nil, err
	}
	return &heldLock{p, name}, nil
}

type heldLock struct {
	fs   *SparingFS
	name string
}

func (l *heldLock) Close() error {
	l.fs.locked.Delete(l.name)
	return nil
}

// OpenDir implements vfs.FS.
func (p *SparingFS) OpenDir(name string) (vfs.File, error) {
	f, err := closed(p.FS.OpenDir(name))
	if err != nil {
		return nil, err
	}
	return closedDir{f, p.FS, name}, nil
}

// Create implements vfs.FS.
func (p *SparingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	if f, err = closed(f, nil); err != nil {
		return nil, err
	}
	return emptyLog{f}, nil
}

// Open implements vfs.FS.
func (p *SparingFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := p.FS.Open(name, options...)
	if err != nil || !strings.HasSuffix(name, ".sst") && !strings.HasSuffix(name, ".blob") {
		return f, err
	}
	t := &idleTable{File: f, reopen: func() (vfs.File, error) { return p.FS.Open(name, options...) }}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(idleTableInterval, t.closeIfIdle)
	return t, nil
}

// reopen waits up to ten seconds for a free descriptor. Pebble takes the file to be open, so the error would be fatal.
func reopen(open func() (vfs.File, error)) (vfs.File, error) {
	for try := 0; ; try++ {
		f, err := open()
		if try == 100 || !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
			return f, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// A closedFile has been closed, but its user does not know. Operations that its wrappers do not replace fail.
type closedFile struct{ vfs.File }

func closed(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return closedFile{f}, f.Close()
}

func (closedFile) Close() error { return nil }
func (closedFile) Fd() uintptr  { return vfs.InvalidFd }

type closedDir struct {
	vfs.File
	fs   vfs.FS
	name string
}

func (d closedDir) Sync() error {
	f, err := reopen(func() (vfs.File, error) { return d.fs.OpenDir(d.name) })
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (d closedDir) SyncData() error { return d.Sync() }

// An emptyLog discards the trailer that Pebble writes to its WAL even if that is disabled.
type emptyLog struct{ vfs.File }

func (emptyLog) Write(b []byte) (int, error)    { return len(b), nil }
func (emptyLog) Preallocate(int64, int64) error { return nil }
func (emptyLog) Sync() error                    { return nil }
func (emptyLog) SyncData() error                { return nil }
func (emptyLog) SyncTo(int64) (bool, error)     { return true, nil }

// An idleTable is an immutable file that is closed while it is not in use.
type idleTable struct {
	vfs.File // guarded by mu; nil while it is closed
	reopen   func() (vfs.File, error)
	used     atomic.Bool // since the last check

	mu     sync.RWMutex // held for reading during each operation
	timer  *time.Timer
	pinned bool // It has a read position, or its descriptor is known, so it must stay open.
	ended  bool // by Close
}

// acquire returns with the file open, and with mu held for reading unless there is an error.
func (t *idleTable) acquire() error {
	for {
		t.used.Store(true)
		if t.mu.RLock(); t.File != nil {
			return nil
		}
		t.mu.RUnlock()
		if err := t.open(false); err != nil {
			return err
		}
	}
}

func (t *idleTable) open(pin bool) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return errors.New("use of a closed table")
	}
	if t.pinned = t.pinned || pin; t.File != nil {
		return nil
	}
	f, err := reopen(t.reopen)
	if err == nil {
		t.File = f
		t.timer.Reset(idleTableInterval)
	}
	return err
}

func (t *idleTable) closeIfIdle() {
	if !t.used.Swap(false) && t.mu.TryLock() {
		defer t.mu.Unlock()
		if t.File != nil && !t.pinned {
			_ = t.File.Close() // It was only read.
			t.File = nil
		}
		return
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if !t.ended {
		t.timer.Reset(idleTableInterval)
	}
}

func (t *idleTable) ReadAt(b []byte, offset int64) (int, error) {
	if err := t.acquire(); err != nil {
		return 0, err
	}
	defer t.mu.RUnlock()
	return t.File.ReadAt(b, offset)
}

func (t *idleTable) Stat() (vfs.FileInfo, error) {
	if err := t.acquire(); err != nil {
		return nil, err
	}
	defer t.mu.RUnlock()
	return t.File.Stat()
}

func (t *idleTable) Prefetch(offset, length int64) error {
	if err := t.acquire(); err != nil {
		return err
	}
	defer t.mu.RUnlock()
	return t.File.Prefetch(offset, length)
}

func (t *idleTable) Read(b []byte) (int, error) {
	if err := t.open(true); err != nil {
		return 0, err
	}
	return t.File.Read(b)
}

func (t *idleTable) Fd() uintptr {
	if t.open(true) != nil {
		return vfs.InvalidFd
	}
	return t.File.Fd()
}

func (t *idleTable) Close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.File
	t.File, t.ended = nil, true
	if t.timer.Stop(); f == nil {
		return nil
	}
	return f.Close()
}
