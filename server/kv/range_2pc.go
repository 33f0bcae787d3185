package kv

import (
	"cmp"
	"encoding/binary"
	"slices"

	"althing/internal/wire"
)

// A footprint is the keys that a command may read, and those that it may write.
type footprint struct{ reads, writes []Span }

func (f *footprint) add(c Command) {
	switch c := c.(type) {
	case *Put:
		f.writes = append(f.writes, SpanOf(c.Key, nil))
	case *DeleteRange:
		f.writes = append(f.writes, SpanOf(c.Key, c.End))
	case *EndLease:
		f.writes = append(f.writes, c.Span)
	case *Range:
		f.reads = append(f.reads, SpanOf(c.Key, c.End))
	case *Txn:
		f.compare(c.Compare)
		for _, o := range slices.Concat(c.Then, c.Else) {
			f.add(o)
		}
	}
}

func (f *footprint) compare(all []Compare) {
	for i := range all {
		f.reads = append(f.reads, SpanOf(all[i].Key, all[i].End))
	}
}

func footprintOfPrepare(c *Prepare) (f footprint) {
	f.compare(c.Compares)
	for _, o := range c.Ops {
		f.add(o.Command)
	}
	return f
}

// Spans returns all keys that an operation or an EndLease may read or write.
func Spans(c Command) []Span {
	var f footprint
	f.add(c)
	return append(f.reads, f.writes...)
}

// Within reports whether s covers all Spans of a command. It allocates nothing.
func Within(c Command, s Span) bool {
	covers := func(key, end []byte) bool {
		if len(end) == 0 {
			return s.Contains(key)
		}
		return s.Covers(SpanOf(key, end))
	}
	switch c := c.(type) {
	case *Put:
		return s.Contains(c.Key)
	case *DeleteRange:
		return covers(c.Key, c.End)
	case *Range:
		return covers(c.Key, c.End)
	case *EndLease:
		return s.Covers(c.Span)
	case *Txn:
		for i := range c.Compare {
			if !covers(c.Compare[i].Key, c.Compare[i].End) {
				return false
			}
		}
		outside := func(o Op) bool { return !Within(o, s) }
		return !slices.ContainsFunc(c.Then, outside) && !slices.ContainsFunc(c.Else, outside)
	}
	return true
}

func anyOverlap(these, those []Span) bool {
	return slices.ContainsFunc(these, func(s Span) bool { return slices.ContainsFunc(those, s.Overlaps) })
}

// admits returns ErrMoved if a command has keys of another range, and ErrLocked if it must wait for a transaction.
func (p *RangeDescriptor) admits(c Command) error {
	if len(p.Prepared) == 0 && Within(c, p.Span) { // nearly always
		return nil
	}
	var f footprint
	f.add(c)
	return p.admitsAll(&f)
}

func (p *RangeDescriptor) admitsAll(f *footprint) error {
	for _, s := range slices.Concat(f.reads, f.writes) {
		if !p.Span.Covers(s) {
			return ErrMoved
		}
	}
	for _, t := range p.Prepared {
		held := &t.locks
		if anyOverlap(f.writes, held.writes) || anyOverlap(f.writes, held.reads) || anyOverlap(f.reads, held.writes) {
			return ErrLocked
		}
	}
	return nil
}

func (p *RangeDescriptor) prepared(id TxnID) int {
	return slices.IndexFunc(p.Prepared, func(t *Prepared) bool { return t.ID == id })
}

// decided returns the recorded decision of a transaction.
func (w *applyBatch) decided(id TxnID) (Decision, bool) {
	b, err := value(w.reader(), txnKey(recordDecision, id))
	must(err)
	d := wire.Decoder{B: b}
	d.Int()
	return cutDecision(&d), b != nil
}

// onPrepare locks the keys of a transaction and votes with what it would find. The locks keep that valid until the
// transaction finishes.
func (w *applyBatch) onPrepare(c *Prepare, above int64, r *stepSlot) (Reply, error) {
	if p := w.s.meta.desc; p.prepared(c.ID) < 0 {
		if _, ended := w.decided(c.ID); ended || c.ID.Began < p.Forgotten { // or its end may be forgotten
			return nil, ErrAborted
		}
		record := (&Prepared{Prepare: *c, Above: above}).record()
		t, err := cutPrepared(record) // The copy shares no memory with the entry.
		must(err)
		if err := p.admitsAll(&t.locks); err != nil {
			return nil, err
		}
		w.admitLeases(c.Leases)
		w.replace(txnKey(recordPrepared, c.ID), record)
		w.mutableDescriptor().Prepared = append(slices.Clip(p.Prepared), t)
	}
	// The transaction gets a higher revision than its results have, even if a clock is wrong.
	p := w.s.meta.desc
	r.Revision = max(w.s.meta.rev, p.Prepared[p.prepared(c.ID)].Above)
	vote := &Vote{Errors: make([]error, len(c.Ops))}
	for i := range c.Compares {
		o, err := w.view().outcome(&c.Compares[i], SpanOf(c.Compares[i].Key, c.Compares[i].End))
		must(err)
		vote.Compares = append(vote.Compares, o)
	}
	for i, o := range c.Ops {
		switch o := o.Command.(type) {
		case *Put:
			vote.Errors[i] = w.checkPut(o)
		case *Range:
			if vote.Errors[i] = o.Check(); o.Revision > 0 && o.Revision < w.s.meta.compacted {
				vote.Errors[i] = ErrCompacted
			}
		}
	}
	return vote, nil
}

// onFinish records the decision of a transaction and executes its operations. Later revisions may have been applied
// meanwhile, but the locks have kept them away from its keys.
func (w *applyBatch) onFinish(c *Finish, r *stepSlot) (Reply, error) {
	m := &w.s.meta
	i := m.desc.prepared(c.ID)
	if i < 0 {
		if d, ok := w.decided(c.ID); ok {
			was := w.s.stepResults.find(func(s *stepSlot) bool { return s.txn != nil && *s.txn == c.ID })
			if was != nil {
				return was.Reply, was.Err
			}
			return &Finished{Decision: d, Lost: d.Revision != 0}, nil
		}
		if c.Revision != 0 { // it was prepared, so its end is forgotten
			return nil, ErrExpired
		}
	}
	forgetAt := binary.AppendVarint(nil, cmp.Or(c.Revision, c.ID.Began))
	w.replace(txnKey(recordDecision, c.ID), c.Decision.append(forgetAt))
	reply := &Finished{Decision: c.Decision}
	if r.txn = &c.ID; i < 0 {
		return reply, nil
	}
	t := m.desc.Prepared[i]
	w.replace(txnKey(recordPrepared, c.ID), nil)
	p := w.mutableDescriptor()
	p.Prepared = slices.Delete(slices.Clone(p.Prepared), i, i+1)
	if c.Revision == 0 {
		return reply, nil
	}
	assert(c.Revision > t.Above && c.Revision > m.compacted, "a transaction gets its revision after it is prepared")
	highest := max(m.rev, c.Revision)
	m.rev = c.Revision - 1
	w.replies.begin()
	for _, o := range t.Ops {
		if _, chosen := slices.BinarySearch(c.Chosen, o.Position); chosen {
			reply.Replies = append(reply.Replies, withRevision(w.perform(o.Command), c.Revision))
		}
	}
	w.finishRevision()
	m.rev = highest
	w.stats.Txns++
	if w.replies.exceeded() { // The sender needs the decision in any case.
		return &Finished{Decision: c.Decision, Lost: true}, ErrReplyDropped
	}
	return reply, nil
}
