package watchhub

import (
	"context"
	"math"
	"slices"
	"sync"

	"althing/server/kv"
)

// Ranges are the event logs of a sharded cluster.
type Ranges interface {
	// Hull returns the keys of all ranges that have keys of a span.
	Hull(kv.Span) kv.Span
	// Source returns the event log of a span, until ctx ends. With prev, events have the versions that they replaced.
	Source(ctx context.Context, s kv.Span, prev bool) kv.EventLog
	// Known returns a revision that the cluster has reached.
	Known() int64
}

// Hubs has a Hub for each run of ranges that somebody watches. So a watch waits for no range but its own, and a member
// gets the events of no other.
type Hubs struct {
	ranges Ranges
	life   context.Context
	work   sync.WaitGroup

	mu  sync.Mutex
	all map[hubKey]*sharedHub
}

type hubKey struct {
	first, end string
	open, prev bool
}

type sharedHub struct {
	*Hub
	key     hubKey
	readers int
	stop    context.CancelFunc
}

// NewHubs returns hubs that run until life ends.
func NewHubs(life context.Context, r Ranges) *Hubs {
	return &Hubs{ranges: r, life: life, all: make(map[hubKey]*sharedHub)}
}

// Wait waits for the hubs to end.
func (h *Hubs) Wait() {
	h.mu.Lock() // No hub starts from now on.
	defer h.mu.Unlock()
	h.work.Wait()
}

// Behind is Hub.Behind of all hubs.
func (h *Hubs) Behind() (watchers, events int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, hub := range h.all {
		w, e := hub.Behind()
		watchers, events = watchers+w, events+e
	}
	return watchers, events
}

func (h *Hubs) acquire(key hubKey, s kv.Span) *sharedHub {
	h.mu.Lock()
	defer h.mu.Unlock()
	hub := h.all[key]
	if hub == nil {
		ctx, stop := context.WithCancel(h.life)
		hub = &sharedHub{Hub: NewHub(h.ranges.Source(ctx, s, key.prev)), key: key, stop: stop}
		if h.all[key] = hub; ctx.Err() == nil {
			h.work.Go(func() { hub.Run(ctx) })
		}
	}
	hub.readers++
	return hub
}

func (h *Hubs) release(hub *sharedHub) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if hub.readers--; hub.readers == 0 {
		hub.stop()
		delete(h.all, hub.key)
	}
}

// Readers is a Reader for watchers at several hubs. Its methods are those of a Reader.
type Readers struct {
	hubs *Hubs
	most int
	wake chan struct{}
	all  []hubReader
}

type hubReader struct {
	*Reader
	shared *sharedHub
}

// NewReaders returns Readers that queue about most bytes of events for each hub.
func (h *Hubs) NewReaders(most int) *Readers {
	return &Readers{hubs: h, most: most, wake: make(chan struct{}, 1)}
}

func (r *Readers) Wake() <-chan struct{} { return r.wake }

func (r *Readers) Watch(w *Watcher, next int64) {
	s := kv.Span{First: []byte(w.Span.key), End: []byte(w.Span.end), Open: w.Span.open}
	if w.Span.one {
		s = kv.SpanOf(s.First, nil)
	}
	s = r.hubs.ranges.Hull(s)
	key := hubKey{string(s.First), string(s.End), s.Open, w.Prev}
	i := slices.IndexFunc(r.all, func(x hubReader) bool { return x.shared.key == key })
	if i < 0 {
		hub := r.hubs.acquire(key, s)
		i, r.all = len(r.all), append(r.all, hubReader{hub.newReader(r.most, r.wake), hub})
	}
	r.all[i].Watch(w, next)
}

func (r *Readers) Forget(w *Watcher) {
	i := slices.IndexFunc(r.all, func(x hubReader) bool { return x.Reader == w.reader })
	x := r.all[i]
	if x.Forget(w); len(x.watchers) == 0 {
		x.Close()
		r.hubs.release(x.shared)
		r.all = slices.Delete(r.all, i, i+1)
	}
}

func (r *Readers) Close() {
	for _, x := range r.all {
		x.Close()
		r.hubs.release(x.shared)
	}
	r.all = nil
}

func (r *Readers) Take() (given []Delivery, upTo int64) {
	if len(r.all) == 0 {
		return nil, r.hubs.ranges.Known()
	}
	upTo = math.MaxInt64
	for _, x := range r.all {
		more, reached := x.Take()
		given, upTo = append(given, more...), min(upTo, reached)
	}
	return given, upTo
}

func (r *Readers) Reached(w *Watcher, upTo int64) bool { return w.reader.Reached(w, upTo) }

func (r *Readers) AllReached(upTo int64) bool {
	return !slices.ContainsFunc(r.all, func(x hubReader) bool { return !x.AllReached(upTo) })
}

func (r *Readers) Await(upTo int64) {
	for _, x := range r.all {
		if x.hub.next.Load() <= upTo+1 { // The others are ahead, and would wake the caller in vain.
			x.Await(upTo)
			return
		}
	}
	if len(r.all) > 0 {
		r.all[0].signal()
	}
}

func (r *Readers) CatchUp(ctx context.Context) (given []Delivery, gone []*Watcher, more bool, err error) {
	for _, x := range r.all {
		g, lost, again, err := x.CatchUp(ctx)
		if err != nil {
			return nil, nil, false, err
		}
		given, gone, more = append(given, g...), append(gone, lost...), more || again
	}
	return given, gone, more, nil
}
