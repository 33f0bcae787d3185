package bftproxy

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A progressClaim is a member's claim that after so many steps, which end in that chain, it has no more events up to
// the revision.
type progressClaim struct {
	steps    int
	chain    [sha256.Size]byte
	revision int64
}

// reached returns the revision up to which f+1 members claim that there are only the agreed steps, or 0 if there is
// none.
func (m *merger) reached() int64 {
	var told []int
	for i, c := range m.claims {
		if c.steps == m.done && c.chain == m.chain && c.revision > 0 {
			told = append(told, i)
		}
	}
	slices.SortFunc(told, func(a, b int) int { return cmp.Compare(m.claims[b].revision, m.claims[a].revision) })
	for n, i := range told {
		if m.enough(told[:n+1]) {
			return m.claims[i].revision
		}
	}
	return 0
}

// ask requests a progress notification from all members.
func (x *watch) ask() {
	for _, c := range x.asks {
		select {
		case c <- struct{}{}:
		default: // A request is already pending.
		}
	}
}

// passed notes that all events of a watch up to a revision were sent, and reports it if that is due.
func (w *watchStream) passed(x *watch, revision int64) error {
	w.mu.Lock()
	x.reached = max(x.reached, revision)
	due := x.due
	x.due, revision = false, x.reached
	w.signalProgress()
	w.mu.Unlock()
	if !due {
		return nil
	}
	return w.send(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: revision}, WatchId: x.id})
}

// reportIdle sends a progress notification to each watch that wants them and was idle since the last call.
func (w *watchStream) reportIdle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, x := range w.watches {
		if x.report && x.idle {
			x.due = true
			x.ask()
		}
		x.idle = true
	}
}

// progressRetry is how long members have to report that they have reached a revision, before they are asked again.
const progressRetry = 100 * time.Millisecond

// sendProgress answers a client's progress request. The revision is at least the current one, and at least that of
// every event that was sent.
func (w *watchStream) sendProgress() {
	now, err := w.revision(w.ctx)
	if err != nil {
		w.end(err)
		return
	}
	for {
		moved, err := w.tryProgress(now)
		if err != nil || moved == nil {
			return
		}
		again := time.NewTimer(progressRetry)
		select {
		case <-moved:
		case <-again.C:
		case <-w.ctx.Done():
		}
		again.Stop()
		if w.ctx.Err() != nil {
			return
		}
	}
}

// tryProgress answers if all watches have reached a revision, and that of every event that was sent. Otherwise it asks
// the members, and returns what to wait for.
func (w *watchStream) tryProgress(least int64) (moved <-chan struct{}, err error) {
	w.sending.Lock() // No event may overtake the answer.
	defer w.sending.Unlock()
	w.mu.Lock()
	least = max(least, w.sent)
	reached := int64(math.MaxInt64)
	for _, x := range w.watches {
		if reached = min(reached, x.reached); x.reached < least {
			x.ask()
		}
	}
	if reached < least {
		defer w.mu.Unlock()
		return w.moved, nil
	}
	w.asked = false
	none := len(w.watches) == 0
	w.mu.Unlock()
	if none {
		return nil, nil
	}
	return nil, w.write(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: reached}, WatchId: noWatch})
}
