package engine

import (
	"errors"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A WaitForSpaceFS is a file system whose writes wait for free space when the disk is full, once Wait has been called.
// Given the error instead, Pebble retries without a pause, and cannot continue at all if the write was to its manifest.
//
// Merges (Pebble's compactions) never use the last free space, which flushes and the WAL need.
type WaitForSpaceFS struct {
	vfs.FS
	dir     string
	keep    uint64 // bytes that merges leave free on the disk of dir
	waits   atomic.Bool
	waiting atomic.Int32 // writes that wait for room
	ended   chan struct{}
}

const (
	// spaceRetryInterval is how often a write that waits is tried again.
	spaceRetryInterval = 100 * time.Millisecond
	// mergePause is how long a merge of files waits for room before it begins. Then it fails, and
	// the engine begins it anew. One that runs out of room fails immediately, which gives back
	// what it has written.
	mergePause = 5 * time.Second
	// tailBytes is the most that the engine writes when it finishes a file. It panics if that
	// fails, so such writes of a merge wait for room like any other.
	tailBytes = 4096
)

// merges are the categories of writes that the engine can do without for a while.
var merges = map[vfs.DiskWriteCategory]bool{"pebble-compaction": true, "pebble-blob-file-rewrite": true}

// NewWaitForSpaceFS returns a file system that does not wait yet. Merges leave keep bytes free on the
// disk of dir.
func NewWaitForSpaceFS(fs vfs.FS, dir string, keep uint64) *WaitForSpaceFS {
	return &WaitForSpaceFS{FS: fs, dir: dir, keep: keep, ended: make(chan struct{})}
}

// Wait has writes wait for room from now on.
func (p *WaitForSpaceFS) Wait() { p.waits.Store(true) }

// HasRoom reports whether no write waits, and the disk is not known to have less free space than so many bytes.
func (p *WaitForSpaceFS) HasRoom(bytes uint64) bool {
	u, err := p.FS.GetDiskUsage(p.dir)
	return p.waiting.Load() == 0 && (err != nil || u.AvailBytes >= bytes)
}

// errClosing fails a merge of files after End.
var errClosing = errors.New("the store is closing")

// End has all writes that wait fail, and those to come. Merges fail, too: the engine closes only when they have ended,
// and one of gigabytes takes longer than a member may take to stop. It is called once.
func (p *WaitForSpaceFS) End() {
	p.waits.Store(false)
	close(p.ended)
}

// Full reports whether an error says that the disk, or what this user may have of it,
// is full.
func Full(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// begin opens a file with f, when there is room for what will be written to it.
func (p *WaitForSpaceFS) begin(category vfs.DiskWriteCategory, f func() error) error {
	if !merges[category] {
		return p.try(category, f)
	}
	began := time.Now()
	err := p.try(category, f)
	for Full(err) && p.waits.Load() && time.Since(began) < mergePause {
		p.pause()
		err = p.try(category, f)
	}
	return err
}

// try does f until there is room for it, or once for a merge.
func (p *WaitForSpaceFS) try(category vfs.DiskWriteCategory, f func() error) error {
	if merges[category] {
		select {
		case <-p.ended:
			return errClosing
		default:
		}
		if u, err := p.FS.GetDiskUsage(p.dir); err == nil && u.AvailBytes < p.keep && p.waits.Load() {
			return syscall.ENOSPC
		}
		return f()
	}
	err := f()
	if Full(err) {
		p.waiting.Add(1)
		defer p.waiting.Add(-1)
	}
	for Full(err) && p.waits.Load() {
		p.pause()
		err = f()
	}
	return err
}

func (p *WaitForSpaceFS) pause() {
	select {
	case <-time.After(spaceRetryInterval):
	case <-p.ended:
	}
}

func (p *WaitForSpaceFS) Create(name string, category vfs.DiskWriteCategory) (f vfs.File, err error) {
	err = p.begin(category, func() error { f, err = p.FS.Create(name, category); return err })
	if err != nil {
		return nil, err
	}
	return p.coalesce(&waitingFile{f, p, category}), nil
}

func (p *WaitForSpaceFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (f vfs.File, err error) {
	err = p.begin(category, func() error { f, err = p.FS.OpenReadWrite(name, category, opts...); return err })
	return p.file(f, category, err)
}

func (p *WaitForSpaceFS) ReuseForWrite(was, name string, category vfs.DiskWriteCategory) (f vfs.File, err error) {
	err = p.begin(category, func() error { f, err = p.FS.ReuseForWrite(was, name, category); return err })
	return p.file(f, category, err)
}

func (p *WaitForSpaceFS) Link(was, name string) error {
	return p.try("", func() error { return p.FS.Link(was, name) })
}

func (p *WaitForSpaceFS) Rename(was, name string) error {
	return p.try("", func() error { return p.FS.Rename(was, name) })
}

func (p *WaitForSpaceFS) Unwrap() vfs.FS { return p.FS }

func (p *WaitForSpaceFS) file(f vfs.File, category vfs.DiskWriteCategory, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &waitingFile{f, p, category}, nil
}

type waitingFile struct {
	vfs.File
	p        *WaitForSpaceFS
	category vfs.DiskWriteCategory
}

func (f *waitingFile) Write(b []byte) (int, error) {
	if len(b) <= tailBytes {
		return f.write("", b)
	}
	return f.write(f.category, b)
}

func (f *waitingFile) write(category vfs.DiskWriteCategory, b []byte) (n int, err error) {
	err = f.p.try(category, func() error {
		k, err := f.File.Write(b[n:])
		n += k
		return err
	})
	return n, err
}

func (f *waitingFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.p.try(f.category, func() error {
		k, err := f.File.WriteAt(b[n:], at+int64(n))
		n += k
		return err
	})
	return n, err
}
