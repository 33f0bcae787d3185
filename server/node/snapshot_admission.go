package node

import (
	"errors"
	"fmt"
	"io"
	"time"

	"althing/process"
)

// A snapshotVerifier is a process that can tell from a message alone whether enough members have signed the snapshot
// that comes with it. If they have not, the snapshot is not read.
type snapshotVerifier interface {
	Vouched(m process.Msg, index uint64) bool
}

// A ConcurrentStager is a process.Machine whose Stage may run concurrently with Apply. A Byzantine fault-tolerant group
// needs that, or one member could stall the others by sending a snapshot slowly.
type ConcurrentStager interface{ StagesConcurrently() }

const (
	// stageTime bounds a snapshot transfer in a Byzantine fault-tolerant group, so that a slow sender cannot lock out
	// the others. It doubles after each timeout, up to maxStageDoublings times, so that large snapshots also arrive.
	stageTime         = time.Minute
	maxStageDoublings = 8
)

var errSlowSnapshot = errors.New("the snapshot transfer timed out; the next one gets twice the time")

// admit decides whether to read a snapshot from a possibly Byzantine member. The caller calls leave when the transfer
// ends.
func (g *Group) admit(from process.ID, m process.Msg, index uint64) (leave func(), err error) {
	if v, ok := g.proc.(snapshotVerifier); ok {
		vouched := make(chan bool, 1)
		check := func() { vouched <- v.Vouched(m, index) }
		if !g.enqueue(func(in *inbox) { in.inspections = append(in.inspections, check) }) {
			return nil, ErrClosed
		}
		select {
		case ok = <-vouched:
		case <-g.n.ctx.Done():
			return nil, ErrClosed
		}
		if !ok {
			return nil, fmt.Errorf("too few members have signed a state at %d", index)
		}
	}
	if _, busy := g.transfers.in.LoadOrStore(from, true); busy {
		return nil, errors.New("another snapshot from this member is in transit")
	}
	return func() { g.transfers.in.Delete(from) }, nil
}

// notNeeded is in the text of the error by which the sender of a snapshot learns that the receiver has caught up.
const notNeeded = "is not needed: this member has applied"

// checkSnapshotIsNeeded returns an error unless a snapshot at index is ahead of this member. Under proof of work any
// snapshot may be needed, because a chain with more work can have fewer entries.
func (g *Group) checkSnapshotIsNeeded(index uint64) error {
	if applied := g.applied.Load(); index <= applied && !g.n.o.Protocol.Facts.Seals {
		return fmt.Errorf("the snapshot at index %d %s %d", index, notNeeded, applied)
	}
	return nil
}

// stage has the machine read the state at an index. The caller holds sending.staging.
func (g *Group) stage(body io.Reader, index uint64) (process.State, error) {
	if g.signer == nil {
		return g.app.stage(body)
	}
	stage := g.app.stage
	if _, ok := g.machine.(ConcurrentStager); ok {
		stage = g.machine.Stage
	}
	s, err := stage(&deadlineReader{body, g, index, g.n.clock() + stageTime<<g.transfers.doublings})
	if errors.Is(err, errSlowSnapshot) {
		g.transfers.doublings = min(g.transfers.doublings+1, maxStageDoublings)
	}
	return s, err
}

// A deadlineReader fails when its deadline passes, or when this member has caught up without the snapshot.
type deadlineReader struct {
	body     io.Reader
	g        *Group
	index    uint64
	deadline time.Duration
}

func (t *deadlineReader) Read(b []byte) (int, error) {
	if t.g.n.clock() > t.deadline {
		return 0, errSlowSnapshot
	}
	if err := t.g.checkSnapshotIsNeeded(t.index); err != nil {
		return 0, err
	}
	return t.body.Read(b)
}
