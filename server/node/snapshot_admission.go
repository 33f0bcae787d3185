package node

import (
	"errors"
	"fmt"
	"io"
	"time"

	"althing/process"
)

// A snapshotVerifier is a process that can tell from a message alone whether enough members have signed the state that comes
// with it. The state of any other message is not read.
type snapshotVerifier interface {
	Vouched(m process.Msg, index uint64) bool
}

// A ConcurrentStager is a process.Machine whose Stage may run during Apply. Where members may lie it does, or a member
// that sends a state slowly would keep all others from applying entries.
type ConcurrentStager interface{ StagesConcurrently() }

const (
	// stageTime is how long a state may take where members may lie: a liar must not keep others from sending theirs.
	// It doubles each time that it was too short, up to maxStageDoublings times, so that a large state arrives, too.
	stageTime         = time.Minute
	maxStageDoublings = 8
)

var errSlowSnapshot = errors.New("the state took too long; the next one gets twice the time")

// admit decides whether the state of a member that may lie is read. The caller calls leave when it is done with it.
func (g *Group) admit(from process.ID, m process.Msg, index uint64) (leave func(), err error) {
	if err := g.checkSnapshotIsNeeded(index); err != nil {
		return nil, err
	}
	if v, ok := g.proc.(snapshotVerifier); ok {
		vouched := make(chan bool, 1)
		if !g.enqueue(func(in *inbox) { in.inspections = append(in.inspections, func() { vouched <- v.Vouched(m, index) }) }) {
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
		return nil, errors.New("another state of this member is on its way")
	}
	return func() { g.transfers.in.Delete(from) }, nil
}

// checkSnapshotIsNeeded returns an error unless a state at index is ahead of this member, or a chain with more work may have
// fewer entries.
func (g *Group) checkSnapshotIsNeeded(index uint64) error {
	if applied := g.applied.Load(); index <= applied && !g.n.o.Protocol.Facts.Seals {
		return fmt.Errorf("a state at %d is of no use to this member, which is at %d", index, applied)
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

// A deadlineReader ends when its time is up, or when this member has applied as much by itself.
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
