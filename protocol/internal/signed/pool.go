package signed

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/requests"
)

// MaxBundles bounds the bundles of one replica that wait to be executed. Limits.Share bounds their bytes.
const MaxBundles = 1 << 12

// A Pool has the requests that wait to be executed. All of it is volatile.
type Pool struct {
	Self   process.ID
	Life   uint64 // how often this replica was started
	Limits Limits

	number  uint64     // of the last bundle of this replica
	usual   uint64     // how long the last executed one waited, in calls of Repeat
	waiting []waiting  // bundles of all replicas, in the order received
	own     []asked    // those of this replica
	turn    process.ID // the origin whose bundle did not fit in the last full batch: it begins the next ones
	closed  bool
}

// waiting is a bundle that is not executed yet.
type waiting struct {
	*Bundle
	encoded  int  // see EncodedSize
	proposed bool // in the present view
}

// asked is what clients of this replica wait for.
type asked struct {
	number uint64
	reqs   []process.Request
	reads  []process.Request
	size   int    // of reqs, encoded
	waited uint64 // calls of Repeat
	again  uint64 // the number of calls after which it is repeated next; 0: it was not yet
}

const (
	// maxUsual bounds Pool.usual: with the default heartbeat, three seconds.
	maxUsual = 31
	// maxPause bounds the calls of Repeat from which one repetition follows another.
	maxPause = 32
)

// NewPool returns the empty pool of a replica.
func NewPool(c *process.Config) Pool { return Pool{Self: c.Self, Limits: LimitsOf(c)} }

// Accept takes the requests of this replica's clients, and returns them in bundles that each fit in a batch. The caller
// sends the bundles to all replicas, so that each can see whether the leader orders them.
func (p *Pool) Accept(reqs []process.Request, g Group, out *process.Output) (bundles []*Bundle) {
	var a asked
	room := p.Limits.Share()
	for i := range p.own {
		room -= bundleOverhead + p.own[i].size
	}
	for i, q := range reqs {
		if !p.admissible(&q, len(reqs) == 1, g, out) || q.Kind != process.Members && p.asked(&q) {
			continue
		}
		size := 0
		if q.Kind != process.Read {
			size = requestsSize(reqs[i : i+1])
		}
		if bundleOverhead+a.size+size > p.Limits.Batch() {
			bundles, room = append(bundles, p.ask(a)), room-bundleOverhead-a.size
			a = asked{}
		}
		switch {
		case bundleOverhead+a.size+size > room, len(p.own) >= MaxBundles && q.Kind != process.Members:
			out.Refuse([]process.Request{q}, process.Busy, 0)
		case q.Kind == process.Read:
			a.reads = append(a.reads, q)
		default:
			a.reqs, a.size = append(a.reqs, q), a.size+size
		}
	}
	if len(a.reqs)+len(a.reads) > 0 {
		bundles = append(bundles, p.ask(a))
	}
	return bundles
}

// admissible reports whether the group could execute a request, and refuses it otherwise. A change of the group must be
// submitted alone.
func (p *Pool) admissible(q *process.Request, alone bool, g Group, out *process.Output) bool {
	var why process.Reason
	switch {
	case !g.Has(p.Self):
		why = process.NotLeader
	case q.Kind == process.Read:
	case len(q.Cmd) > p.Limits.Command():
		out.RefuseOne(*q, process.Invalid, 0, fmt.Sprintf("the request has %d bytes, and the replicas accept at "+
			"most %d: split it into smaller requests", len(q.Cmd), p.Limits.Command()))
		return false
	case q.Kind == process.Members && alone:
		_, _, why = g.Change(q, 0)
	case !requests.Command(*q):
		why = process.Unsupported
	}
	if why != 0 {
		out.Refuse([]process.Request{*q}, why, 0)
	}
	return why == 0
}

// asked reports whether a request waits here already: then one answer is for both.
func (p *Pool) asked(q *process.Request) bool {
	same := func(o process.Request) bool {
		return o.Kind == q.Kind && o.Client == q.Client && o.Seq == q.Seq && bytes.Equal(o.Cmd, q.Cmd)
	}
	return q.Client != 0 && slices.ContainsFunc(p.own, func(a asked) bool {
		return slices.ContainsFunc(a.reqs, same) || slices.ContainsFunc(a.reads, same)
	})
}

func (p *Pool) ask(a asked) *Bundle {
	p.number++
	a.number, a.waited, a.again = p.number, 0, 0
	p.own = append(p.own, a)
	return p.bundle(&a)
}

func (p *Pool) bundle(a *asked) *Bundle {
	return &Bundle{By: p.Self, Life: p.Life, Number: a.number, Reqs: a.reqs}
}

// Add takes in what another replica was asked, or this one. It returns false if the bundle is not
// new, is invalid, or exceeds its sender's share. An honest sender repeats a bundle until it is executed.
func (p *Pool) Add(b *Bundle, at *Summary, g Group) bool {
	if p.closed {
		return false
	}
	size := b.encodedSize()
	theirs, share := 0, size
	for _, w := range p.waiting {
		if w.By != b.By {
			continue
		}
		if theirs++; w.Mark() == b.Mark() {
			return false
		}
		share += w.encoded
	}
	if size > p.Limits.Batch() || share > p.Limits.Share() {
		return false
	}
	if at.Has(b.Mark()) || !Sensible([]*Bundle{b}, g) || theirs >= MaxBundles {
		return false
	}
	p.waiting = append(p.waiting, waiting{Bundle: b, encoded: size})
	return true
}

// Proposed notes which bundles have a slot, for now: those in these batches, and no others.
func (p *Pool) Proposed(batches ...[]*Bundle) {
	proposed := map[Mark]bool{}
	for _, batch := range batches {
		for _, b := range batch {
			proposed[b.Mark()] = true
		}
	}
	for i := range p.waiting {
		p.waiting[i].proposed = proposed[p.waiting[i].Mark()]
	}
}

