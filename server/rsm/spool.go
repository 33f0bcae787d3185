package rsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"althing/server/node/wal"
)

// maxSpoolMemory is the size from which a spool moves to a file.
const maxSpoolMemory = 1 << 20

// A spool holds the output of Snapshot, so that Apply need not wait for a disk or a peer to take it.
type spool struct {
	dir    wal.FS
	memory []byte
	name   string
	file   wal.File // nil while memory suffices
	size   int64    // of file
}

// Write appends to memory, which also buffers the file.
func (s *spool) Write(b []byte) (int, error) {
	if s.memory = append(s.memory, b...); len(s.memory) < maxSpoolMemory {
		return len(b), nil
	}
	if s.file == nil {
		name := fmt.Sprintf("%sspool-%x", temporaryPrefix, rand.Uint64())
		file, err := s.dir.Create(name)
		if err != nil {
			return 0, err
		}
		s.name, s.file = name, file
	}
	if _, err := s.file.WriteAt(s.memory, s.size); err != nil {
		return 0, err
	}
	s.size, s.memory = s.size+int64(len(s.memory)), s.memory[:0]
	return len(b), nil
}

// reader returns the content. Several readers may be used concurrently.
func (s *spool) reader() io.Reader {
	if s.file == nil {
		return bytes.NewReader(s.memory)
	}
	return io.MultiReader(io.NewSectionReader(s.file, 0, s.size), bytes.NewReader(s.memory))
}

func (s *spool) copyTo(w io.Writer) error {
	_, err := io.Copy(w, s.reader())
	return err
}

func (s *spool) close() error {
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), s.dir.Remove(s.name))
}

// spoolSnapshot returns a spool with a snapshot of the application.
func spoolSnapshot(dir wal.FS, app Machine) (*spool, error) {
	s := &spool{dir: dir}
	if err := app.Snapshot(s); err != nil {
		return nil, errors.Join(fmt.Errorf("the state machine's Snapshot: %w", err), s.close())
	}
	return s, nil
}
