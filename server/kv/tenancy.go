package kv

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// This file applies what concerns leases in a divided cluster. The home group has the leases, and knows in which spans
// each may have keys. A range has a record of each lease that its keys may be attached to.

// A Tenancy is what the home group knows of the keys of one life of a lease. Nobody may change its spans.
type Tenancy struct {
	Expiry
	Spans  []Span
	Ending bool // it was revoked or has run out, and the ranges may still have its keys
}

// Tenancy returns where a lease may have keys; ok is false if it never had any.
func (s *Store) Tenancy(lease int64) (t Tenancy, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	t, ok = s.tenancies[lease]
	return t, ok
}

// Ending returns the leases whose keys are to be deleted, by ID.
func (s *Store) Ending() (all []Tenancy) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for id := range s.ending {
		all = append(all, s.tenancies[id])
	}
	slices.SortFunc(all, func(a, b Tenancy) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// installTenancies takes those of a new state. The caller holds s.mu.
func (s *Store) installTenancies(all map[int64]Tenancy) {
	s.tenancies, s.ending = all, make(map[int64]struct{})
	for id, t := range all {
		if t.Ending {
			s.ending[id] = struct{}{}
		}
	}
}

func (w *writer) setTenancy(t Tenancy) {
	w.replace(tenancyKey(t.ID), t.record())
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	if w.s.tenancies[t.ID] = t; t.Ending {
		w.s.ending[t.ID] = struct{}{}
	}
}

func (w *writer) onEnlist(c *Enlist) *EnlistReply {
	reply := new(EnlistReply)
	for _, id := range c.IDs {
		l, ok := w.s.leases[id]
		t := w.s.tenancies[id]
		if !ok || t.Ending {
			reply.Ending = reply.Ending || t.Ending
			continue
		}
		t.Expiry = Expiry{id, l.Granted}
		if !slices.ContainsFunc(t.Spans, func(s Span) bool { return s.Covers(c.Span) }) {
			t.Spans = append(slices.Clip(t.Spans), c.Span.clone())
			w.setTenancy(t)
		}
		reply.Alive = append(reply.Alive, t.Expiry)
	}
	return reply
}

// beginEnd marks a lease whose keys are in ranges as ended, and reports whether it is such a lease.
func (w *writer) beginEnd(id int64) bool {
	t, ok := w.s.tenancies[id]
	if ok && !t.Ending {
		t.Ending = true
		w.setTenancy(t)
		w.s.lessor.Ending(id)
	}
	return ok
}

func (w *writer) onLeaseGone(c *LeaseGone) {
	if t := w.s.tenancies[c.ID]; !t.Ending || t.Expiry != c.Expiry {
		return
	}
	w.replace(tenancyKey(c.ID), nil)
	w.s.mu.Lock()
	delete(w.s.tenancies, c.ID)
	delete(w.s.ending, c.ID)
	w.s.mu.Unlock()
	w.revoke(c.ID, nil)
}

// admitLeases lets keys of this range be attached to leases, unless these may have ended here.
func (w *writer) admitLeases(all []Enlisted) {
	for _, e := range all {
		p := w.s.meta.part
		if _, known := w.s.leases[e.ID]; known || !e.Span.Covers(p.Span) || e.Known < p.Forgotten {
			continue
		}
		ended, err := value(w.through(), endedKey(e.Expiry))
		if must(err); ended == nil {
			w.setLease(Lease{ID: e.ID, TTL: 1, Granted: e.Granted}) // only the home group counts its time
		}
	}
}

// endLease deletes the keys of a lease in the revision in the making.
func (w *writer) endLease(c *EndLease) {
	w.replace(endedKey(c.Expiry), binary.AppendVarint(nil, w.s.meta.rev+1))
	if l, ok := w.s.leases[c.ID]; ok && l.Granted == c.Granted {
		w.dropLease(c.ID)
	}
}
