package nakamoto

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// An unregistered miner has no key, so nothing can be numbered in its name. Its transactions are known by their
// digests instead. Each is valid in a window of blocks only, so a ledger need not remember it for longer.
const (
	// lifetime is the number of blocks in that window. It is a rule of the chain.
	lifetime = 64
	// maxAnonymous bounds the anonymous transactions in the mempool, and maxFromPeer those that one peer has brought.
	// Their bytes are bounded by half of the host's frame, and by two blocks.
	maxAnonymous, maxFromPeer = 8192, 2048
)

// Spent has the digests of the anonymous transactions that one block has executed, ascending.
type Spent struct {
	Height  uint64
	Digests []signed.Digest
}

func compareDigests(a, b signed.Digest) int { return bytes.Compare(a[:], b[:]) }

// digest identifies an anonymous transaction. Whoever changes any part of it has made another one.
func (t *Transaction) digest() signed.Digest { return signed.Hash("anonymous", t.Append(nil)) }

// liveAt reports whether an anonymous transaction may be executed in the block at a height.
func (t *Transaction) liveAt(height uint64) bool {
	return height <= t.Expires && t.Expires-height < lifetime
}

// spent reports whether an anonymous transaction was executed in the last blocks.
func (l *Ledger) spent(d signed.Digest) bool {
	return slices.ContainsFunc(l.Spent, func(s Spent) bool {
		_, found := slices.BinarySearchFunc(s.Digests, d, compareDigests)
		return found
	})
}

// spend is take for an anonymous transaction. It changes only the last element of Spent, which is new:
// the ledger was copied between two blocks.
func (l *Ledger) spend(t *Transaction, has func(Place) bool) bool {
	height := l.Height + 1
	if !t.liveAt(height) || !l.permits(t, has) {
		return false
	}
	d := t.digest()
	if l.spent(d) {
		return false
	}
	if len(l.Spent) == 0 || l.Spent[len(l.Spent)-1].Height != height {
		l.Spent = append(l.Spent, Spent{Height: height})
	}
	s := &l.Spent[len(l.Spent)-1]
	i, _ := slices.BinarySearchFunc(s.Digests, d, compareDigests)
	s.Digests = slices.Insert(s.Digests, i, d)
	return true
}

// forgetExpired drops the digests of transactions that no later block can execute.
func (l *Ledger) forgetExpired() {
	for len(l.Spent) > 0 && l.Spent[0].Height+lifetime <= l.Height+1 {
		l.Spent = l.Spent[1:]
	}
}

// An anonymous is such a transaction in the mempool.
type anonymous struct {
	waiting
	digest signed.Digest
	source process.ID // the peer that brought it, or this miner
}

// A mempool has the anonymous transactions that are in no committed block. They cost nothing, so each peer has a share
// of it, and a turn in each block.
type mempool struct {
	txs    []anonymous // in the order of arrival
	known  map[signed.Digest]bool
	shares map[process.ID]share
	total  share // of all but this miner
}

type share struct{ count, bytes int }

func (p *mempool) account(t *anonymous, sign int, self process.ID) {
	if p.known == nil {
		p.known, p.shares = map[signed.Digest]bool{}, map[process.ID]share{}
	}
	if p.known[t.digest] = true; sign < 0 {
		delete(p.known, t.digest)
	}
	if t.source == self {
		return
	}
	s := p.shares[t.source]
	s.count, s.bytes = s.count+sign, s.bytes+sign*t.size
	if p.shares[t.source] = s; s.count == 0 {
		delete(p.shares, t.source)
	}
	p.total.count, p.total.bytes = p.total.count+sign, p.total.bytes+sign*t.size
}

func (p *mempool) clone() mempool {
	return mempool{slices.Clone(p.txs), maps.Clone(p.known), maps.Clone(p.shares), p.total}
}

