package ranges

import (
	"cmp"
	"errors"
	"slices"

	"althing/server/kv"
)

// A transaction is one try of a write that needs several ranges. The gateway coordinates it.
type transaction struct {
	n *Node
	d *Directory
	w *write
	*txnPlan

	id     kv.TxnID
	parts  []participant // in the order of their keys; the first is the primary
	errors []error       // why each operation would fail

	replyBytes int64 // of the parts that have finished
	tooLarge   bool  // their replies were dropped
}

type participant struct {
	group    uint32
	prepare  kv.Prepare
	compares []int // the positions of those in prepare
	finished *kv.Finished
}

func (n *Node) transact(d *Directory, rs []Range, w *write) {
	n.serial++
	t := &transaction{n: n, d: d, w: w, id: kv.TxnID{Began: n.timestamps.known, Node: n.Self, Serial: n.serial}}
	if w.ends != nil {
		t.txnPlan = planTxn(&kv.DeleteRange{}) // one operation, which each range has in a form of its own
	} else {
		t.txnPlan = planTxn(w.op)
	}
	t.errors = make([]error, len(t.ops))
	for i := range rs {
		t.parts = append(t.parts, t.partOf(&rs[i], rs[0].Group))
	}
	t.prepare(0)
}

func (t *transaction) partOf(r *Range, primary uint32) participant {
	p := participant{group: r.Group, prepare: kv.Prepare{ID: t.id, Primary: primary, Leases: t.w.leases}}
	if e := t.w.ends; e != nil {
		p.prepare.Ops = []kv.NumberedOp{{Command: &kv.EndLease{Expiry: e.Expiry, Span: r.Span}}}
		return p
	}
	for i, c := range t.compares {
		if s := kv.SpanOf(c.Key, c.End).Clip(r.Span); !s.Empty() {
			part := *c
			part.Key, part.End = s.Fields()
			p.prepare.Compares, p.compares = append(p.prepare.Compares, part), append(p.compares, i)
		}
	}
	for i, op := range t.ops {
		if part := clip(op, r.Span); part != nil {
			p.prepare.Ops = append(p.prepare.Ops, kv.NumberedOp{Position: i, Command: part})
		}
	}
	return p
}

// prepare has the parts from i on lock their keys, one after the other.
func (t *transaction) prepare(i int) {
	if i == len(t.parts) {
		t.n.requestTimestamps(1, t.w.until, t.decide)
		return
	}
	p := &t.parts[i]
	t.n.ask(request{kind: askPrepare, group: p.group, command: kv.Encode(&p.prepare)}, t.w.until, func(r *kv.Result) {
		vote, ok := r.Reply.(*kv.Vote)
		if !ok {
			t.abort(t.parts[:i+1], r.Err)
			return
		}
		t.n.observe(r.Revision)
		for j, o := range vote.Compares {
			t.outcomes[p.compares[j]] = max(t.outcomes[p.compares[j]], o)
		}
		for j, err := range vote.Errors {
			at := p.prepare.Ops[j].Position
			t.errors[at] = cmp.Or(t.errors[at], err)
		}
		t.prepare(i + 1)
	})
}

// abort releases the locks of a transaction that no range has committed, or ever will.
func (t *transaction) abort(parts []participant, why error) {
	for _, p := range parts {
		t.n.step(p.group, &kv.Finish{ID: t.id}, t.n.now+t.n.Timeout, func(*kv.Result) {})
	}
	t.n.onWriteResult(t.d, t.w, &kv.Result{Err: why})
}

// decide has the primary record the decision. An operation that fails makes the whole fail. That too is committed, with
// nothing to do: only the commit proves that all ranges were locked simultaneously.
func (t *transaction) decide(revision, _ int64, err error) {
	if err != nil {
		t.abort(t.parts, err)
		return
	}
	decision := kv.Decision{Revision: revision, Chosen: t.choose(nil, &t.root)}
	for _, i := range decision.Chosen {
		if r, ok := t.ops[i].(*kv.Range); ok && r.Revision >= revision {
			t.errors[i] = kv.ErrFutureRev
		}
		if err = t.errors[i]; err != nil {
			decision.Chosen = nil
			break
		}
	}
	t.n.step(t.parts[0].group, &kv.Finish{ID: t.id, Decision: decision}, t.w.until, func(r *kv.Result) {
		f, ok := r.Reply.(*kv.Finished)
		switch {
		case !ok: // nobody here knows the decision: the other ranges will ask the primary
			t.w.done(&kv.Result{Err: r.Err})
		case f.Revision == 0:
			t.abort(t.parts[1:], kv.ErrAborted)
		default:
			t.finished(0, r)
			t.finish(decision, err)
		}
	})
}

// finish tells the other ranges of the commit, and answers when all have done their parts.
func (t *transaction) finish(decision kv.Decision, failure error) {
	left := len(t.parts) - 1
	for i := 1; i < len(t.parts); i++ {
		t.n.step(t.parts[i].group, &kv.Finish{ID: t.id, Decision: decision}, t.w.until, func(r *kv.Result) {
			t.finished(i, r)
			if left--; left > 0 {
				return
			}
			if failure != nil {
				t.n.onWriteResult(t.d, t.w, &kv.Result{Revision: decision.Revision, Err: failure})
			} else {
				t.n.onWriteResult(t.d, t.w, t.gather(decision))
			}
		})
	}
}

// finished keeps the reply of a part, unless the replies of all parts together are too large.
func (t *transaction) finished(i int, r *kv.Result) {
	t.replyBytes += kv.ReplySize(r.Reply)
	t.tooLarge = t.tooLarge || t.replyBytes > kv.MaxReplyBytes || errors.Is(r.Err, kv.ErrReplyDropped)
	if f, ok := r.Reply.(*kv.Finished); ok && t.tooLarge {
		t.parts[i].finished = &kv.Finished{Decision: f.Decision}
	} else {
		t.parts[i].finished = f
	}
}

var errLost = errors.Join(ErrTimeout, errors.New("the transaction is committed, and its reply is lost"))

// gather puts the replies of all ranges together.
func (t *transaction) gather(decision kv.Decision) *kv.Result {
	if t.tooLarge {
		return &kv.Result{Revision: decision.Revision, Err: kv.ErrReplyDropped}
	}
	for _, p := range t.parts {
		if p.finished == nil || p.finished.Lost {
			return &kv.Result{Err: errLost}
		}
		replies := p.finished.Replies
		for _, op := range p.prepare.Ops {
			if _, chosen := slices.BinarySearch(decision.Chosen, op.Position); chosen {
				t.merge(op.Position, replies[0])
				replies = replies[1:]
			}
		}
	}
	return t.result(decision.Revision)
}
