package hashicorp

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"althing"
)

// A machine is an FSM as a state machine of package althing.
type machine struct {
	fsm   raft.FSM
	dir   string // for temporary files
	calls calls

	index, term uint64
	time        atomic.Int64 // It is also read by callers; see Replica.advanceClock.
	persisting  *spool       // the latest snapshot, or nil
}

var (
	_ althing.Freezer  = (*machine)(nil)
	_ althing.Digester = digestingMachine{}
)

func newMachine(fsm raft.FSM, dir string) *machine { return &machine{fsm: fsm, dir: dir, term: 1} }

func (m *machine) position() position { return position{m.index, m.term, m.time.Load()} }

// Apply implements althing.StateMachine. The result is the index of the command.
func (m *machine) Apply(cmd []byte) []byte {
	c, ok := decodeCommand(cmd)
	if !ok {
		return nil
	}
	if m.time.Store(max(m.time.Load(), c.time)); c.kind == kindClock {
		return nil
	}
	m.index++
	response := m.applyLog(&raft.Log{
		Index: m.index, Term: m.term, Type: raft.LogCommand, AppendedAt: time.Unix(0, m.time.Load()).UTC(),
		Data: bytes.Clone(c.data), Extensions: bytes.Clone(c.extensions), // An FSM may keep or change them.
	})
	m.calls.deliver(c.id, m.index, response)
	return binary.BigEndian.AppendUint64(nil, m.index)
}

// applyLog prefers ApplyBatch as hashicorp/raft does, since the Apply method of such an FSM need not work.
func (m *machine) applyLog(log *raft.Log) any {
	batching, ok := m.fsm.(raft.BatchingFSM)
	if !ok {
		return m.fsm.Apply(log)
	}
	responses := batching.ApplyBatch([]*raft.Log{log})
	if len(responses) != 1 {
		panic(fmt.Sprintf("the FSM's ApplyBatch returned %d responses for one command", len(responses)))
	}
	return responses[0]
}

// Freeze implements althing.Freezer. An FSMSnapshot may be persisted only once, so it goes to a temporary file, which
// any number of readers copy. That also keeps a slow peer from holding up its release.
func (m *machine) Freeze() (snapshot func(io.Writer) error, release func(), err error) {
	m.awaitRelease()
	s, err := spoolFSM(m.dir, m.position(), m.fsm)
	if err != nil {
		return nil, nil, err
	}
	m.persisting = s
	return s.copyTo, s.discard, nil
}

// awaitRelease waits until the FSM has no snapshot outstanding. hashicorp/raft never takes two at once, and FSMs rely
// on that.
func (m *machine) awaitRelease() {
	if m.persisting != nil {
		<-m.persisting.filled
	}
}

// Snapshot implements althing.StateMachine.
func (m *machine) Snapshot(w io.Writer) error {
	snapshot, release, err := m.Freeze()
	if err != nil {
		return err
	}
	defer release()
	return snapshot(w)
}

// Restore implements althing.StateMachine.
func (m *machine) Restore(r io.Reader) error {
	p, err := readPosition(r)
	if err != nil {
		return err
	}
	m.awaitRelease()
	if err := m.fsm.Restore(io.NopCloser(r)); err != nil {
		return fmt.Errorf("restore the FSM: %w", err)
	}
	m.index, m.term = p.index, p.term
	m.time.Store(p.time)
	return nil
}

// A digestingMachine is a machine whose FSM has a digest.
type digestingMachine struct {
	*machine
	digester althing.Digester
}

// Digest implements althing.Digester. It covers the position too, because that is part of a snapshot.
func (m digestingMachine) Digest() []byte {
	sum := sha256.Sum256(append(m.position().encode(), m.digester.Digest()...))
	return sum[:]
}
