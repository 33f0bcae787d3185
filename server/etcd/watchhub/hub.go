package watchhub

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
)

const (
	// batchBytes is how much of the event log is read at once.
	batchBytes = 1 << 20
	// EventOverhead is the approximate size of an event besides its key and value.
	EventOverhead = 64
)

// A Hub routes each change to the watchers of its key.
type Hub struct {
	store kv.EventLog
	scans chan struct{} // a semaphore for the Readers that scan the log

	mu      sync.Mutex   // guards index and its watchers' batches; taken before Reader.mu
	index   index        // the synced watchers
	next    atomic.Int64 // the first revision that is not dispatched yet; written under mu
	touched []*Watcher   // those with a batch
	waiting map[*Reader]struct{}
	readers map[*Reader]struct{}
}

// Behind returns how many watchers have not received all events that are in the store, and how many events
// wait to be sent to watchers.
func (h *Hub) Behind() (watchers, events int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for r := range h.readers {
		lag, pending := r.behindNow()
		watchers, events = watchers+lag, events+pending
	}
	return watchers, events
}

// NewHub returns a Hub that starts at the current revision. It does nothing until Run is called.
func NewHub(s kv.EventLog) *Hub {
	h := &Hub{store: s, scans: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)))}
	h.waiting, h.readers = make(map[*Reader]struct{}), make(map[*Reader]struct{})
	rev, _ := s.Revisions()
	h.next.Store(rev + 1)
	return h
}

// Run follows the store until ctx ends.
func (h *Hub) Run(ctx context.Context) {
	for ctx.Err() == nil {
		rev, later := h.store.Changed()
		if rev >= h.next.Load() {
			h.dispatch(rev)
			continue
		}
		select {
		case <-later:
		case <-ctx.Done():
		}
	}
}

// dispatch delivers the changes up to rev, or the first batch of them.
func (h *Hub) dispatch(rev int64) {
	changes, next, err := h.store.Events(h.next.Load(), rev, batchBytes)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil || next <= h.next.Load() {
		// The log was just compacted, or is unreadable. Each watcher will find that out itself, and tell its client.
		h.unsyncAll()
		next = rev + 1
	}
	for i := range changes {
		h.deliver(&changes[i])
	}
	h.next.Store(next)
	for r := range h.waiting {
		r.signal()
	}
	clear(h.waiting)
}

// await wakes r once the hub is beyond revision upTo.
func (h *Hub) await(r *Reader, upTo int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next.Load() > upTo+1 {
		r.signal()
		return
	}
	h.waiting[r] = struct{}{}
}

// leave forgets a reader.
func (h *Hub) leave(r *Reader) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.waiting, r)
	delete(h.readers, r)
}

// deliver gives all events of one revision to those who watch them.
func (h *Hub) deliver(c *kv.Change) {
	match(&h.index, c, &h.touched)
	for _, w := range h.touched {
		if !w.reader.push(w, c.Revision) {
			h.index.remove(w)
		}
		clear(w.batch)
		w.batch = w.batch[:0]
	}
	clear(h.touched)
	h.touched = h.touched[:0]
}

// match puts the events of c into the batches of the watchers that want them,
// and notes which these are. All of them share the events.
func match(x *index, c *kv.Change, touched *[]*Watcher) {
	for i := range c.Events {
		e := &c.Events[i]
		var it *Item
		x.match(e.KV.Key, func(g *group) {
			for _, w := range g.watchers {
				if c.Revision < w.next || w.leavesOut(e) {
					continue
				}
				if it == nil {
					it = newItem(e)
				}
				if len(w.batch) == 0 {
					*touched = append(*touched, w)
				}
				w.batch = append(w.batch, it)
			}
		})
	}
}

// unsyncAll makes all watchers unsynced at the hub's position.
func (h *Hub) unsyncAll() {
	next := h.next.Load()
	for _, w := range h.index.all() {
		w.reader.leave(w, max(next, w.next))
	}
	h.index = index{}
}

// enter makes w synced if it is at the hub's position, or ahead of it.
func (h *Hub) enter(w *Watcher) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w.next < h.next.Load() {
		return false
	}
	w.reader.join(w)
	h.index.add(w)
	return true
}

// remove forgets w if it is synced.
func (h *Hub) remove(w *Watcher) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w.reader.isSynced(w) {
		h.index.remove(w)
	}
}

// An Item is an event that all its watchers share. It must not be changed.
type Item struct {
	Event *mvccpb.Event
	prev  *kv.KeyValue // set if the source has supplied it
	once  sync.Once    // guards full and err
	full  *mvccpb.Event
	err   error

	encoded [2]struct { // of Event, and of full
		once  sync.Once
		bytes []byte
		err   error
	}
}

func newItem(e *kv.Event) *Item {
	event := &mvccpb.Event{Kv: &mvccpb.KeyValue{
		Key: e.KV.Key, Value: e.KV.Value, CreateRevision: e.KV.Create, ModRevision: e.KV.Mod,
		Version: e.KV.Version, Lease: e.KV.Lease,
	}}
	if e.Delete {
		event.Type = mvccpb.Event_DELETE
	}
	return &Item{Event: event, prev: e.Prev}
}

// Revision returns the revision of the change.
func (it *Item) Revision() int64 { return it.Event.Kv.ModRevision }

// Size returns the approximate size of the event.
func (it *Item) Size() int {
	return len(it.Event.Kv.Key) + len(it.Event.Kv.Value) + EventOverhead
}

// Encoded returns the bytes of an event that is it.Event or a result of WithPrevious. They are made once for all
// watchers.
func (it *Item) Encoded(event *mvccpb.Event) ([]byte, error) {
	e := &it.encoded[0]
	if event != it.Event {
		e = &it.encoded[1]
	}
	e.once.Do(func() { e.bytes, e.err = proto.Marshal(event) })
	return e.bytes, e.err
}

// WithPrevious returns the event with the version that it replaced, unless there was none or it is compacted. The first
// watcher that asks looks it up for all. If the store is nil, it is the version that the source has supplied.
func (it *Item) WithPrevious(s *kv.Store) (*mvccpb.Event, error) {
	it.once.Do(func() {
		it.full = it.Event
		if it.Event.Type == mvccpb.Event_PUT && it.Event.Kv.Version == 1 {
			return // The key is new.
		}
		prev, err := it.prev, error(nil)
		if s != nil {
			prev, err = s.At(it.Event.Kv.Key, it.Revision()-1)
		}
		switch {
		case errors.Is(err, kv.ErrCompacted):
		case err != nil:
			it.err = err
		case prev != nil:
			it.full = &mvccpb.Event{Type: it.Event.Type, Kv: it.Event.Kv, PrevKv: &mvccpb.KeyValue{
				Key: prev.Key, Value: prev.Value, CreateRevision: prev.Create, ModRevision: prev.Mod,
				Version: prev.Version, Lease: prev.Lease,
			}}
		}
	})
	return it.full, it.err
}