// Unproposed returns how many requests are in bundles that have no slot.
func (p *Pool) Unproposed() (n int) {
	for i := range p.waiting {
		if w := &p.waiting[i]; !w.proposed {
			n += len(w.Reqs)
		}
	}
	return n
}

// Next takes bundles that have no slot, and notes that they get one. Those of one replica
// are in the order of their numbers. The batch fits the Limits, and has maxBytes of commands at most unless it is one
// bundle.
func (p *Pool) Next(maxBytes int) (batch []*Bundle) {
	size, encoded := 0, 0
	for _, w := range p.inTurn() {
		size, encoded = size+w.size(), encoded+w.encoded
		if len(batch) > 0 && (size > maxBytes || encoded > p.Limits.Batch()) {
			p.turn = w.By
			break
		}
		w.proposed = true
		batch = append(batch, w.Bundle)
	}
	slices.SortFunc(batch, func(a, b *Bundle) int {
		return cmp.Or(cmp.Compare(a.By, b.By), cmp.Compare(a.Life, b.Life), cmp.Compare(a.Number, b.Number))
	})
	return batch
}

// inTurn returns the bundles that have no slot: the oldest of each origin, then the second oldest, and so on. So the
// backlog of one origin delays those of another by one batch at most.
func (p *Pool) inTurn() (order []*waiting) {
	var queues [][]*waiting
	for i := range p.waiting {
		w := &p.waiting[i]
		if w.proposed {
			continue
		}
		k, found := slices.BinarySearchFunc(queues, w.By-p.turn, func(q []*waiting, after process.ID) int {
			return cmp.Compare(q[0].By-p.turn, after) // IDs wrap around.
		})
		if !found {
			queues = slices.Insert(queues, k, nil)
		}
		queues[k] = append(queues[k], w)
	}
	for len(queues) > 0 {
		for k, q := range queues {
			order, queues[k] = append(order, q[0]), q[1:]
		}
		queues = slices.DeleteFunc(queues, func(q []*waiting) bool { return len(q) == 0 })
	}
	return order
}

// Waits reports whether any bundle waits to be executed.
func (p *Pool) Waits() bool { return len(p.waiting) > 0 }

// Oldest identifies the bundle that waits longest; it is zero if there is none.
func (p *Pool) Oldest() Mark {
	if len(p.waiting) == 0 {
		return Mark{}
	}
	return p.waiting[0].Mark()
}

// executed returns the reads that came with a bundle of this replica, which it forgets.
func (p *Pool) executed(b *Bundle) []process.Request {
	if b.By != p.Self || b.Life != p.Life {
		return nil
	}
	i := slices.IndexFunc(p.own, func(a asked) bool { return a.number == b.Number })
	if i < 0 {
		return nil
	}
	reads := p.own[i].reads
	p.usual = min(max(p.own[i].waited, 1)-1, maxUsual)
	p.own = slices.Delete(p.own, i, i+1)
	return reads
}

// forget drops the requests of this replica that may be in a state from another one: nobody here can
// tell whether they were executed or skipped.
func (p *Pool) forget(at *Summary) {
	p.own = slices.DeleteFunc(p.own, func(a asked) bool {
		return at.Has(Mark{By: p.Self, Life: p.Life, Number: a.number})
	})
}

// Settle drops the bundles that are executed, and returns those of this replica that were skipped,
// under new numbers: they are to be sent to all replicas again.
func (p *Pool) Settle(at *Summary) (again []*Bundle) {
	p.waiting = slices.DeleteFunc(p.waiting, func(w waiting) bool { return at.Has(w.Mark()) })
	var skipped []asked
	p.own = slices.DeleteFunc(p.own, func(a asked) bool {
		if !at.Has(Mark{By: p.Self, Life: p.Life, Number: a.number}) {
			return false
		}
		skipped = append(skipped, a)
		return true
	})
	for _, a := range skipped {
		again = append(again, p.ask(a))
	}
	return again
}

// Repeat returns bundles of this replica that may have been lost: they wait for twice as long as usual, and then for
// twice as long each time. Under load all of them wait, and more messages would make them wait longer.
func (p *Pool) Repeat(most int) (bundles []*Bundle) {
	for i := range min(len(p.own), most) {
		a := &p.own[i]
		if a.waited++; a.waited >= max(a.again, 2*p.usual+2) {
			a.again = a.waited + min(a.waited, maxPause)
			bundles = append(bundles, p.bundle(a))
		}
	}
	return bundles
}

// Close drops all bundles for good, and returns what clients of this replica wait for: none of it was
// executed.
func (p *Pool) Close() (reqs []process.Request) {
	for _, a := range p.own {
		reqs = append(append(reqs, a.reqs...), a.reads...)
	}
	p.own, p.waiting, p.closed = nil, nil, true
	return reqs
}

// Clone returns an independent copy.
func (p *Pool) Clone() Pool {
	c := *p
	c.waiting, c.own = slices.Clone(p.waiting), slices.Clone(p.own)
	return c
}

// AppendState appends all of the pool in one canonical form.
func (p *Pool) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, p.Life, p.number, p.usual, uint64(p.turn), uint64(len(p.waiting)))
	for _, w := range p.waiting {
		b = append(w.Append(b), wire.Flag(w.proposed, 1))
	}
	b = wire.AppendUints(b, uint64(len(p.own)))
	for _, a := range p.own {
		x := Bundle{Number: a.number, Reqs: slices.Concat(a.reqs, a.reads)}
		b = wire.AppendUints(x.Append(b), uint64(len(a.reads)), a.waited, a.again)
	}
	return b
}
