package simdisk

import (
	"errors"
	"io"
	"io/fs"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/server/member/core"
	"althing/server/node/wal"
)

// MemberFS returns the mount as the file system of a member. Temporary files go to scratch, an existing directory of
// the operating system.
func (m *Mount) MemberFS(scratch string) core.FS { return memberFS{m, scratch} }

type memberFS struct {
	*Mount
	scratch string
}

func (m memberFS) Engine() vfs.FS                        { return m.Mount }
func (m memberFS) LogDir(name string) wal.FS             { return logDir{m, name} }
func (m memberFS) Scratch(string) string                 { return m.scratch }
func (m memberFS) Stat(name string) (fs.FileInfo, error) { return m.Mount.Stat(name) }
func (m memberFS) Lock(dir string) (io.Closer, error)    { return m.Open(dir) }
func (memberFS) SameFile(a, b fs.FileInfo) bool          { return a.Sys() == b.Sys() }

func (m memberFS) Mkdir(name string) error {
	defer m.lock()()
	return m.add("mkdir", name, newDir(), false)
}

func (m memberFS) ReadFile(name string) ([]byte, error) {
	f, err := m.Open(name)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(f)
}

// WriteFile takes the same steps as core.OS, so that a crash can fall between them.
func (m memberFS) WriteFile(name string, data []byte) error {
	temporary := name + ".tmp"
	f, err := m.create(temporary, true)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = m.Rename(temporary, name)
	}
	if err != nil {
		return errors.Join(err, m.Remove(temporary))
	}
	return m.SyncDir(path.Dir(name))
}

func (m memberFS) ReadDir(name string) (entries []fs.DirEntry, err error) {
	names, err := m.List(name)
	for _, base := range names {
		if i, err := m.Stat(path.Join(name, base)); err == nil { // It may have been removed since.
			entries = append(entries, fs.FileInfoToDirEntry(i))
		}
	}
	return entries, err
}

func (m memberFS) SyncDir(name string) error {
	f, err := m.Open(name)
	if err != nil {
		return err
	}
	return f.Sync()
}

// A logDir implements wal.FS.
type logDir struct {
	fs   memberFS
	path string
}

func (d logDir) String() string               { return d.path }
func (d logDir) Boot() string                 { return d.fs.Boot() }
func (d logDir) at(name string) string        { return path.Join(d.path, name) }
func (d logDir) List() ([]string, error)      { return d.fs.List(d.path) }
func (d logDir) Rename(from, to string) error { return d.fs.Rename(d.at(from), d.at(to)) }
func (d logDir) Remove(name string) error     { return d.fs.Remove(d.at(name)) }
func (d logDir) Sync() error                  { return d.fs.SyncDir(d.path) }

func (d logDir) Create(name string) (wal.File, error) { return logFile(d.fs.create(d.at(name), false)) }
func (d logDir) Open(name string) (wal.File, error)   { return logFile(d.fs.Open(d.at(name))) }

func (d logDir) Lock() (io.Closer, error) {
	if err := errors.Join(d.fs.MkdirAll(d.path, 0), d.fs.SyncDir(path.Dir(d.path))); err != nil {
		return nil, err
	}
	return d.fs.Lock(d.path)
}

func logFile(f vfs.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return f.(*file), nil
}
