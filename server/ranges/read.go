package ranges

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"althing/server/kv"
)

// A scatterGather is a set of queries to several ranges. It calls then when all are answered, or at the first error.
type scatterGather struct {
	n     *Node
	until time.Duration
	open  int
	then  func(error)
}

// gather returns a gathering that waits for one call of end.
func (n *Node) gather(until time.Duration, then func(error)) *scatterGather {
	return &scatterGather{n: n, until: until, open: 1, then: then}
}

// end ends one part of a gathering.
func (g *scatterGather) end(err error) {
	if g.open--; g.then != nil && (g.open == 0 || err != nil) {
		then := g.then
		g.then = nil
		then(err)
	}
}

// A partialAnswer is the answer for a part of a span.
type partialAnswer struct {
	first []byte
	*kv.Answer
}

func inOrder(pieces []partialAnswer) []partialAnswer {
	slices.SortFunc(pieces, func(a, b partialAnswer) int { return bytes.Compare(a.first, b.first) })
	return pieces
}

// all asks every range that has keys of q's span, and calls got with each answer.
func (g *scatterGather) all(q kv.Query, got func(partialAnswer)) {
	for _, r := range g.n.meta.Directory.Overlapping(q.Span) {
		part := q
		part.Span = q.Span.Clip(r.Span)
		g.first(part, func(p partialAnswer, rest kv.Span) {
			got(p)
			part.Span = rest
			g.all(part, got)
		})
	}
}

// first asks the range that has the first key of q's span. got gets the answer, and the keys that it leaves open.
func (g *scatterGather) first(q kv.Query, got func(p partialAnswer, rest kv.Span)) {
	d := g.n.meta.Directory
	r, part := d.Find(q.Span.First), q
	part.Span = q.Span.Clip(r.Span)
	g.open++
	g.n.query(r.Group, query{&part, g.until, func(a *kv.Answer, err error) {
		switch {
		case g.then == nil:
		case errors.Is(err, kv.ErrMoved) && g.n.now >= g.until:
			g.end(ErrTimeout)
		case errors.Is(err, kv.ErrMoved):
			g.n.onNewDirectory(d, func() {
				g.first(q, got)
				g.end(nil)
			})
		case err != nil:
			g.end(err)
		default:
			rest := q.Span
			if rest.First = a.Rest; a.Rest == nil {
				rest.First = part.Span.End
			}
			if a.Rest == nil && part.Span.Open {
				rest = kv.Span{}
			}
			got(partialAnswer{q.Span.First, a}, rest)
			g.end(nil)
		}
	}})
}

// some is like all, for a query with a limit. Each range is asked for what the earlier ones have left of it.
func (g *scatterGather) some(q kv.Query, got func(partialAnswer)) {
	if q.Limit == 0 || q.Limit == kv.NoLimit || q.Span.Empty() {
		g.all(q, got)
		return
	}
	g.first(q, func(p partialAnswer, rest kv.Span) {
		got(p)
		q.Span, q.Limit = rest, q.Limit-int64(len(p.KVs))
		g.some(q, got)
	})
}

// Read executes a validated read-only operation, and calls done once.
func (n *Node) Read(op kv.Op, done func(*kv.Result)) { n.read(op, n.now+n.Timeout, done) }

func (n *Node) read(op kv.Op, until time.Duration, done func(*kv.Result)) {
	n.requestTimestamps(0, until, func(at, _ int64, err error) {
		if err != nil {
			done(&kv.Result{Err: err})
			return
		}
		if r, ok := op.(*kv.Range); ok && r.Latest() && !r.CountOnly {
			n.get(r, at, until, done)
		} else {
			n.readAt(op, at, until, done)
		}
	})
}

// get reads one key as it is now. That is nearly every read, and needs no program unless the range refuses it.
func (n *Node) get(r *kv.Range, at int64, until time.Duration, done func(*kv.Result)) {
	q := &kv.Query{Span: kv.SpanOf(r.Key, nil), At: at, Limit: 1}
	n.query(n.meta.Directory.Find(r.Key).Group, query{q, until, func(a *kv.Answer, err error) {
		switch {
		case err == nil:
			done(&kv.Result{Revision: at, Reply: &kv.RangeReply{Revision: at, KVs: a.KVs, Count: a.Count}})
		case errors.Is(err, ErrTimeout):
			done(&kv.Result{Err: err})
		default:
			n.readAt(r, at, until, done)
		}
	}})
}

func (n *Node) readAt(op kv.Op, at int64, until time.Duration, done func(*kv.Result)) {
	p := planTxn(op)
	n.run(p, at, until, func(err error) {
		switch {
		case err == nil:
			done(p.result(at))
		case errors.Is(err, kv.ErrCompacted) && !p.asksBefore(n.meta.Compacted) && n.now < until:
			// A compaction has overtaken the read, or this member has not heard of it yet.
			n.after(retryInterval, func() { n.read(op, until, done) })
		default:
			done(&kv.Result{Err: err})
		}
	})
}

