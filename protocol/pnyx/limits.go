package pnyx

import (
	"encoding/binary"
	"slices"

	"althing/protocol/internal/signed"
)

const (
	// opOverhead bounds what the encoding adds to the key and value of an operation: the verb and two lengths.
	opOverhead = 1 + 2*binary.MaxVarintLen32
	// maxWhy bounds the text of a Refusal that is kept. An honest one quotes a key and a policy's pattern.
	maxWhy = 4 * maxKey
	// maxReported bounds the votes of a Report: a pledge, a Prevote and a Precommit.
	maxReported = 3
)

// maxTransaction bounds the size of a transaction. The rest of a frame is for its endorsements and certificates.
func (r *Replica) maxTransaction() int { return r.cfg.Frame() / 4 }

// share bounds the bytes of one submitter's transactions that no barrier can cover yet: two of the largest.
func (r *Replica) share() int { return 2 * r.maxTransaction() }

// maxHistory bounds the bytes of the transactions that are done between two barriers. A barrier is due at a third.
func (r *Replica) maxHistory() int { return 3 * r.cfg.Frame() }

// size returns an upper bound on the encoded operations, or 0 for nil.
func (t *Transaction) size() (n int) {
	if t == nil {
		return 0
	}
	for i := range t.Ops {
		n += opOverhead + len(t.Ops[i].Key) + len(t.Ops[i].Value)
	}
	return n + t.Next.size()
}

// size returns that of the transaction that the decision keeps.
func (d *Decision) size() int {
	if d == nil || d.Case == nil {
		return 0
	}
	return d.Case.Transaction.size()
}

// hasRoom reports whether a transaction fits in its submitter's share, which counts those that are open and those that
// are done after a gap. Small ones always fit: a whole window of them is one more share.
func (r *Replica) hasRoom(t *Transaction) bool {
	size, by := t.size(), t.ID.By()
	switch {
	case size > r.maxTransaction():
		return false
	case size <= r.share()/window:
		return true
	}
	for _, m := range r.open {
		if m.id.By() == by && m.id != t.ID {
			size += max(m.transaction.size(), m.own.size())
		}
	}
	for _, number := range r.line(by).beyond {
		size += r.decided[NewID(by, number)].size()
	}
	return size <= r.share()
}

// mayIssue reports whether this replica has a number for another transaction, and so many to spare. Clients leave one
// for a barrier or a change: they would otherwise take each number as soon as it is free.
func (r *Replica) mayIssue(spare uint64) bool {
	return r.number+spare < r.line(r.cfg.Self).upto+window && r.number&maxSerial < maxSerial
}

// crowded reports whether the endorsement of a change could not name all that precedes it.
func (r *Replica) crowded() bool { return len(r.since) >= maxDeps }

// due reports whether the decisions since the last barrier have reached one part in n of what calls for the next.
func (r *Replica) due(n int) bool {
	return uint64(len(r.since))+r.drops >= r.cfg.Trailing/uint64(n) || r.sinceSize >= r.cfg.Frame()/n
}

// stale reports whether a barrier leaves more finished transactions uncovered than a slow submitter explains. Their
// decisions would stay in memory.
func (r *Replica) stale(t *Transaction) bool {
	count, size := 0, 0
	for _, id := range r.history {
		if id.Era() == r.era && !covered(id, t.Upto) && id.Number() <= r.line(id.By()).upto {
			count, size = count+1, size+r.decided[id].size()
		}
	}
	return count > maxDeps+len(r.group)*window || size > r.maxHistory()
}

// wellFormed reports whether the lists of an endorsement are those of an honest replica: ascending, and short.
func (e *Endorsement) wellFormed() bool {
	return len(e.Conds) <= maxDeps && len(e.Deps) <= maxDeps && ascending(e.Conds) && ascending(e.Deps)
}

func ascending[T ID | uint64](ids []T) bool {
	for i := 1; i < len(ids); i++ {
		if ids[i-1] >= ids[i] {
			return false
		}
	}
	return true
}

// quorate returns the case with only the well-formed endorsements of its transaction, one of each replica, or nil if
// those are no quorum. Honest replicas had room for such a transaction, and there is only one for an ID.
func (c *Case) quorate(g signed.Group) *Case {
	t, d := c.Transaction, c.Transaction.Digest()
	var es []*Endorsement
	for _, e := range c.Endorsements {
		if (len(es) == 0 || es[len(es)-1].By < e.By) && g.Has(e.By) && e.ID == t.ID && e.Digest == d && e.wellFormed() {
			es = append(es, e)
		}
	}
	if len(es) < g.Quorum() {
		return nil
	}
	return &Case{Transaction: t, Endorsements: es}
}

// sizeOf returns the bytes of the keys that a transaction names, with their values.
func (c contents) sizeOf(t *Transaction) (n int) {
	for i := range t.Ops {
		key := t.Ops[i].Key
		if x, ok := c[key]; ok && !slices.ContainsFunc(t.Ops[:i], func(o Op) bool { return o.Key == key }) {
			n += len(key) + len(x.value)
		}
	}
	return n
}
