package ranges

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"althing/server/kv"
)

// A write is an operation of this gateway that may change keys.
type write struct {
	op    kv.Op
	ends  *kv.LeaseSpans // in place of op: the lease whose keys are to be deleted
	until time.Duration
	done  func(*kv.Result)

	leases       []kv.LeaseProof
	leaseMissing bool // one of its leases does not exist
	tries        int
}

// Write executes a validated operation that may change keys, and calls done once.
func (n *Node) Write(op kv.Op, done func(*kv.Result)) {
	if n.byClock() && !n.clockKnown() {
		done(&kv.Result{Err: ErrClock})
		return
	}
	if w := (&write{op: op, until: n.now + n.Timeout, done: done}); n.attachLeaseProofs(w) {
		n.write(w)
	} else {
		n.registerLeaseSpans(w)
	}
}

func (n *Node) clockKnown() bool {
	_, _, ok := n.clock()
	return ok
}

// write makes one try, with the directory of now.
func (n *Node) write(w *write) {
	d := n.meta.Directory
	if n.now >= w.until {
		w.done(&kv.Result{Err: ErrTimeout})
		return
	}
	if n.refusesForSpace(d, w) {
		w.done(&kv.Result{Err: kv.ErrNoSpace})
		return
	}
	if key := firstKey(w.op); key != nil {
		if r := d.Find(key); kv.Within(w.op, r.Span) { // nearly always
			n.writeTo(d, r, w, key)
			return
		}
	}
	switch rs := w.ranges(d); len(rs) {
	case 0: // it names no key that could exist
		n.writeTo(d, d.Find(nil), w, nil)
	case 1:
		var key []byte
		if w.op != nil {
			key = kv.Spans(w.op)[0].First
		}
		n.writeTo(d, &rs[0], w, key)
	default:
		n.transact(d, rs, w)
	}
}

// firstKey returns the key of a put, or the first that a transaction compares; otherwise nil.
func firstKey(op kv.Op) []byte {
	switch op := op.(type) {
	case *kv.Put:
		return op.Key
	case *kv.Txn:
		if len(op.Compare) > 0 {
			return op.Compare[0].Key
		}
	}
	return nil
}

// ranges returns the ranges that a write may read or change, in order.
func (w *write) ranges(d *Directory) (rs []Range) {
	var spans []kv.Span
	if w.ends != nil {
		spans = w.ends.Spans
	} else {
		spans = kv.Spans(w.op)
	}
	for _, s := range spans {
		rs = append(rs, d.Overlapping(s)...)
	}
	slices.SortFunc(rs, func(a, b Range) int { return cmp.Compare(string(a.Span.First), string(b.Span.First)) })
	return slices.CompactFunc(rs, func(a, b Range) bool { return a.Group == b.Group })
}

// writeTo gives a write to the one range that it needs. key stands for it in the range's load.
func (n *Node) writeTo(d *Directory, r *Range, w *write, key []byte) {
	l := &n.route(r.Group).writes
	c := kv.Write{Client: n.Incarnation | 1<<63, Seq: l.next(), Done: l.done, Leases: w.leases, Command: w.op}
	if w.ends != nil {
		c.Command = &kv.EndLease{Expiry: w.ends.Expiry, Span: r.Span}
	}
	q := request{kind: askWrite, group: r.Group, command: kv.Encode(&c)}
	if c.Seq%sampleEvery == 0 {
		q.sample = key
	}
	n.ask(q, w.until, func(r *kv.Result) { n.onWriteResult(d, w, r) })
}

// onWriteResult handles the result of one try. Another follows only if this one has changed nothing, and never will.
func (n *Node) onWriteResult(d *Directory, w *write, r *kv.Result) {
	switch {
	case r.Err == nil && !d.Clock: // nearly always
		n.learn(r.Revision)
		w.done(r)
	case errors.Is(r.Err, kv.ErrMoved):
		n.onNewDirectory(d, func() { n.write(w) })
	case errors.Is(r.Err, kv.ErrAborted):
		n.backOff(w, func() { n.write(w) })
	case errors.Is(r.Err, kv.ErrLeaseNotFound) && !w.leaseMissing:
		n.registerLeaseSpans(w)
	default:
		n.commitWait(r.Revision, w.until, func(err error) {
			if err != nil {
				r = &kv.Result{Err: err}
			}
			w.done(r)
		})
	}
}

// backOff schedules the next step of a write: immediately the first time, and then with exponential backoff.
func (n *Node) backOff(w *write, do func()) {
	if w.tries++; w.tries == 1 {
		do()
	} else {
		n.after(time.Duration(1<<min(w.tries-1, 7)-1)*time.Millisecond, do)
	}
}
