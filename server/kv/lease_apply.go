package kv

import (
	"slices"

	"althing/process"
)

// onLeaseCommand applies the commands that concern leases.
func (w *applyBatch) onLeaseCommand(c Command) (Reply, error) {
	switch c := c.(type) {
	case *LeaseGrant:
		return w.onGrant(c)
	case *LeaseRevoke:
		found := false
		for _, id := range c.IDs {
			found = w.revoke(id, nil) || found
		}
		if !found {
			return nil, ErrLeaseNotFound
		}
	case *LeaseRenew:
		return w.onRenew(c)
	case *LeaseExpire:
		if w.s.opts.Byzantine {
			return nil, w.onExpiryVote(c)
		}
		if c.LeaderEpoch != w.s.meta.leaderEpoch {
			return nil, ErrStale
		}
		for i := range c.Leases {
			w.revoke(c.Leases[i].ID, &c.Leases[i].Granted)
		}
	case *LeaseCheckpoint:
		return nil, w.onCheckpoint(c)
	default:
		assert(false, "every command has its case")
	}
	return nil, nil
}

func (w *applyBatch) onGrant(c *LeaseGrant) (Reply, error) {
	if err := w.checkAlarms(); err != nil {
		return nil, err
	}
	if _, ok := w.s.leases[c.ID]; ok {
		return nil, ErrLeaseExists
	}
	w.setLease(Lease{ID: c.ID, TTL: c.TTL, Granted: w.index})
	w.s.journal.lease(c.ID, c.TTL)
	w.s.opts.Metrics.Granted.Inc()
	w.s.opts.Metrics.TTLs.Observe(float64(c.TTL))
	return &LeaseReply{ID: c.ID, TTL: c.TTL}, nil
}

func (w *applyBatch) onRenew(c *LeaseRenew) (Reply, error) {
	l, ok := w.s.leases[c.ID]
	if !ok {
		return nil, ErrLeaseNotFound
	}
	l.Granted, l.ExpiryVotes = w.index, nil
	w.setLease(l)
	return &LeaseReply{ID: l.ID, TTL: l.TTL}, nil
}

// onExpiryVote records a member's vote that leases have expired, and revokes those with f+1 votes. A vote from before a
// renewal is ignored.
func (w *applyBatch) onExpiryVote(c *LeaseExpire) error {
	for i := range c.Leases {
		l, ok := w.s.leases[c.Leases[i].ID]
		if !ok || l.Granted != c.Leases[i].Granted || slices.Contains(l.ExpiryVotes, w.proposer) {
			continue
		}
		outdated := func(id process.ID) bool { return !w.s.meta.voteCounts(id) }
		l.ExpiryVotes = slices.DeleteFunc(slices.Clone(l.ExpiryVotes), outdated)
		if l.ExpiryVotes = append(l.ExpiryVotes, w.proposer); len(l.ExpiryVotes) > w.faults() {
			w.revoke(l.ID, nil)
		} else {
			w.setLease(l)
		}
	}
	return nil
}

func (w *applyBatch) onPromote() {
	if w.s.opts.Byzantine {
		return // Every member tracks the deadlines.
	}
	w.s.meta.leaderEpoch, w.s.meta.seq = w.index, 0
	w.s.lessor.Begin(w.index)
	w.s.stepResults.rotate()
}

// revoke ends a lease and deletes its keys in one revision. If granted is not nil, the lease must have been granted at
// that index. It reports whether the lease was revoked.
func (w *applyBatch) revoke(id int64, granted *uint64) bool {
	l, ok := w.s.leases[id]
	if !ok || granted != nil && l.Granted != *granted {
		return false
	}
	if !w.beginEnd(id) {
		w.dropLease(id)
		w.finishRevision()
		w.s.opts.Metrics.Revoked.Inc()
	}
	return true
}

// dropLease removes a lease, and deletes its keys in the open revision.
func (w *applyBatch) dropLease(id int64) {
	var keys [][]byte
	if p := w.s.meta.desc; p == nil || !p.Span.Empty() { // the meta group has no keys
		var err error
		keys, err = attached(w.reader(), id)
		must(err)
	}
	for _, key := range keys {
		h := w.lookup(key)
		assert(h.version > 0 && h.lease == id, "an attached key must exist, on its lease")
		w.remove(key, h)
	}
	w.replace(id64(tableLease, uint64(id)), nil)
	w.s.mu.Lock()
	delete(w.s.leases, id)
	w.s.mu.Unlock()
	w.s.lessor.Revoked(id)
	w.s.journal.lease(id, 0)
	w.stats.Deletes += len(keys)
}

func (w *applyBatch) onCheckpoint(c *LeaseCheckpoint) error {
	m := &w.s.meta
	if w.s.opts.Byzantine {
		return ErrStale
	}
	// A later one may have said that a lease was renewed: see KeepAlive.
	if c.LeaderEpoch != m.leaderEpoch || c.Seq <= m.seq {
		return ErrStale
	}
	m.seq = c.Seq
	w.s.lessor.Checkpointed(c.Seq)
	for _, r := range c.Leases {
		if l, ok := w.s.leases[r.ID]; ok && l.Granted == r.Granted {
			l.Remaining = min(max(r.TTL, 0), l.TTL)
			w.setLease(l)
		}
	}
	return nil
}

func (w *applyBatch) setLease(l Lease) {
	w.replace(id64(tableLease, uint64(l.ID)), appendLease(nil, &l))
	w.s.mu.Lock()
	w.s.leases[l.ID] = l
	w.s.mu.Unlock()
	w.s.lessor.Set(l)
}
