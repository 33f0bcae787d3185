package kv

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// A view is the store as of one revision. Within a transaction it reads through the batch, so it sees that
// transaction's writes.
type view struct {
	r         pebble.Reader
	rev       int64
	compacted int64
}

// at returns the revision that a request means by rev.
func (v *view) at(rev int64) (int64, error) {
	switch {
	case rev <= 0:
		return v.rev, nil
	case rev > v.rev:
		return 0, ErrFutureRev
	case rev < v.compacted:
		return 0, ErrCompacted
	}
	return rev, nil
}

// A keyIterator iterates in ascending order over the keys of a span that exist at a revision.
type keyIterator struct {
	it         *pebble.Iterator
	rev        int64
	began      bool
	one        []byte // where the version in effect lies, if the span is one key
	key        []byte // scratch
	arena      []byte // for copies of keys and values: few large pieces, not many small
	arenaBytes int    // size of the last piece
}

// maxArenaBytes bounds a piece of room: one small version that a caller keeps
// holds on to the whole.
const maxArenaBytes = 32 << 10

// grow makes sure that there is room for n bytes.
func (w *keyIterator) grow(n int) {
	if n > cap(w.arena)-len(w.arena) {
		w.arenaBytes = max(n, min(2*w.arenaBytes, maxArenaBytes))
		w.arena = make([]byte, 0, w.arenaBytes)
	}
}

// copy returns b in memory of its own.
func (w *keyIterator) copy(b []byte) []byte {
	w.grow(len(b))
	at := len(w.arena)
	w.arena = append(w.arena, b...)
	return w.arena[at:len(w.arena):len(w.arena)]
}

func (v *view) walk(s Span, rev int64) (*keyIterator, error) {
	lower, upper := dataBounds(s)
	it, err := v.r.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper, UseL6Filters: true})
	if err != nil {
		return nil, err
	}
	w := &keyIterator{it: it, rev: rev}
	if s.one() {
		w.one = appendSuffix(slices.Clip(lower), rev)
	}
	return w, nil
}

// next moves on; kv and value then read where it is.
func (w *keyIterator) next() bool {
	ok := false
	switch {
	case w.began:
		ok = w.nextKey()
	case w.one != nil:
		ok = w.it.SeekPrefixGE(w.one) // filters spare it the files that lack the key
	default:
		ok = w.it.First()
	}
	w.began = true
	for ok {
		_, rev, tombstone := cutSuffix(w.it.Key())
		switch {
		case rev > w.rev:
			ok = w.older()
		case tombstone:
			ok = w.nextKey()
		default:
			return true
		}
	}
	return false
}

// nextKey skips the older versions of the key, which takes a seek in each level of the engine.
func (w *keyIterator) nextKey() bool { return w.one == nil && w.it.NextPrefix() }

// older goes on from a version that is too new to the newest of its key that is
// not, or to the next key.
func (w *keyIterator) older() bool {
	// Most often it is the very next: a seek costs ten times as much.
	if !w.it.Next() {
		return false
	}
	prefix, rev, _ := cutSuffix(w.it.Key())
	if rev <= w.rev {
		return true
	}
	return w.it.SeekGE(appendSuffix(slices.Clone(prefix), w.rev))
}

// kv reads the version it is at. With values, they are copied too.
func (w *keyIterator) kv(values bool) (KeyValue, error) {
	kv, err := w.peek()
	if err != nil {
		return kv, err
	}
	value := kv.Value
	kv.Value = nil
	if values && len(value) > 0 {
		w.grow(len(w.key) + len(value))
		kv.Value = w.copy(value)
	}
	kv.Key = w.copy(w.key)
	return kv, nil
}

// peek returns the version it is at, valid until next.
func (w *keyIterator) peek() (KeyValue, error) {
	prefix, rev, _ := cutSuffix(w.it.Key())
	kv := KeyValue{Mod: rev}
	var ok bool
	if w.key, _, ok = cutKey(w.key[:0], prefix[1:]); !ok {
		return kv, errMalformed
	}
	b, err := w.it.ValueAndErr()
	if err != nil {
		return kv, err
	}
	kv.Key = w.key
	return kv, cutData(b, &kv)
}