// admitAnonymous adds t to the mempool, unless it is known, cannot be in the next block, or there is no room. It keeps
// a copy, or t would keep its whole message in memory.
func (r *Nakamoto) admitAnonymous(from process.ID, t *Transaction) (w waiting, ok bool) {
	p, s := &r.open.mempool, r.open.mempool.shares[from]
	own := from == r.cfg.Self
	if !own && (!t.liveAt(uint64(len(r.chain))) || !r.has(t.Since) ||
		s.count >= maxFromPeer || p.total.count >= maxAnonymous) {
		return w, false
	}
	b := t.Append([]byte{tagTransaction})
	size, d := len(b)-1, t.digest()
	if p.known[d] || r.ledger.spent(d) || !own && (size > r.maxBatch() || s.bytes+size > 2*r.frame() ||
		p.total.bytes+size > r.cfg.Frame()/2) {
		return w, false
	}
	m, err := Decode(b)
	if err != nil {
		return w, false
	}
	a := anonymous{waiting{m.(*Transaction), size}, d, from}
	p.txs = append(p.txs, a)
	p.account(&a, 1, r.cfg.Self)
	return a.waiting, true
}

// settleAnonymous drops the transactions that are executed, or can never be. What clients of this miner asked with one
// that has expired goes into a new one.
func (r *Nakamoto) settleAnonymous() {
	p, l := &r.open.mempool, &r.ledger
	p.txs = slices.DeleteFunc(p.txs, func(t anonymous) bool {
		gone := t.Expires <= l.Height || t.Since.Height <= l.Height && !r.has(t.Since) || l.spent(t.digest)
		if gone {
			p.account(&t, -1, r.cfg.Self)
		}
		return gone
	})
	for i := range r.pool.own {
		if a := &r.pool.own[i]; a.sent != nil && a.sent.Expires <= l.Height {
			a.sent = nil
		}
	}
}

// mix returns the transactions of registered members with those of the mempool, in the order in which they get into a
// block: this miner's own anonymous ones, and then in turns one of the members' and one from each peer.
func (p *mempool) mix(members []waiting, self process.ID) []waiting {
	type ranked struct {
		waiting
		turn int
	}
	all, turns := make([]ranked, 0, len(members)+len(p.txs)), map[process.ID]int{}
	for i, w := range members {
		all = append(all, ranked{w, i + 1})
	}
	for _, t := range p.txs {
		if t.source != self {
			turns[t.source]++
		}
		all = append(all, ranked{t.waiting, turns[t.source]})
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.turn, b.turn) })
	mixed := make([]waiting, len(all))
	for i := range all {
		mixed[i] = all[i].waiting
	}
	return mixed
}

// askAnonymously adds to what the clients of an unregistered miner wait for. After the first in a tick, requests wait
// for the next one, so that a busy miner makes few transactions.
func (r *Nakamoto) askAnonymously(a asked, out *process.Output) {
	own := r.pool.own
	if n := len(own); n > 0 && own[n-1].sent == nil &&
		r.hasRoomFor(len(own[n-1].reqs)+len(a.reqs), own[n-1].size+a.size) {
		last := &own[n-1]
		last.reqs, last.reads = append(slices.Clip(last.reqs), a.reqs...), append(slices.Clip(last.reads), a.reads...)
		last.size += a.size
	} else {
		r.pool.own = append(own, a)
	}
	if !r.open.issued {
		r.issue(out)
	}
}

// issue makes an anonymous transaction of each batch of requests that has none.
func (r *Nakamoto) issue(out *process.Output) {
	if r.adrift != nil || r.syncing() {
		return
	}
	var txs []*Transaction
	for i := range r.pool.own {
		if a := &r.pool.own[i]; a.sent == nil {
			r.pool.number++
			origin := r.open.Origin + uint64(r.cfg.Self)<<32 + r.life
			a.sent = &Transaction{By: process.Anonymous, Life: origin, Number: r.pool.number, Since: r.ledger.Place,
				Expires: r.tip().Height + lifetime/2, Reqs: a.reqs}
			a.number, a.waited, txs = r.pool.number, 0, append(txs, a.sent)
		}
	}
	if len(txs) > 0 {
		r.open.issued = true
		r.offer(r.cfg.Self, txs, out)
	}
}

// doneAnonymously forgets an anonymous transaction that was executed, if it is this miner's, and returns its reads.
func (p *pool) doneAnonymously(t *Transaction) (reads []process.Request, own bool) {
	i := slices.IndexFunc(p.own, func(a asked) bool {
		return a.sent != nil && a.number == t.Number && a.sent.Life == t.Life && a.sent.digest() == t.digest()
	})
	if i < 0 {
		return nil, false
	}
	reads = p.own[i].reads
	p.own = slices.Delete(p.own, i, i+1)
	return reads, true
}
