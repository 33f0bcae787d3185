package core

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"althing/server/node/wal"
)

// ErrInUse means that another process runs a member in the same directory.
var ErrInUse = errors.New("is in use by another process: stop that one first, or give this member a directory " +
	"of its own with --data-dir")

// An FS is the file system of a member's data directory. Errors are like those of package os.
type FS interface {
	ReadFile(name string) ([]byte, error)
	// WriteFile replaces a file atomically and durably: a crash leaves the old content or the new.
	WriteFile(name string, data []byte) error
	ReadDir(name string) ([]fs.DirEntry, error)
	Stat(name string) (fs.FileInfo, error)
	// SameFile reports whether two results of Stat describe the same file.
	SameFile(a, b fs.FileInfo) bool
	Mkdir(name string) error
	MkdirAll(name string, perm fs.FileMode) error
	Rename(from, to string) error
	RemoveAll(name string) error
	// SyncDir makes the entries of a directory durable.
	SyncDir(name string) error
	// Lock keeps other processes out of a directory until the result is closed. It fails with ErrInUse.
	Lock(dir string) (io.Closer, error)

	// LogDir returns a directory in the form that the write-ahead log uses.
	LogDir(name string) wal.FS
	// Scratch returns the operating system's path for a directory of temporary files. Backups are built there with a
	// library that maps its files into memory.
	Scratch(name string) string
}

// A Dir is the data directory of a member.
type Dir struct {
	FS   FS
	Path string
}

// Join returns the path of an entry of the directory.
func (d Dir) Join(name string) string { return filepath.Join(d.Path, name) }

// Create creates the directory and its missing parents durably. Otherwise a power loss could take the directory's name,
// and with it all files that were synced inside.
func (d Dir) Create() error {
	path := filepath.Clean(d.Path)
	parent := Dir{d.FS, filepath.Dir(path)}
	if _, err := d.FS.Stat(path); !errors.Is(err, fs.ErrNotExist) || parent.Path == path {
		return d.FS.MkdirAll(path, 0o700) // It fails unless the path is a directory.
	}
	if err := parent.Create(); err != nil {
		return err
	}
	if err := d.FS.MkdirAll(path, 0o700); err != nil {
		return err
	}
	// A parent that may be written but not read cannot be synced.
	if err := d.FS.SyncDir(parent.Path); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// OS is the file system of the operating system.
type OS struct{}

// ReadFile implements FS.
func (OS) ReadFile(name string) ([]byte, error) { return os.ReadFile(name) }

// ReadDir implements FS.
func (OS) ReadDir(name string) ([]fs.DirEntry, error) { return os.ReadDir(name) }

// Stat implements FS.
func (OS) Stat(name string) (fs.FileInfo, error) { return os.Stat(name) }

// Mkdir implements FS.
func (OS) Mkdir(name string) error { return os.Mkdir(name, 0o700) }

// SameFile implements FS.
func (OS) SameFile(a, b fs.FileInfo) bool { return os.SameFile(a, b) }

// RemoveAll implements FS.
func (OS) RemoveAll(name string) error { return os.RemoveAll(name) }

// LogDir implements FS.
func (OS) LogDir(name string) wal.FS { return wal.Dir(name) }

// MkdirAll implements FS.
func (OS) MkdirAll(name string, perm fs.FileMode) error { return os.MkdirAll(name, perm) }

// Rename implements FS.
func (OS) Rename(from, to string) error { return os.Rename(from, to) }

// Scratch implements FS.
func (OS) Scratch(name string) string { return name }

// WriteFile implements FS.
func (o OS) WriteFile(name string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return o.SyncDir(filepath.Dir(name))
}

// SyncDir implements FS.
func (OS) SyncDir(name string) error {
	d, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Lock implements FS. It creates no file, because the disk may be full. Where directories cannot be locked it
// succeeds, and the lock of the write-ahead log protects the data.
func (OS) Lock(dir string) (io.Closer, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(d.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return nil, errors.Join(fmt.Errorf("%s %w", dir, ErrInUse), d.Close())
	}
	return d, nil
}
