package hashicorp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/hashicorp/raft"
)

// A spool is a snapshot in a temporary file, which is filled in the background.
type spool struct {
	file     *os.File
	unlinked bool
	filled   chan struct{} // closed when err is set
	err      error
}

func newSpool(dir string) (*spool, error) {
	f, err := os.CreateTemp(dir, "fsm-snapshot-*.tmp")
	if err != nil {
		return nil, fmt.Errorf("create a file for the snapshot: %w", err)
	}
	// Where the system can remove an open file, a crash leaves nothing behind.
	return &spool{file: f, unlinked: os.Remove(f.Name()) == nil, filled: make(chan struct{})}, nil
}

// spoolFSM takes a snapshot of an FSM, and starts to persist it. It is released by the time that the spool is filled.
func spoolFSM(dir string, p position, fsm raft.FSM) (*spool, error) {
	snapshot, err := fsm.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("take a snapshot of the FSM: %w", err)
	}
	s, err := newSpool(dir)
	if err != nil {
		snapshot.Release()
		return nil, err
	}
	go s.fill(p, func(w io.Writer) error {
		defer snapshot.Release()
		return persist(snapshot, fmt.Sprintf("%d-%d", p.term, p.index), w)
	})
	return s, nil
}

// fill writes the position, and what body writes. It calls body exactly once.
func (s *spool) fill(p position, body func(io.Writer) error) {
	defer close(s.filled)
	w := bufio.NewWriter(s.file)
	_, _ = w.Write(p.encode()) // Flush reports every failed write, even one that body ignores.
	if s.err = body(w); s.err == nil {
		s.err = w.Flush()
	}
}

// copyTo waits for the snapshot, and writes it. Calls may be concurrent.
func (s *spool) copyTo(w io.Writer) error {
	if <-s.filled; s.err != nil {
		return s.err
	}
	_, err := io.Copy(w, io.NewSectionReader(s.file, 0, math.MaxInt64))
	return err
}

// discard deletes the snapshot. It lets Persist finish, since an FSM may treat a failed write as fatal.
func (s *spool) discard() {
	<-s.filled
	_ = s.file.Close() // Nobody needs the contents.
	if !s.unlinked {
		_ = os.Remove(s.file.Name())
	}
}

var (
	errCancelled = errors.New("the FSM cancelled it")
	errSinkEnded = errors.New("write to a snapshot sink after Close or Cancel")
)

// persist writes an FSMSnapshot. Persist need not close the sink, but a snapshot that it cancels is incomplete,
// whatever it returns.
func persist(snapshot raft.FSMSnapshot, id string, w io.Writer) error {
	s := &sink{id: id, w: w}
	err := snapshot.Persist(s)
	if err == nil {
		err = s.err
	}
	if err != nil {
		return fmt.Errorf("persist the snapshot of the FSM: %w", err)
	}
	return nil
}

// A sink is a raft.SnapshotSink. The first of Close and Cancel counts, so an FSM may defer either.
type sink struct {
	id    string
	w     io.Writer
	ended bool
	err   error
}

func (s *sink) ID() string { return s.id }

func (s *sink) Write(p []byte) (int, error) {
	if s.ended {
		s.err = errSinkEnded
		return 0, s.err
	}
	return s.w.Write(p)
}

func (s *sink) Close() error {
	s.ended = true
	return nil
}

func (s *sink) Cancel() error {
	if !s.ended {
		s.ended, s.err = true, errCancelled
	}
	return nil
}
