package kv

import (
	"cmp"
	"encoding/binary"
	"slices"

	"althing/internal/wire"
)

// This file applies the lease commands of a sharded cluster. The meta group owns the leases and knows in which spans
// each may have keys. A range has a record of each lease that its keys may be attached to.

// A LeaseSpans is the meta group's record of where one grant of a lease may have keys. Its spans are immutable.
type LeaseSpans struct {
	Expiry
	Spans  []Span
	Ending bool // it was revoked or has expired, and the ranges may still have its keys
}

// LeaseSpans returns where a lease may have keys; ok is false if it never had any.
func (s *Store) LeaseSpans(lease int64) (t LeaseSpans, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	t, ok = s.leaseSpans[lease]
	return t, ok
}

// Ending returns the leases whose keys are to be deleted, by ID.
func (s *Store) Ending() (all []LeaseSpans) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id := range s.ending {
		if t, ok := s.leaseSpans[id]; ok { // or it is just being removed
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b LeaseSpans) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// Gone returns nil unless a lease is ending. Otherwise it returns a channel that is closed when that may have changed.
func (s *Store) Gone(lease int64) <-chan struct{} {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.ending[lease]
}

// installLeaseSpans installs the lease spans of a new state. The caller holds s.mu.
func (s *Store) installLeaseSpans(all map[int64]LeaseSpans) {
	for _, gone := range s.ending {
		close(gone)
	}
	s.leaseSpans, s.ending = all, make(map[int64]chan struct{})
	for id, t := range all {
		if t.Ending {
			s.ending[id] = make(chan struct{})
		}
	}
}

func (w *applyBatch) setLeaseSpans(t LeaseSpans) {
	w.replace(leaseSpansKey(t.ID), t.record())
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if w.s.leaseSpans[t.ID] = t; t.Ending {
		w.s.ending[t.ID] = make(chan struct{})
	}
}

func (w *applyBatch) onRegisterLeaseSpan(c *RegisterLeaseSpan) *RegisterLeaseSpanReply {
	reply := new(RegisterLeaseSpanReply)
	for _, id := range c.IDs {
		l, ok := w.s.leases[id]
		t := w.s.leaseSpans[id]
		if !ok || t.Ending {
			reply.Ending = reply.Ending || t.Ending
			continue
		}
		t.Expiry = Expiry{id, l.Granted}
		if !slices.ContainsFunc(t.Spans, func(s Span) bool { return s.Covers(c.Span) }) {
			t.Spans = append(slices.Clip(t.Spans), c.Span.clone())
			w.setLeaseSpans(t)
		}
		reply.Alive = append(reply.Alive, t.Expiry)
	}
	return reply
}

// beginEnd marks a lease whose keys are in ranges as ended, and reports whether it is such a lease.
func (w *applyBatch) beginEnd(id int64) bool {
	t, ok := w.s.leaseSpans[id]
	if ok && !t.Ending {
		t.Ending = true
		w.setLeaseSpans(t)
		w.s.lessor.Ending(id)
	}
	return ok
}

func (w *applyBatch) onLeaseGone(c *LeaseGone) {
	if t := w.s.leaseSpans[c.ID]; !t.Ending || t.Expiry != c.Expiry {
		return
	}
	w.replace(leaseSpansKey(c.ID), nil)
	w.s.mu.Lock()
	delete(w.s.leaseSpans, c.ID)
	w.s.mu.Unlock()
	w.revoke(c.ID, nil)
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	close(w.s.ending[c.ID])
	delete(w.s.ending, c.ID)
}

// admitLeases lets keys of this range be attached to leases, unless these may have ended here.
func (w *applyBatch) admitLeases(all []LeaseProof) {
	for _, e := range all {
		p := w.s.meta.desc
		if _, known := w.s.leases[e.ID]; known || !e.Span.Covers(p.Span) || e.Known < p.Forgotten {
			continue
		}
		if !w.hasEnded(e.Expiry) {
			w.setLease(Lease{ID: e.ID, TTL: 1, Granted: e.Granted}) // only the meta group counts its time
		}
	}
}

// hasEnded reports whether the end of a lease is recorded here. Most leases get their first key before any younger one
// has ended, and need no read.
func (w *applyBatch) hasEnded(e Expiry) bool {
	if w.s.endedBelow == 0 {
		w.s.endedBelow = 1
		must(eachRangeRecord(w.reader(), recordLeaseEnded, func(k, _ []byte) error {
			w.s.endedBelow = max(w.s.endedBelow, cutExpiry(&wire.Decoder{B: k[2:]}).Granted+1)
			return nil
		}))
	}
	if e.Granted >= w.s.endedBelow {
		return false
	}
	ended, err := value(w.reader(), endedKey(e))
	must(err)
	return ended != nil
}

// endLease deletes the keys of a lease in the open revision.
func (w *applyBatch) endLease(c *EndLease) {
	w.replace(endedKey(c.Expiry), binary.AppendVarint(nil, w.s.meta.rev+1))
	if w.s.endedBelow > 0 {
		w.s.endedBelow = max(w.s.endedBelow, c.Granted+1)
	}
	if l, ok := w.s.leases[c.ID]; ok && l.Granted == c.Granted {
		w.dropLease(c.ID)
	}
}
