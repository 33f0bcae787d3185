package rsm

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"syscall"

	"althing/server/node/wal"
)

const (
	magic         = "ALTHSNAP"
	formatVersion = 1
	headerBytes   = len(magic) + 1 + 8
	checksumBytes = 4
	bufferBytes   = 64 << 10
)

// ErrDamaged is wrapped by the error for a snapshot that is corrupt, truncated or missing.
var ErrDamaged = errors.New("the snapshot is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// writeSnapshot writes a snapshot whose application part comes from body.
func writeSnapshot(w io.Writer, m *metadata, body func(io.Writer) error) (int64, error) {
	sum, counted := crc32.New(castagnoli), &countingWriter{w: w}
	out := bufio.NewWriterSize(io.MultiWriter(counted, sum), bufferBytes)
	encoded := m.encode()
	header := binary.LittleEndian.AppendUint64(append([]byte(magic), formatVersion), uint64(len(encoded)))
	_, err := out.Write(append(header, encoded...))
	if err == nil {
		err = body(out)
	}
	if err == nil {
		err = out.Flush() // It also returns an error that the application has ignored.
	}
	if err == nil {
		_, err = counted.Write(binary.LittleEndian.AppendUint32(nil, sum.Sum32()))
	}
	return counted.n, err
}

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// A snapshotFile is an open file whose checksum is correct.
type snapshotFile struct {
	wal.File
	meta           *metadata
	bodyAt, bodyTo int64
}

func (f *snapshotFile) body() io.Reader {
	return bufio.NewReaderSize(io.NewSectionReader(f, f.bodyAt, f.bodyTo-f.bodyAt), bufferBytes)
}

// openSnapshot reads a file past the page cache, and verifies it.
func openSnapshot(dir wal.FS, name string) (*snapshotFile, error) {
	file, err := dir.Open(name)
	if err != nil {
		return nil, err
	}
	f := &snapshotFile{File: file}
	if err = f.verify(); errors.Is(err, syscall.EIO) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return f, nil
}

func (f *snapshotFile) verify() error {
	size, err := f.Size()
	if err == nil {
		err = wal.Evict(f.File)
	}
	if err != nil {
		return err
	}
	if f.bodyTo = size - checksumBytes; f.bodyTo < int64(headerBytes) {
		return fmt.Errorf("%w: it has only %d bytes", ErrDamaged, size)
	}
	all, sum := io.NewSectionReader(f, 0, size), crc32.New(castagnoli)
	header, stored := make([]byte, headerBytes), make([]byte, checksumBytes)
	_, headerErr := io.ReadFull(io.TeeReader(all, sum), header)
	_, restErr := io.CopyN(sum, all, f.bodyTo-int64(headerBytes))
	_, storedErr := io.ReadFull(all, stored)
	length := binary.LittleEndian.Uint64(header[len(magic)+1:])
	switch err := errors.Join(headerErr, restErr, storedErr); {
	case err != nil:
		return err
	case !bytes.HasPrefix(header, []byte(magic)):
		return fmt.Errorf("%w: it does not start with %q", ErrDamaged, magic)
	case sum.Sum32() != binary.LittleEndian.Uint32(stored):
		return fmt.Errorf("%w: its checksum does not match", ErrDamaged)
	case header[len(magic)] != formatVersion:
		return fmt.Errorf("the snapshot has format %d, but this release reads only format %d", header[len(magic)],
			formatVersion)
	case length > uint64(f.bodyTo)-uint64(headerBytes):
		return fmt.Errorf("%w: its metadata exceed the file", ErrDamaged)
	}
	encoded := make([]byte, length)
	if _, err := f.ReadAt(encoded, int64(headerBytes)); err != nil {
		return err
	}
	f.bodyAt = int64(headerBytes) + int64(length)
	f.meta, err = decodeMetadata(encoded)
	return err
}

// writeFile creates or overwrites a file, and makes its content durable. It leaves no partial file.
func writeFile(dir wal.FS, name string, content func(io.Writer) (int64, error)) error {
	if err := removeFile(dir, name); err != nil {
		return err
	}
	f, err := dir.Create(name)
	if err != nil {
		return err
	}
	if _, err = content(io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, dir.Remove(name))
	}
	return nil
}

func removeFile(dir wal.FS, name string) error {
	if err := dir.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Names of the files in a store's directory.
const (
	currentName     = "snapshot"
	temporaryPrefix = "tmp-" // Open removes these.
	nextName        = temporaryPrefix + "next"
	stagedName      = temporaryPrefix + "staged"
)

// promote makes a durable file the current snapshot.
func promote(dir wal.FS, name string) error {
	if err := dir.Rename(name, currentName); err != nil {
		return err
	}
	return dir.Sync()
}

// saveSnapshot replaces the current snapshot atomically and durably.
func saveSnapshot(dir wal.FS, m *metadata, body func(io.Writer) error) error {
	content := func(w io.Writer) (int64, error) { return writeSnapshot(w, m, body) }
	if err := writeFile(dir, nextName, content); err != nil {
		return err
	}
	return promote(dir, nextName)
}
