package kv

import (
	"errors"
)

// Scan starts to read keys one at a time, in order, for ranges that are too large for one reply. It returns
// ErrInvalidSort for sorting or filters. The caller must Finish it.
func (s *Store) Scan(r *Range) (*Scan, error) {
	s.opts.Metrics.Read(1)
	if err := r.Check(); err != nil {
		return nil, err
	}
	if !r.Streams() {
		return nil, ErrInvalidSort
	}
	v, done, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	rev, err := v.at(r.Revision)
	if err != nil {
		return nil, errors.Join(err, done())
	}
	w, err := v.walk(SpanOf(r.Key, r.End), rev)
	if err != nil {
		return nil, errors.Join(err, done())
	}
	return &Scan{s: s, r: *r, w: w, done: done, reply: RangeReply{Revision: v.rev}}, nil
}

// A Scan is a Range in progress. It sees one revision all along.
type Scan struct {
	s     *Store
	r     Range
	w     *keyIterator
	done  func() error
	reply RangeReply
	err   error
}

// Measure goes over all keys from the beginning and tells f of each that Next would
// return; kv is valid only during the call. Then the scan is at its beginning again.
func (c *Scan) Measure(f func(kv *KeyValue)) (*RangeReply, error) {
	c.rewind()
	for kv, ok := c.Look(); ok; kv, ok = c.Look() {
		f(&kv)
	}
	reply := c.count()
	c.rewind()
	return &reply, c.err
}

func (c *Scan) rewind() { c.w.began, c.reply.Count = false, 0 }

// count counts the keys that were not come to.
func (c *Scan) count() RangeReply {
	given := c.reply.Count
	for c.err == nil && c.w.next() {
		c.reply.Count++
	}
	c.reply.More = !c.r.CountOnly && c.reply.Count > given
	return c.reply
}

// Look is Next without a copy: what it returns is valid until the next call.
func (c *Scan) Look() (kv KeyValue, ok bool) {
	if c.err != nil || c.r.CountOnly || c.reply.Count >= c.r.Most() || !c.w.next() {
		return KeyValue{}, false
	}
	c.reply.Count++
	if kv, c.err = c.w.peek(); c.r.KeysOnly {
		kv.Value = nil
	}
	return kv, c.err == nil
}

// Err returns what ended the scan before its end.
func (c *Scan) Err() error { return c.err }

// Next returns the next version; ok is false after the last, or after an error
// that Finish returns.
func (c *Scan) Next() (kv KeyValue, ok bool) {
	if c.err != nil || c.r.CountOnly || c.reply.Count >= c.r.Most() || !c.w.next() {
		return KeyValue{}, false
	}
	c.reply.Count++
	kv, c.err = c.w.kv(!c.r.KeysOnly)
	return kv, c.err == nil
}

// Finish counts the keys that Next has not come to, and closes the scan. The
// reply has no versions.
func (c *Scan) Finish() (*RangeReply, error) {
	reply := c.count()
	return &reply, c.Close()
}

// Close ends the scan where it is, without counting.
func (c *Scan) Close() error { return c.s.inspect(errors.Join(c.w.close(c.err), c.done())) }
