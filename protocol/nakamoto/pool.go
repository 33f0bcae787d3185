package nakamoto

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/requests"
	"althing/protocol/internal/signed"
)

const (
	// maxWaiting bounds the transactions of one replica that wait; hasRoom bounds their bytes.
	maxWaiting = 1 << 12
	// maxRepeat bounds the transactions that are told again at one time.
	maxRepeat = 64
)

// A pool has the transactions that are in no committed block, and what clients of this replica wait for.
type pool struct {
	number uint64 // of the last transaction of this replica in its life
	txs    []waiting
	size   int // of txs, in bytes
	own    []asked
}

// waiting is a transaction with its size in bytes.
type waiting struct {
	*Transaction
	size int
}

// asked is what clients of this replica wait for with one transaction.
type asked struct {
	number uint64
	reqs   []process.Request
	reads  []process.Request
	size   int  // of reqs, at most
	waited uint // ticks

	sent *Transaction // of an unregistered miner; nil until it is made
}

// submit makes a transaction of what clients ask. It comes back signed.
func (r *Nakamoto) submit(reqs []process.Request, out *process.Output) {
	a, own, most := asked{}, 0, r.maxBatch()-transactionOverhead
	for i := range r.pool.own {
		own += r.pool.own[i].size
	}
	for _, q := range reqs {
		one, size := []process.Request{q}, requestOverhead+len(q.Cmd)
		switch {
		case !r.group.Has(r.cfg.Self) && r.open == nil:
			out.Refuse(one, process.NotLeader, 0)
		case q.Kind != process.Read && !requests.Command(q):
			out.Refuse(one, process.Unsupported, 0)
		case r.adrift != nil, r.syncing():
			out.Refuse(one, process.NotLeader, 0) // as Status says: the host asks again
		case len(r.pool.own) >= maxWaiting:
			out.Refuse(one, process.Busy, 0)
		case r.pool.waits(&q):
		case q.Kind == process.Read:
			a.reads = append(a.reads, q)
		case size > most:
			out.RefuseOne(q, process.Invalid, 0, fmt.Sprintf("the request has %d bytes: expected at most %d",
				len(q.Cmd), most-requestOverhead))
		case own > r.cfg.Frame():
			out.Refuse(one, process.Busy, 0)
		default:
			if !r.hasRoomFor(len(a.reqs)+1, a.size+size) {
				r.ask(a, out)
				a = asked{}
			}
			a.reqs, a.size, own = append(a.reqs, q), a.size+size, own+size
		}
	}
	if len(a.reqs)+len(a.reads) > 0 {
		r.ask(a, out)
	}
}

func (r *Nakamoto) ask(a asked, out *process.Output) {
	if r.unregistered() {
		r.askAnonymously(a, out)
		return
	}
	r.pool.number++
	a.number, a.waited = r.pool.number, 0
	r.pool.own = append(r.pool.own, a)
	out.Send(r.cfg.Self, &Transaction{By: r.cfg.Self, Life: r.life, Number: a.number, Since: r.ledger.Place,
		Reqs: a.reqs})
}

// waits reports whether a request of a session waits here already: then one answer is for both.
func (p *pool) waits(q *process.Request) bool {
	same := func(o process.Request) bool {
		return o.Kind == q.Kind && o.Client == q.Client && o.Seq == q.Seq && bytes.Equal(o.Cmd, q.Cmd)
	}
	return q.Client != 0 && slices.ContainsFunc(p.own, func(a asked) bool {
		return slices.ContainsFunc(a.reqs, same) || slices.ContainsFunc(a.reads, same)
	})
}

// offer takes in transactions, and passes on those that are news.
func (r *Nakamoto) offer(from process.ID, txs []*Transaction, out *process.Output) {
	var news []waiting
	for _, t := range txs {
		if r.open != nil && t.By == process.Anonymous {
			if w, ok := r.admitAnonymous(from, t); ok {
				news = append(news, w)
			}
		} else if r.group.Has(t.By) && !r.ledger.account(t.By).passed(t) && r.admit(t, len(txs) > 1) {
			news = append(news, r.pool.txs[len(r.pool.txs)-1])
		}
	}
	if len(news) == 0 {
		return
	}
	r.relay(from, news, out)
	if r.stale = true; r.lone {
		r.mine(out) // else with the next tick: each change of a block costs as much as the block is large
	}
}

