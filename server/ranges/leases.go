package ranges

import (
	"slices"

	"althing/process"
	"althing/server/kv"
)

// attachLeaseProofs gives a write the proofs that its ranges are registered for its leases, and reports whether this
// member's replica of the meta group has them all. A stale replica is safe, because a range refuses a lease that has
// ended there. Every end has a higher number than any compaction before it in the meta group's log, so the range has
// not forgotten it.
func (n *Node) attachLeaseProofs(w *write) bool {
	ids := leasesOf(nil, w.op)
	if len(ids) == 0 {
		return true
	}
	keys := w.hull(n.meta.Directory)
	for _, id := range ids {
		t, ok := n.host.LeaseSpans(id)
		i := slices.IndexFunc(t.Spans, func(s kv.Span) bool { return s.Covers(keys) })
		if !ok || t.Ending || i < 0 {
			return false
		}
		w.leases = append(w.leases, kv.LeaseProof{Expiry: t.Expiry, Span: keys, Known: n.meta.Compacted})
	}
	return true
}

// hull returns the keys from the first range of a write to its last.
func (w *write) hull(d *Directory) kv.Span { return hull(w.ranges(d)) }

// registerLeaseSpans registers the ranges of a write for its leases in the meta group, and retries the write with the
// proofs.
func (n *Node) registerLeaseSpans(w *write) {
	c := &kv.RegisterLeaseSpan{IDs: leasesOf(nil, w.op), Span: w.hull(n.meta.Directory)}
	known := n.timestamps.known
	n.host.Propose(kv.MetaGroup, process.Command, kv.Encode(c), func(r *kv.Result, err error) {
		if n.now >= w.until {
			w.done(&kv.Result{Err: ErrTimeout})
			return
		}
		// A lease does not count as missing while its keys can still be read.
		if err != nil || r.Err != nil || r.Reply.(*kv.RegisterLeaseSpanReply).Ending {
			n.backOff(w, func() { n.registerLeaseSpans(w) })
			return
		}
		alive := r.Reply.(*kv.RegisterLeaseSpanReply).Alive
		w.leases, w.leaseMissing = nil, len(alive) < len(c.IDs) // the branch that is chosen may not need it
		for _, e := range alive {
			w.leases = append(w.leases, kv.LeaseProof{Expiry: e, Span: c.Span, Known: known})
		}
		n.backOff(w, func() { n.write(w) })
	})
}

func leasesOf(ids []int64, op kv.Op) []int64 {
	switch op := op.(type) {
	case *kv.Put:
		if op.Lease != 0 && !slices.Contains(ids, op.Lease) {
			ids = append(ids, op.Lease)
		}
	case *kv.Txn:
		for _, branch := range [...][]kv.Op{op.Then, op.Else} {
			for _, in := range branch {
				ids = leasesOf(ids, in)
			}
		}
	}
	return ids
}

// endLease deletes the keys of a lease in one revision, and then the lease.
func (n *Node) endLease(t kv.LeaseSpans) {
	n.placement.ending[t.ID] = true
	n.write(&write{ends: &t, until: n.now + n.Timeout, done: func(r *kv.Result) {
		if r.Err != nil { // the next look tries again
			delete(n.placement.ending, t.ID)
			return
		}
		n.host.Propose(kv.MetaGroup, process.Command, kv.Encode(&kv.LeaseGone{Expiry: t.Expiry}),
			func(*kv.Result, error) {
				delete(n.placement.ending, t.ID)
				n.refreshAt = n.now
			})
	}})
}
