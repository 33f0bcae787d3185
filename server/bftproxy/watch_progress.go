package bftproxy

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// A progressClaim is what a member says of its progress: after so many steps, which end in that chain, it has nothing
// more up to the revision.
type progressClaim struct {
	steps    int
	chain    [sha256.Size]byte
	revision int64
}

// reached returns up to which revision there is nothing but the steps agreed on: more members than may lie say
// so. It is 0 if that is not known.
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

// ask has all members say how far they are.
func (x *watch) ask() {
	for _, c := range x.asks {
		select {
		case c <- struct{}{}:
		default: // it was asked already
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

// reportIdle has the watches that want it, and were sent nothing since the last time, tell how far they are.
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

// progressRetry is how long members have to say that they have come to a revision, before they are asked again.
const progressRetry = 100 * time.Millisecond

// sendProgress answers a client that asked how far its watches are: at least at the revision of now, and not
// before any event that it was sent.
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

// tryProgress answers if all watches have come to a revision, and to all events sent. If not, it has members
// asked, and returns what to wait for.
func (w *watchStream) tryProgress(least int64) (moved <-chan struct{}, err error) {
	w.sending.Lock() // no event overtakes the answer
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
