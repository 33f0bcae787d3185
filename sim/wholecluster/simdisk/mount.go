package simdisk

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// errorLatency is how long a failed write takes, so that a loop that retries it does not stop virtual time.
const errorLatency = 5 * time.Millisecond

// A Mount is the access of one process to a disk. It implements vfs.FS.
type Mount struct {
	disk      *Disk
	fenced    bool
	disturbed bool
}

// Mount returns the disk for a new process.
func (d *Disk) Mount() *Mount { return &Mount{disk: d} }

// Fence blocks all current and future operations of a mount forever, as if its process had died.
func (m *Mount) Fence() { m.disk.change(func() { m.fenced = true }) }

// Disturbed reports whether an operation of the mount has met a fault.
func (m *Mount) Disturbed() bool {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	return m.disturbed || m.disk.filled > 0
}

// Boot identifies the page cache, as the kernel's boot ID does. It changes at each power loss.
func (m *Mount) Boot() string {
	defer m.lock()()
	return fmt.Sprint("boot ", m.disk.boots)
}

// lock locks the disk, and returns the function that unlocks it.
func (m *Mount) lock() (unlock func()) {
	m.disk.mu.Lock()
	m.stopIfFenced()
	return m.disk.mu.Unlock
}

func (m *Mount) stopIfFenced() {
	if m.fenced {
		m.disk.mu.Unlock()
		select {}
	}
}

// sleep lets time pass without the lock.
func (m *Mount) sleep(d time.Duration) {
	m.disk.mu.Unlock()
	time.Sleep(d)
	m.lock()
}

// find returns the directory of a path, its last element, and the inode of that if it exists.
func (m *Mount) find(op, name string) (dir *inode, base string, n *inode, err error) {
	n = m.disk.root
	for base = range strings.FieldsFuncSeq(path.Clean(name), func(r rune) bool { return r == '/' }) {
		if n == nil || n.entries == nil {
			return nil, "", nil, &fs.PathError{Op: op, Path: name, Err: syscall.ENOENT}
		}
		dir, n = n, n.entries[base]
	}
	return dir, base, n, nil
}

// existing is like find, but the path must exist.
func (m *Mount) existing(op, name string) (dir *inode, base string, n *inode, err error) {
	if dir, base, n, err = m.find(op, name); err == nil && n == nil {
		err = &fs.PathError{Op: op, Path: name, Err: syscall.ENOENT}
	}
	return dir, base, n, err
}

// add gives an inode a name. Unless replace is set, the name must be new.
func (m *Mount) add(op, name string, n *inode, replace bool) error {
	dir, base, old, err := m.find(op, name)
	switch {
	case err != nil:
		return err
	case old != nil && !replace:
		return &fs.PathError{Op: op, Path: name, Err: syscall.EEXIST}
	}
	m.disk.update(dir, map[string]*inode{base: n})
	return nil
}

func (m *Mount) create(name string, replace bool) (vfs.File, error) {
	defer m.lock()()
	n := newFile()
	if err := m.add("create", name, n, replace); err != nil {
		return nil, err
	}
	return &file{mount: m, name: name, inode: n}, nil
}

// Create implements vfs.FS.
func (m *Mount) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	return m.create(name, true)
}

// Open implements vfs.FS.
func (m *Mount) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	defer m.lock()()
	_, _, n, err := m.existing("open", name)
	if err != nil {
		return nil, err
	}
	return &file{mount: m, name: name, inode: n}, nil
}

// OpenDir implements vfs.FS.
func (m *Mount) OpenDir(name string) (vfs.File, error) { return m.Open(name) }

// OpenReadWrite implements vfs.FS.
func (m *Mount) OpenReadWrite(name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	if f, err := m.Open(name); err == nil {
		return f, nil
	}
	return m.create(name, false)
}

// ReuseForWrite implements vfs.FS.
func (m *Mount) ReuseForWrite(from, to string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	if err := m.Rename(from, to); err != nil {
		return nil, err
	}
	return m.Open(to)
}

// Link implements vfs.FS.
func (m *Mount) Link(from, to string) error {
	defer m.lock()()
	_, _, n, err := m.existing("link", from)
	if err != nil {
		return err
	}
	return m.add("link", to, n, false)
}

// Rename implements vfs.FS. It is atomic only within a directory.
func (m *Mount) Rename(from, to string) error {
	defer m.lock()()
	source, was, n, err := m.existing("rename", from)
	if err != nil {
		return err
	}
	target, is, _, err := m.find("rename", to)
	switch {
	case err != nil:
		return err
	case source == target:
		m.disk.update(source, map[string]*inode{was: nil, is: n})
	default:
		m.disk.update(target, map[string]*inode{is: n})
		m.disk.update(source, map[string]*inode{was: nil})
	}
	return nil
}

// Remove implements vfs.FS.
func (m *Mount) Remove(name string) error {
	defer m.lock()()
	dir, base, n, err := m.existing("remove", name)
	switch {
	case err != nil:
		return err
	case len(n.entries) > 0:
		return &fs.PathError{Op: "remove", Path: name, Err: syscall.ENOTEMPTY}
	}
	m.disk.update(dir, map[string]*inode{base: nil})
	return nil
}

// RemoveAll implements vfs.FS. Like the real one, it removes one name after the other.
func (m *Mount) RemoveAll(name string) error {
	defer m.lock()()
	var remove func(dir *inode, base string)
	remove = func(dir *inode, base string) {
		for _, inside := range slices.Sorted(maps.Keys(dir.entries[base].entries)) {
			remove(dir.entries[base], inside)
		}
		m.disk.update(dir, map[string]*inode{base: nil})
	}
	if dir, base, n, _ := m.find("remove", name); n != nil {
		remove(dir, base)
	}
	return nil
}

// MkdirAll implements vfs.FS.
func (m *Mount) MkdirAll(name string, _ fs.FileMode) error {
	if _, err := m.Stat(name); err == nil {
		return nil
	}
	if err := m.MkdirAll(path.Dir(name), 0); err != nil {
		return err
	}
	defer m.lock()()
	return m.add("mkdir", name, newDir(), false)
}

// Lock implements vfs.FS. It always succeeds, because a disk has only one mount that is not fenced.
func (m *Mount) Lock(name string) (io.Closer, error) { return m.OpenReadWrite(name, "") }

// List implements vfs.FS.
func (m *Mount) List(name string) ([]string, error) {
	defer m.lock()()
	_, _, n, err := m.existing("list", name)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(n.entries)), nil
}

// Stat implements vfs.FS.
func (m *Mount) Stat(name string) (vfs.FileInfo, error) {
	defer m.lock()()
	_, base, n, err := m.existing("stat", name)
	if err != nil {
		return nil, err
	}
	return info{base, int64(len(n.data)), n}, nil
}

// GetDiskUsage implements vfs.FS.
func (m *Mount) GetDiskUsage(string) (vfs.DiskUsage, error) {
	defer m.lock()()
	total, free := uint64(m.disk.capacity), uint64(m.disk.free())
	return vfs.DiskUsage{AvailBytes: free, TotalBytes: total, UsedBytes: total - free}, nil
}

// PathBase implements vfs.FS.
func (*Mount) PathBase(name string) string { return path.Base(name) }

// PathJoin implements vfs.FS.
func (*Mount) PathJoin(elements ...string) string { return path.Join(elements...) }

// PathDir implements vfs.FS.
func (*Mount) PathDir(name string) string { return path.Dir(name) }

// Unwrap implements vfs.FS.
func (*Mount) Unwrap() vfs.FS { return nil }
