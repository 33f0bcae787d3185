package simdisk

import (
	"io"
	"io/fs"
	"path"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A file is an open file or directory. It implements vfs.File and wal.File.
type file struct {
	mount  *Mount
	name   string
	inode  *inode
	offset int64
}

func (f *file) Read(b []byte) (int, error) {
	n, err := f.ReadAt(b, f.offset)
	if f.offset += int64(n); n > 0 {
		return n, nil
	}
	return 0, err
}

func (f *file) ReadAt(b []byte, at int64) (int, error) {
	defer f.mount.lock()()
	n := copy(b, f.inode.data[min(int(at), len(f.inode.data)):])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) Write(b []byte) (int, error) {
	n, err := f.WriteAt(b, f.offset)
	f.offset += int64(n)
	return n, err
}

// WriteAt writes a part of b if it fails.
func (f *file) WriteAt(b []byte, at int64) (int, error) {
	defer f.mount.lock()()
	d, size := f.mount.disk, int64(len(f.inode.data))
	err := d.injected(Write)
	if err != nil {
		b = b[:d.random.Below(len(b)+1)]
	}
	if room := max(0, size+d.free()-at); int64(len(b)) > room {
		d.observe("write to a full disk")
		b, err = b[:room], syscall.ENOSPC
	}
	if len(b) > 0 {
		f.inode.write(b, int(at))
	}
	if f.inode.links > 0 {
		d.used += int64(len(f.inode.data)) - size
	}
	if err != nil {
		f.mount.disturbed = true
		f.mount.sleep(errorLatency)
		return len(b), &fs.PathError{Op: "write", Path: f.name, Err: err}
	}
	return len(b), nil
}

// Sync makes the earlier writes durable only when it returns, so a crash meanwhile may lose them.
func (f *file) Sync() error {
	defer f.mount.lock()()
	d, end := f.mount.disk, f.inode.beginSync()
	f.mount.disturbed = f.mount.disturbed || d.slowdown > 1 || d.hung > 0 || d.failIn[Sync] == 1
	f.mount.sleep(d.random.Between(d.latency/2, d.latency) * time.Duration(d.slowdown))
	for d.hung > 0 {
		d.resumed.Wait()
		f.mount.stopIfFenced()
	}
	err := d.injected(Sync)
	if end(err == nil); err != nil {
		return &fs.PathError{Op: "sync", Path: f.name, Err: err}
	}
	return nil
}

func (f *file) Stat() (vfs.FileInfo, error) {
	defer f.mount.lock()()
	return info{path.Base(f.name), int64(len(f.inode.data)), f.inode}, nil
}

func (f *file) Size() (int64, error) {
	defer f.mount.lock()()
	return int64(len(f.inode.data)), nil
}

func (f *file) SyncData() error                       { return f.Sync() }
func (f *file) Datasync() error                       { return f.Sync() }
func (*file) SyncTo(int64) (fullSync bool, err error) { return false, nil }
func (*file) Preallocate(_, _ int64) error            { return nil }
func (*file) Prefetch(_, _ int64) error               { return nil }
func (*file) Fd() uintptr                             { return vfs.InvalidFd }
func (*file) Close() error                            { return nil }

// An info is the result of Stat.
type info struct {
	name  string
	size  int64
	inode *inode
}

func (i info) Name() string         { return i.name }
func (i info) Size() int64          { return i.size }
func (i info) IsDir() bool          { return i.inode.entries != nil }
func (i info) Sys() any             { return i.inode }
func (info) ModTime() time.Time     { return time.Time{} }
func (info) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }

func (i info) Mode() fs.FileMode {
	if i.IsDir() {
		return fs.ModeDir | 0o700
	}
	return 0o600
}
