package althingtest

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"slices"

	"althing/server/node/wal"
)

// A memoryDir is a wal.FS in which every write is durable at once.
type memoryDir map[string]*memoryFile

func (d memoryDir) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }
func (d memoryDir) List() ([]string, error)  { return slices.Sorted(maps.Keys(d)), nil }
func (d memoryDir) Sync() error              { return nil }

func (d memoryDir) Create(name string) (wal.File, error) {
	d[name] = new(memoryFile)
	return d[name], nil
}

func (d memoryDir) Open(name string) (wal.File, error) {
	if d[name] == nil {
		return nil, fs.ErrNotExist
	}
	return d[name], nil
}

func (d memoryDir) Rename(from, to string) error {
	d[to] = d[from]
	return d.Remove(from)
}

func (d memoryDir) Remove(name string) error {
	delete(d, name)
	return nil
}

type memoryFile struct{ data []byte }

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, at)
}

func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	f.data = append(f.data, make([]byte, max(0, int(at)+len(b)-len(f.data)))...)
	return copy(f.data[at:], b), nil
}

func (f *memoryFile) Size() (int64, error) { return int64(len(f.data)), nil }
func (*memoryFile) Sync() error            { return nil }
func (*memoryFile) Datasync() error        { return nil }
func (*memoryFile) Close() error           { return nil }