// admit adds t to the pool, unless it is known or there is no room. If t came with others it is copied, or it would
// keep the whole message in memory.
func (r *Nakamoto) admit(t *Transaction, shared bool) bool {
	p, count, theirs := &r.pool, 0, 0
	for _, o := range p.txs {
		if o.By == t.By {
			if count, theirs = count+1, theirs+o.size; o.Life == t.Life && o.Number == t.Number {
				return false
			}
		}
	}
	b := t.Append([]byte{tagTransaction})
	size := len(b) - 1
	if t.By != r.cfg.Self && (count >= maxWaiting || !r.hasRoom(theirs, size)) {
		return false
	}
	if shared {
		m, err := Decode(b)
		if err != nil {
			return false
		}
		t = m.(*Transaction)
	}
	p.txs, p.size = append(p.txs, waiting{t, size}), p.size+size
	return true
}

// settle drops the transactions that are executed, or can never be.
func (p *pool) settle(l *Ledger, has func(Place) bool) {
	p.txs = slices.DeleteFunc(p.txs, func(w waiting) bool {
		gone := l.account(w.By).passed(w.Transaction) || w.Since.Height <= l.Height && !has(w.Since)
		if gone {
			p.size -= w.size
		}
		return gone
	})
}

// done returns the reads that came with a transaction of this replica, which it forgets.
func (p *pool) done(t *Transaction, self process.ID, life uint64) []process.Request {
	i := slices.IndexFunc(p.own, func(a asked) bool { return a.number == t.Number })
	if t.By != self || t.Life != life || i < 0 {
		return nil
	}
	reads := p.own[i].reads
	p.own = slices.Delete(p.own, i, i+1)
	return reads
}

// begin forgets what clients of this replica wait for: nobody can tell what became of it.
func (p *pool) begin() { p.number, p.own = 0, nil }

// renumber begins a new life if the chain has transactions of this replica that it does not know to have made: its disk
// was replaced. Those that wait get numbers that are still free.
func (r *Nakamoto) renumber(out *process.Output) {
	if r.adrift != nil || r.unregistered() || r.reloading() {
		return
	}
	a := r.recent().account(r.cfg.Self)
	if a.Life < r.life || a.Life == r.life && a.Number <= r.pool.number {
		return
	}
	r.life = a.Life + 1
	out.Save(&Life{r.life})
	all := r.pool.own
	r.pool.begin()
	for _, a := range all {
		r.ask(a, out)
	}
}

// repeat tells peers again of transactions of this replica that wait for long: less and less often.
func (r *Nakamoto) repeat(out *process.Output) {
	var again []waiting
	for i := range r.pool.own {
		a := &r.pool.own[i]
		if a.waited++; a.waited < 4 || bits.OnesCount(a.waited) > 1 || len(again) == maxRepeat {
			continue
		}
		if a.sent != nil {
			again = append(again, waiting{a.sent, a.size + transactionOverhead})
		}
		for _, t := range r.pool.txs {
			if t.By == r.cfg.Self && t.Life == r.life && t.Number == a.number {
				again = append(again, t)
			}
		}
	}
	r.relay(0, again, out)
}

func (p *pool) clone() pool {
	c := *p
	c.txs, c.own = slices.Clone(p.txs), slices.Clone(p.own)
	return c
}

func (p *pool) appendState(b []byte) []byte {
	b = signed.AppendList(wire.AppendUints(b, p.number), p.txs, signed.Append)
	b = wire.AppendUints(b, uint64(len(p.own)))
	for _, a := range p.own {
		t := Transaction{Number: a.number, Reqs: slices.Concat(a.reqs, a.reads)}
		b = wire.AppendUints(t.Append(b), uint64(len(a.reads)), uint64(a.waited))
		if a.sent != nil {
			b = a.sent.Append(b)
		}
	}
	return b
}
