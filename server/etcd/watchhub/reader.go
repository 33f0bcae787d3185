package watchhub

import (
	"context"
	"errors"
	"sync"
	"time"

	"althing/server/kv"
)

// rollbackPause is how long CatchUp waits if the store lacks revisions that the hub has dispatched.
const rollbackPause = 20 * time.Millisecond

// A Watcher is one watch of one Reader.
type Watcher struct {
	ID       int64 // unique within the Reader
	Span     Span
	NoPut    bool // filter out puts
	NoDelete bool // filter out deletes
	Prev     bool // its client wants the versions that events replaced

	reader *Reader
	// next is the first revision that has not been delivered to the watcher. While
	// the watcher is synced, the hub delivers all later revisions, and next stays at
	// the revision where that began.
	next  int64
	slot  int     // position in its group, while it is in an index
	turn  uint64  // Reader.turns when CatchUp last started at this watcher
	batch []*Item // events collected for it; belongs to the goroutine that reads the log

	synced  bool    // guarded by Reader.mu; set under Hub.mu too
	pending []*Item // guarded by Reader.mu: queued for Take
}

func (w *Watcher) leavesOut(e *kv.Event) bool { return e.Delete && w.NoDelete || !e.Delete && w.NoPut }

// A Reader serves all watchers of one client. Only one goroutine may call its
// methods.
type Reader struct {
	hub      *Hub
	most     int // limit on pending bytes
	watchers map[int64]*Watcher
	turns    uint64

	mu    sync.Mutex // guards the fields below, which the hub uses too
	ready []*Watcher // watchers with pending events
	bytes int        // approximate size of all pending events
	lag   int        // number of watchers that are not synced
	wake  chan struct{}
}

// A Delivery has the next events of one watcher: whole revisions, ascending.
type Delivery struct {
	Watcher *Watcher
	Items   []*Item
}

// NewReader returns a Reader that queues about most bytes of events, or one change
// of any size.
func (h *Hub) NewReader(most int) *Reader { return h.newReader(most, make(chan struct{}, 1)) }

func (h *Hub) newReader(most int, wake chan struct{}) *Reader {
	r := &Reader{hub: h, most: most, watchers: make(map[int64]*Watcher), wake: wake}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.readers[r] = struct{}{}
	return r
}

// behindNow returns the number of watchers that are not synced, and of pending events.
func (r *Reader) behindNow() (watchers, events int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.ready {
		events += len(w.pending)
	}
	return r.lag, events
}

// Wake returns a channel that receives a value when Take may have events, or
// CatchUp work to do.
func (r *Reader) Wake() <-chan struct{} { return r.wake }

// Watch starts a watcher at revision next, which may be in the past or in the
// future. Its ID must not be in use.
func (r *Reader) Watch(w *Watcher, next int64) {
	w.reader, w.next = r, next
	r.watchers[w.ID] = w
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lag++
	r.signal()
}

// Forget ends a watcher, and drops its pending events.
func (r *Reader) Forget(w *Watcher) {
	r.hub.remove(w)
	delete(r.watchers, w.ID)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !w.synced {
		r.lag--
	}
	for _, it := range w.pending {
		r.bytes -= it.Size()
	}
	w.pending = nil // so that Take skips it
}

// Close ends all watchers.
func (r *Reader) Close() {
	for _, w := range r.watchers {
		r.Forget(w)
	}
	r.hub.leave(r)
}

// Take returns the pending events. Once they are sent, every synced watcher has
// received all its events up to revision upTo, and perhaps later ones: see Reached.
func (r *Reader) Take() (given []Delivery, upTo int64) {
	// Read before the lock: events up to this revision are already pending, or were
	// taken earlier.
	upTo = r.hub.next.Load() - 1
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.ready {
		if len(w.pending) > 0 {
			given = append(given, Delivery{w, w.pending})
			w.pending = nil
		}
	}
	clear(r.ready)
	r.ready, r.bytes = r.ready[:0], 0
	return given, upTo
}

// Reached reports whether w has received all its events up to upTo, a revision that
// Take returned, and did not start after it.
func (r *Reader) Reached(w *Watcher, upTo int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return w.synced && w.next <= upTo+1
}

// AllReached reports whether all watchers have Reached upTo.
func (r *Reader) AllReached(upTo int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watchers {
		if !w.synced || w.next > upTo+1 {
			return false
		}
	}
	return true
}