// withoutValue returns the version it is at without its value, and the size of that.
func (w *keyIterator) withoutValue() (kv KeyValue, size int, err error) {
	kv, err = w.peek()
	size, kv.Value = len(kv.Value), nil
	kv.Key = w.copy(kv.Key)
	return kv, size, err
}

func (w *keyIterator) close(err error) error {
	return errors.Join(err, w.it.Error(), w.it.Close())
}

// version returns the version of key in effect at rev; nil if there is none.
func (v *view) version(key []byte, rev int64) (kv *KeyValue, err error) {
	w, err := v.walk(SpanOf(key, nil), rev)
	if err != nil {
		return nil, err
	}
	if w.next() {
		var found KeyValue
		found, err = w.kv(true)
		kv = &found
	}
	if err = w.close(err); err != nil {
		return nil, err
	}
	return kv, nil
}

// Range reads keys: all of one revision, whatever is applied meanwhile.
func (s *Store) Range(r *Range) (reply *RangeReply, err error) {
	s.opts.Metrics.Read(1)
	if r.Latest() {
		if kv, rev := s.readCached(r.Key); kv != nil {
			return r.replyOf(kv, rev), nil
		}
	}
	err = s.view(func(v *view) error {
		reply, err = v.readRange(r, NoLimit)
		return err
	})
	return reply, err
}

// GetCached returns the version of key in effect, with Version 0 if there is none, and the current revision. It never
// waits: kv is nil if the answer is not in memory. Nobody may change kv.
func (s *Store) GetCached(key []byte) (kv *KeyValue, rev int64) {
	if kv, rev = s.readCached(key); kv != nil {
		s.opts.Metrics.Read(1)
	}
	return kv, rev
}

func (s *Store) readCached(key []byte) (kv *KeyValue, rev int64) {
	p := s.pub.Load()
	if p == nil {
		return nil, 0
	}
	return p.recent.find(key, p.meta.rev), p.meta.rev
}

// Latest reports whether r asks only for the current version of one key.
func (r *Range) Latest() bool {
	return len(r.End) == 0 && r.Revision <= 0 && !r.KeysOnly && r.Streams() && r.Check() == nil
}

// replyOf returns the reply to such a Range, given the version in effect at the current revision.
func (r *Range) replyOf(kv *KeyValue, rev int64) *RangeReply {
	reply := &RangeReply{Revision: rev}
	if kv.Version == 0 {
		return reply // deleted
	}
	reply.Count = 1
	if !r.CountOnly {
		reply.KVs = []KeyValue{*kv}
	}
	return reply
}

// readRange executes a Range. It returns ErrReplyTooLarge if the versions that it must keep exceed budget. That depends
// only on the keys at the revision, so all replicas agree.
func (v *view) readRange(r *Range, budget int64) (*RangeReply, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	rev, err := v.at(r.Revision)
	if err != nil {
		return nil, err
	}
	w, err := v.walk(SpanOf(r.Key, r.End), rev)
	if err != nil {
		return nil, err
	}
	reply := &RangeReply{Revision: v.rev}
	if r.Streams() {
		err = w.fill(r, reply, budget)
	} else {
		err = w.choose(r, reply, budget)
	}
	if err = w.close(err); err != nil {
		return nil, err
	}
	return reply, nil
}

// fill takes keys up to the limit and counts the rest.
func (w *keyIterator) fill(r *Range, reply *RangeReply, budget int64) error {
	limit := r.Most()
	if r.CountOnly {
		limit = 0
	}
	for w.next() {
		if reply.Count < limit {
			kv, err := w.kv(!r.KeysOnly)
			if err != nil {
				return err
			}
			if budget -= PairsSize(kv); budget < 0 {
				return ErrReplyTooLarge
			}
			reply.KVs = append(reply.KVs, kv)
		}
		reply.Count++
	}
	reply.More = !r.CountOnly && reply.Count > limit
	return nil
}

// pruneBytes is how much a sorted read gathers beyond twice what it has to keep, before it discards the rest.
const pruneBytes = 4 << 20

