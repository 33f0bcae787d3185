package optimistic

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"althing/process"
)

// A Machine is a Ledger as the application of a replicated log. It keeps the ledger in memory, and an image
// of it in one file.
//
// The result of an entry is the error of Ledger.Apply, or nil. The machine needs no sessions: a command
// that reaches the log again gets ErrNonce.
type Machine struct {
	path  string
	rules Rules

	fileMu sync.Mutex // taken before mu; keeps Sync from writing an older state over one that Load put in place
	staged *replica

	mu  sync.Mutex
	now replica
}

var _ process.Machine = (*Machine)(nil)

// stagedSuffix names the file between Stage and Load.
const stagedSuffix = ".staged"

// OpenMachine returns the machine whose image is in the file at path. Without that file, it begins a new
// ledger for the founders of a group; a replica that joins later passes the zero Group.
func OpenMachine(path string, rules Rules, founders process.Group) (*Machine, error) {
	l, err := NewLedger(rules)
	if err != nil {
		return nil, err
	}
	m := &Machine{path: path, rules: l.rules, now: replica{ledger: l}}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		if len(founders.Voters) > 0 {
			m.now.state = process.State{Index: 1, Epoch: 1, Group: founders.Clone()}
		}
		_, err = m.Sync() // from now on, a start with other rules is refused
	} else if err == nil {
		defer f.Close()
		m.now, err = readImage(f, m.rules)
	}
	if err != nil {
		return nil, fmt.Errorf("optimistic: open %s: %w", path, err)
	}
	return m, nil
}

func (m *Machine) Apply(es []process.Entry, result func(i int, r any)) {
	for i := range es {
		result(i, m.apply(&es[i]))
	}
}

func (m *Machine) apply(e *process.Entry) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	state := &m.now.state
	if e.Index != state.Index+1 {
		panic(fmt.Sprintf("optimistic: entry %d follows entry %d", e.Index, state.Index))
	}
	state.Index, state.Epoch = e.Index, e.Epoch
	switch e.Req.Kind {
	case process.Command:
		return m.now.ledger.Apply(e.Req.Cmd)
	case process.Members:
		g, _, err := process.CutGroup(e.Req.Cmd)
		if err != nil || !g.Valid() {
			return ErrMalformed
		}
		state.Group = g
	}
	return nil
}

// Read returns the Assertion whose ID is the query, or nil.
func (m *Machine) Read(query []byte) (answer any) {
	m.View(func(l *Ledger) {
		if a, ok := l.Assertion(ID(query)); ok {
			answer = a
		}
	})
	return answer
}

// View calls read with the ledger, between two entries. It must neither keep the ledger nor call Apply.
func (m *Machine) View(read func(*Ledger)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	read(m.now.ledger)
}

func (m *Machine) State() process.State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now.state
}

// Image returns a process.Digested.
func (m *Machine) Image() (process.Image, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.now.image(), nil
}

func (m *Machine) Sync() (process.State, error) {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	im, err := m.Image()
	if err == nil {
		err = write(m.path+".new", im)
	}
	if err == nil {
		err = rename(m.path+".new", m.path)
	}
	if err != nil {
		return process.State{}, fmt.Errorf("save the ledger: %w", err)
	}
	return im.State(), nil
}

func (m *Machine) Stage(from io.Reader) (process.State, error) {
	r, err := readImage(from, m.rules)
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	m.staged = nil
	if err != nil {
		return process.State{}, fmt.Errorf("stage a ledger: %w", err)
	}
	im := r.image()
	if err := write(m.path+stagedSuffix, im); err != nil {
		return process.State{}, fmt.Errorf("stage a ledger: %w", err)
	}
	m.staged = &r
	state := r.state
	state.Digest, err = im.Digest()
	return state, err
}

func (m *Machine) Load() error {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	if m.staged == nil {
		return errors.New("load a ledger: none is staged")
	}
	if err := rename(m.path+stagedSuffix, m.path); err != nil {
		return fmt.Errorf("load a ledger: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now, m.staged = *m.staged, nil
	return nil
}

// write makes an image the durable content of a file.
func write(path string, im io.WriterTo) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = im.WriteTo(f)
	return errors.Join(err, f.Sync(), f.Close())
}

// rename replaces a file durably.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