// Await makes Wake fire when Take may return a higher upTo.
func (r *Reader) Await(upTo int64) { r.hub.await(r, upTo) }

// CatchUp reads old events from the log for watchers that are behind. It starts at the
// position of one of them, in turn, and serves all watchers close to it with the same
// read. It returns their events, the watchers whose position is compacted, which the
// caller must Forget, and whether there may be more to do.
func (r *Reader) CatchUp(ctx context.Context) (given []Delivery, gone []*Watcher, more bool, err error) {
	lead := r.nextBehind()
	if lead == nil {
		return nil, nil, false, nil
	}
	r.turns++
	lead.turn = r.turns
	if r.hub.enter(lead) {
		return nil, nil, true, nil
	}
	select { // limits the number of concurrent reads to the number of processors
	case r.hub.scans <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, false, ctx.Err()
	}
	from := lead.next
	changes, next, err := r.hub.store.Events(from, r.hub.next.Load()-1, r.stepBytes())
	<-r.hub.scans
	if errors.Is(err, kv.ErrCompacted) {
		_, compacted := r.hub.store.Revisions()
		return nil, r.behind(0, compacted), true, nil
	}
	if err != nil {
		return nil, nil, false, err
	}
	if next <= from { // A rollback has put the store behind the hub, and the caller would spin until it is back.
		time.Sleep(rollbackPause)
	}
	return r.advance(changes, from, next), nil, true, nil
}

// stepBytes returns how much of the log one CatchUp reads. Every lagging watcher may get all of it, so many watchers
// take small steps. That bounds their queues, and the time for which one of them waits for the others.
func (r *Reader) stepBytes() int {
	const (
		allWatchersBytes = 32 << 20
		minStepBytes     = 16 << 10
		maxStepBytes     = 256 << 10 // A stream whose client has stalled holds three copies of a step.
	)
	r.mu.Lock()
	defer r.mu.Unlock()
	return min(maxStepBytes, max(minStepBytes, allWatchersBytes/max(r.lag, 1)))
}

// nextBehind returns the watcher that is behind and waited longest for CatchUp.
func (r *Reader) nextBehind() (lead *Watcher) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lag == 0 {
		return nil
	}
	for _, w := range r.watchers {
		if w.goesOn() && (lead == nil || w.turn < lead.turn) {
			lead = w
		}
	}
	return lead
}

// goesOn reports whether w is behind and has no pending events, which must be sent
// before later ones.
func (w *Watcher) goesOn() bool { return !w.synced && len(w.pending) == 0 }

// behind returns the watchers that are behind, with a position in [from, to).
func (r *Reader) behind(from, to int64) (ws []*Watcher) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.watchers {
		if w.goesOn() && from <= w.next && w.next < to {
			ws = append(ws, w)
		}
	}
	return ws
}

// advance delivers the changes from revision from up to next to the watchers whose
// position is in that range.
func (r *Reader) advance(changes []kv.Change, from, next int64) (given []Delivery) {
	var near index
	along := r.behind(from, next)
	for _, w := range along {
		near.add(w)
	}
	var touched []*Watcher
	for i := range changes {
		match(&near, &changes[i], &touched) // batches grow over revisions: no watcher twice
	}
	for _, w := range touched {
		given = append(given, Delivery{w, w.batch})
		w.batch = nil
	}
	for _, w := range along {
		w.next = next
		r.hub.enter(w)
	}
	return given
}

// push queues w's events of one revision. It returns false if too many bytes are
// pending: then w falls behind, and receives none of these events.
func (r *Reader) push(w *Watcher, rev int64) bool {
	size := 0
	for _, it := range w.batch {
		size += it.Size()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.signal()
	if r.bytes > 0 && r.bytes+size > r.most {
		r.fallBehind(w, rev)
		return false
	}
	if len(w.pending) == 0 {
		r.ready = append(r.ready, w)
	}
	w.pending = append(w.pending, w.batch...)
	r.bytes += size
	return true
}

// leave marks w as behind, from revision next on. Only the hub calls it.
func (r *Reader) leave(w *Watcher, next int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fallBehind(w, next)
	r.signal()
}

func (r *Reader) fallBehind(w *Watcher, next int64) {
	w.synced, w.next = false, next
	r.lag++
}

// join marks w as synced. Only the hub calls it.
func (r *Reader) join(w *Watcher) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w.synced = true
	r.lag--
}

func (r *Reader) isSynced(w *Watcher) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return w.synced
}

func (r *Reader) signal() {
	select {
	case r.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}
