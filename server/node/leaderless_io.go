package node

import (
	"fmt"
	"sync"
	"sync/atomic"

	"althing/process"
)

// A shelf works on the records of a store: readers bring them, and one writer changes them, in the order of the
// log, once the log is durable.
type shelf struct {
	s       *LeaderlessReplica
	applied atomic.Uint64 // the records have all changes up to this LSN
	work    sync.WaitGroup

	early walGate[errand] // of the loop: the log does not have them durably

	mu      sync.Mutex
	ready   sync.Cond // for the writer
	asked   sync.Cond // for the readers
	errands []errand
	wanted  []string // keys
	closed  bool
}

// An errand is a change of records, a scan that sees all changes before it, or a sync of them.
type errand struct {
	lsn    uint64
	change Change
	scan   func()
	sync   bool
}

type scanned struct {
	records []process.Record
	rest    process.Range
}

const (
	// readers is how many records are read simultaneously: enough to keep a solid state disk busy.
	readers = 16
	// readAtOnce is how many keys a reader takes: what is in memory costs less than to wake another one.
	readAtOnce = 8
	// leastRun ascending keys are no accident: a range is being copied. One reader takes all of them.
	leastRun = 16
	// maxUnapplied bounds the bytes of records that the database does not have yet: beyond it, messages of others wait.
	maxUnapplied = 128 << 20
)

func newShelf(s *LeaderlessReplica) *shelf {
	h := &shelf{s: s}
	h.ready.L, h.asked.L = &h.mu, &h.mu
	return h
}

func (h *shelf) start() {
	if h.s.keeper == nil {
		return
	}
	h.work.Go(h.write)
	for range readers {
		h.work.Go(h.fetch)
	}
}

// give has an errand done once the log is durable up to its LSN.
func (h *shelf) give(t errand) { h.early.hold(t, t.lsn) }

// release passes errands to the writer.
func (h *shelf) release(durable uint64) {
	if !h.early.ready(durable) {
		return
	}
	h.mu.Lock()
	for h.early.ready(durable) {
		h.errands = append(h.errands, h.early.release())
	}
	h.mu.Unlock()
	h.ready.Signal()
}

// read has the readers bring records.
func (h *shelf) read(keys []string) {
	if len(keys) == 0 {
		return
	}
	h.mu.Lock()
	h.wanted = append(h.wanted, keys...)
	h.mu.Unlock()
	h.asked.Signal()
}

// scan has the records of a range read, with all that was written before.
func (s *LeaderlessReplica) scan(r process.Range, then func(scanned)) {
	s.shelf.give(errand{lsn: s.lsn, scan: func() {
		records, rest, err := s.o.Records.Scan(r)
		if err != nil {
			s.n.fail(fmt.Errorf("store %d: read its records: %w", s.id, err))
			return
		}
		then(scanned{records, rest})
	}})
	s.rouse()
}

// write is the writer.
func (h *shelf) write() {
	var changes []Change
	var errands []errand
	for {
		h.mu.Lock()
		for len(h.errands) == 0 && !h.closed {
			h.ready.Wait()
		}
		clear(errands)
		errands, h.errands = h.errands, errands[:0]
		h.mu.Unlock()
		if len(errands) == 0 {
			return
		}
		for i := range errands {
			t := &errands[i]
			if t.scan == nil && !t.sync {
				changes = append(changes, t.change)
				if i < len(errands)-1 {
					continue
				}
			}
			if len(changes) > 0 {
				if err := h.s.o.Records.Apply(changes); err != nil {
					h.s.n.fail(fmt.Errorf("store %d: write its records: %w", h.s.id, err))
					return
				}
			}
			clear(changes)
			changes = changes[:0]
			if h.applied.Store(t.lsn); h.s.full.Load() {
				h.s.rouse()
			}
			switch {
			case t.scan != nil:
				h.work.Go(t.scan)
			case t.sync:
				lsn := t.lsn // the errand is used again
				h.work.Go(func() { h.sync(lsn) })
			}
		}
	}
}

// sync makes the records durable, so that the log may forget what is in them.
func (h *shelf) sync(lsn uint64) {
	if err := h.s.o.Records.Sync(); err != nil {
		h.s.n.fail(fmt.Errorf("store %d: make its records durable: %w", h.s.id, err))
		return
	}
	h.s.bring(func(in *storeInbox) { in.synced = lsn })
}

// fetch is a reader.
func (h *shelf) fetch() {
	for {
		h.mu.Lock()
		for len(h.wanted) == 0 && !h.closed {
			h.asked.Wait()
		}
		if h.closed {
			h.mu.Unlock()
			return
		}
		n := 1
		for n < len(h.wanted) && h.wanted[n-1] < h.wanted[n] {
			n++
		}
		if n < leastRun {
			n = min(len(h.wanted), readAtOnce)
		}
		keys := h.wanted[:n:n]
		if h.wanted = h.wanted[n:]; len(h.wanted) > 0 {
			h.asked.Signal()
		}
		h.mu.Unlock()
		found, err := h.load(keys)
		if err != nil {
			h.s.n.fail(fmt.Errorf("store %d: %w", h.s.id, err))
			return
		}
		h.s.bring(func(in *storeInbox) {
			if len(found) >= leastRun {
				in.runs = append(in.runs, found)
			} else {
				in.loaded = append(in.loaded, found...)
			}
		})
	}
}

// load reads the records that a reader has taken on.
func (h *shelf) load(keys []string) ([]process.Record, error) {
	if r, ok := h.s.o.Records.(RunReader); ok && len(keys) >= leastRun {
		return r.ReadRun(keys)
	}
	found := make([]process.Record, len(keys))
	for i, key := range keys {
		value, err := h.s.o.Records.Read(key)
		if err != nil {
			return nil, fmt.Errorf("read the record %q: %w", key, err)
		}
		found[i] = process.Record{Key: key, Value: value}
	}
	return found, nil
}

// close waits until what the log has is in the records, and ends all goroutines.
func (h *shelf) close() {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.ready.Signal()
	h.asked.Broadcast()
	h.work.Wait()
}
