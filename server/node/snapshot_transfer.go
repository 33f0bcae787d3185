package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"althing/process"
)

// snapshotTransfers tracks the snapshots in transit: at most one to each member, and one being received.
type snapshotTransfers struct {
	mu      sync.Mutex
	out     map[process.ID]bool
	staging sync.Mutex // one state at a time comes in
	wg      sync.WaitGroup

	// Only in a Byzantine fault-tolerant group.
	in        sync.Map // IDs of the members whose state comes in, or waits for staging
	doublings int      // of stageTime; guarded by staging
}

// sendSnapshot sends a message together with a snapshot of the machine, unless one is already on its way to that
// member.
func (g *Group) sendSnapshot(h *outgoing) {
	s, to, m, at := &g.transfers, h.to, h.msg, h.at
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.out[to] || g.n.closing.Load() {
		return
	}
	if s.out == nil {
		s.out = make(map[process.ID]bool)
	}
	s.out[to] = true
	s.wg.Go(func() {
		bytes, err := g.stream(to, m, at)
		s.mu.Lock()
		delete(s.out, to)
		s.mu.Unlock()
		if err != nil && strings.Contains(err.Error(), notNeeded) {
			g.n.o.Log.Debug("a member has caught up without the snapshot", "group", g.id, "to", to)
		} else if err != nil {
			g.n.o.Log.Warn("could not send a snapshot", "group", g.id, "to", to, "error", err)
		}
		if hook := g.n.o.Hooks.State; hook != nil {
			hook(g.id, to, bytes, err)
		}
	})
}

func (g *Group) stream(to process.ID, m process.Msg, at uint64) (n int64, err error) {
	image, done, err := g.openSnapshot(at)
	if err != nil {
		return 0, fmt.Errorf("take a snapshot: %w", err)
	}
	if image == nil {
		return 0, fmt.Errorf("the snapshot at index %d is no longer retained", at)
	}
	defer func() { err = errors.Join(err, done()) }()
	h := &snapshotHeader{state: image.State()}
	if h.msg, err = m.AppendBinary(nil); err != nil {
		return 0, fmt.Errorf("encode %s: %w", m.Kind(), err)
	}
	if to == g.n.o.Self {
		return g.loadOwnSnapshot(h, image)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stop := context.AfterFunc(g.ctx, cancel)
	defer stop()
	w, err := g.n.transport.Stream(ctx, to, g.id, h)
	if err != nil {
		return 0, err
	}
	if n, err = image.WriteTo(w); err != nil {
		return n, err // the stream is left without its end, which the receiver notices
	}
	return n, w.Close()
}

// loadOwnSnapshot gives the process a snapshot that this member has retained, so that it can go back to it after a
// rollback.
func (g *Group) loadOwnSnapshot(h *snapshotHeader, image process.Image) (n int64, err error) {
	header, _ := h.AppendBinary(nil) // never fails
	r, w := io.Pipe()
	var writer sync.WaitGroup
	writer.Go(func() {
		var err error
		n, err = image.WriteTo(w)
		w.CloseWithError(err)
	})
	err = g.n.receiveSnapshot(g.n.o.Self, g.id, header, r)
	r.Close()
	writer.Wait()
	return n, err
}

// receiveSnapshot stages a snapshot from another member and steps the process with it. The next snapshot waits until
// the process has decided on this one.
func (n *Node) receiveSnapshot(from process.ID, group uint32, header []byte, body io.Reader) error {
	if group&refillChannel != 0 {
		return n.receiveRefill(from, group, header, body)
	}
	g := n.Group(group)
	if g == nil {
		return fmt.Errorf("no group %d", group)
	}
	if g.refilling.Load() {
		return errUnrequested
	}
	h, err := decodeSnapshotHeader(header)
	if err != nil {
		return err
	}
	m, err := g.decode(h.msg)
	if err != nil {
		return err
	}
	if !g.authentic(from, m) {
		return errors.New("the snapshot has invalid signatures")
	}
	if g.signer != nil {
		if err := g.checkSnapshotIsNeeded(h.state.Index); err != nil {
			// A machine that is ahead of the log needs no snapshot, but its process may need the checkpoint.
			g.accept(from, m, len(h.msg))
			return err
		}
		leave, err := g.admit(from, m, h.state.Index)
		if err != nil {
			return err
		}
		defer leave()
	}
	g.transfers.staging.Lock()
	defer g.transfers.staging.Unlock()
	s, err := g.stage(body, h.state.Index)
	if err != nil {
		return fmt.Errorf("stage: %w", err)
	}
	if s.Index != h.state.Index || s.Epoch != h.state.Epoch {
		return fmt.Errorf("the snapshot has index %d, but %d was announced", s.Index, h.state.Index)
	}
	done := make(chan struct{})
	g.enqueue(func(in *inbox) {
		in.msgs = append(in.msgs, received{from: from, msg: m, state: &s, done: done})
	})
	select {
	case <-done:
		return nil
	case <-n.failed:
		return ErrClosed
	case <-g.ctx.Done():
		return ErrClosed
	}
}