// asksBefore reports whether a chosen operation names a revision below some other.
func (p *txnPlan) asksBefore(revision int64) bool {
	return slices.ContainsFunc(p.choose(nil, &p.root), func(i int) bool {
		r := p.ops[i].(*kv.Range)
		return r.Revision > 0 && r.Revision < revision
	})
}

// run makes the comparisons of a program as of a revision, and then the reads that they choose.
func (n *Node) run(p *txnPlan, at int64, until time.Duration, then func(error)) {
	g := n.gather(until, func(err error) {
		if err == nil && p.asksBefore(n.meta.Compacted) {
			err = kv.ErrCompacted
		}
		if err != nil {
			then(err)
			return
		}
		n.readChosen(p, at, until, then)
	})
	for i, c := range p.compares {
		q := kv.Query{Kind: kv.QueryCompare, Span: kv.SpanOf(c.Key, c.End), At: at, Compare: c}
		g.all(q, func(x partialAnswer) {
			p.outcomes[i] = max(p.outcomes[i], x.Outcome)
		})
	}
	g.end(nil)
}

// readWindow bounds the reads of one transaction that are in progress. The leaders build all their answers
// simultaneously, and the gateway can check the size only when they arrive.
const readWindow = 32

func (n *Node) readChosen(p *txnPlan, at int64, until time.Duration, then func(error)) {
	waiting := p.choose(nil, &p.root)
	if slices.ContainsFunc(waiting, func(i int) bool { return p.ops[i].(*kv.Range).Revision > at }) {
		then(kv.ErrFutureRev)
		return
	}
	all, budget := n.gather(until, then), new(kv.ReadBudget)
	var next func()
	next = func() {
		if len(waiting) == 0 || all.then == nil {
			return
		}
		i := waiting[0]
		waiting = waiting[1:]
		all.open++
		all.readRange(p.ops[i].(*kv.Range), at, budget, func(reply *kv.RangeReply, err error) {
			if p.replies[i] = reply; err == nil {
				next()
			}
			all.end(err)
		})
	}
	for range readWindow {
		next()
	}
	all.end(nil)
}

// readRange does one read of a transaction. It stops when the transaction has failed.
func (g *scatterGather) readRange(r *kv.Range, at int64, budget *kv.ReadBudget, done func(*kv.RangeReply, error)) {
	q := kv.Query{Span: kv.SpanOf(r.Key, r.End), At: at, Limit: kv.NoLimit, KeysOnly: !needsValues(r)}
	if r.Revision > 0 {
		q.At = r.Revision
	}
	if r.CountOnly {
		q.Limit = 0
	} else if r.Streams() {
		q.Limit = r.Most()
	}
	var pieces []partialAnswer
	size := int64(0)
	one := g.n.gather(g.until, func(err error) {
		if err != nil {
			done(nil, err)
		} else {
			done(joinKeys(r, pieces), nil)
		}
	})
	one.some(q, func(x partialAnswer) {
		more := kv.PairsSize(x.KVs...)
		pieces, size = append(pieces, x), size+more
		if err := budget.Charge(more, size); err != nil || g.then == nil {
			one.open++
			one.end(cmp.Or(err, ErrTimeout))
		}
	})
	one.end(nil)
}

func joinKeys(r *kv.Range, pieces []partialAnswer) *kv.RangeReply {
	reply := new(kv.RangeReply)
	for _, x := range inOrder(pieces) {
		if reply.Count += x.Count; reply.KVs == nil {
			reply.KVs = slices.Clip(x.KVs)
		} else {
			reply.KVs = append(reply.KVs, x.KVs...)
		}
	}
	reply.More = r.Streams() && !r.CountOnly && reply.Count > int64(len(reply.KVs))
	return reply
}

// Page reads the first keys of a span as of a revision that has passed. rest has the keys that are still to be read.
func (n *Node) Page(s kv.Span, at int64, done func(kvs []kv.KeyValue, rest kv.Span, err error)) {
	var kvs []kv.KeyValue
	g := n.gather(n.now+n.Timeout, func(err error) { done(kvs, s, err) })
	g.first(kv.Query{Kind: kv.QueryPage, Span: s, At: at, Limit: kv.NoLimit}, func(p partialAnswer, rest kv.Span) {
		kvs, s = p.KVs, rest
	})
	g.end(nil)
}

// LeaseKeys reads the keys that are attached to a lease, ascending.
func (n *Node) LeaseKeys(t kv.LeaseSpans, done func(keys [][]byte, err error)) {
	until := n.now + n.Timeout
	n.requestTimestamps(0, until, func(at, _ int64, err error) {
		var keys [][]byte
		g := n.gather(until, func(err error) {
			slices.SortFunc(keys, bytes.Compare)
			done(slices.CompactFunc(keys, bytes.Equal), err) // spans may overlap
		})
		for i := 0; err == nil && i < len(t.Spans); i++ {
			g.all(kv.Query{Kind: kv.QueryLease, Span: t.Spans[i], At: at, Lease: t.ID}, func(p partialAnswer) {
				for _, x := range p.KVs {
					keys = append(keys, x.Key)
				}
			})
		}
		g.end(err)
	})
}