// choose takes the keys that pass the filters, and keeps those that come first in the order asked for.
func (w *keyIterator) choose(r *Range, reply *RangeReply, budget int64) error {
	values := !r.KeysOnly || r.Target == SortValue
	held, pruneAt := int64(0), int64(pruneBytes)
	for w.next() {
		kv, err := w.peek()
		if err != nil {
			return err
		}
		if reply.Count++; !r.Keeps(&kv) {
			continue
		}
		if !values {
			kv.Value = nil
		}
		kv.Key, kv.Value = bytes.Clone(kv.Key), cloneValue(kv.Value) // Discarded versions share no memory with it.
		reply.KVs = append(reply.KVs, kv)
		if held += PairsSize(kv); held >= pruneAt {
			r.truncate(reply)
			if held = PairsSize(reply.KVs...); held > budget {
				return ErrReplyTooLarge
			}
			pruneAt = 2*held + pruneBytes
		}
	}
	if r.truncate(reply); PairsSize(reply.KVs...) > budget {
		return ErrReplyTooLarge
	}
	if r.KeysOnly {
		for i := range reply.KVs {
			reply.KVs[i].Value = nil
		}
	}
	return nil
}

// cloneValue copies a value. An empty one is nil, as in every reply.
func cloneValue(v []byte) []byte { return append([]byte(nil), v...) }

// truncate sorts a reply and applies the limit. Later keys may be appended afterwards: the sort is stable.
func (r *Range) truncate(reply *RangeReply) {
	r.Sort(reply.KVs)
	if n := r.Most(); int64(len(reply.KVs)) > n {
		reply.KVs, reply.More = slices.Clone(reply.KVs[:n]), true
	}
}

// holds reports whether c holds of the store.
func (v *view) holds(c *Compare) (bool, error) {
	o, err := v.outcome(c, SpanOf(c.Key, c.End))
	return err == nil && o.Decides(c), err
}

// outcome compares the keys of a span.
func (v *view) outcome(c *Compare, s Span) (o Outcome, err error) {
	w, err := v.walk(s, v.rev)
	if err != nil {
		return o, err
	}
	for o != OneFails && err == nil && w.next() {
		var kv KeyValue
		if kv, err = w.kv(c.Target == CompareValue); c.Holds(&kv) {
			o = AllHold
		} else {
			o = OneFails
		}
	}
	return o, w.close(err)
}

// A choice is which way a transaction goes, and those within that way, in the
// order of its operations. All of them are made before anything is done.
type choice struct {
	then bool
	in   []*choice
}

func choose(t *Txn, holds func(*Compare) (bool, error)) (*choice, error) {
	c := &choice{then: true}
	for i := range t.Compare {
		ok, err := holds(&t.Compare[i])
		if err != nil {
			return nil, err
		}
		if !ok {
			c.then = false
			break
		}
	}
	for _, o := range ops(t, c) {
		if in, ok := o.(*Txn); ok {
			deeper, err := choose(in, holds)
			if err != nil {
				return nil, err
			}
			c.in = append(c.in, deeper)
		}
	}
	return c, nil
}

// ops returns the operations of t that c takes.
func ops(t *Txn, c *choice) []Op {
	if c.then {
		return t.Then
	}
	return t.Else
}

// read does a transaction that only reads.
func (v *view) read(t *Txn, c *choice, budget *ReadBudget) (*TxnReply, error) {
	reply := &TxnReply{Revision: v.rev, Succeeded: c.then}
	deeper := c.in
	for _, o := range ops(t, c) {
		var r Reply
		var err error
		switch o := o.(type) {
		case *Range:
			var keys *RangeReply
			if keys, err = v.readRange(o, budget.next()); err == nil {
				size := PairsSize(keys.KVs...)
				r, err = keys, budget.Charge(size, size)
			}
		case *Txn:
			r, err = v.read(o, deeper[0], budget)
			deeper = deeper[1:]
		}
		if err != nil {
			return nil, err
		}
		reply.Replies = append(reply.Replies, r)
	}
	return reply, nil
}

// ranges counts the ranges that a transaction read.
func (r *TxnReply) ranges() (n int) {
	for _, o := range r.Replies {
		switch o := o.(type) {
		case *RangeReply:
			n++
		case *TxnReply:
			n += o.ranges()
		}
	}
	return n
}
