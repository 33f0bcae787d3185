package kv

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"althing/partition"
)

// A QueryKind says what a Query asks for.
type QueryKind uint8

// The kinds of queries.
const (
	QueryKeys    QueryKind = iota // KVs, Count, Rest
	QueryPage                     // the same, without counting the keys beyond Limit
	QueryCompare                  // Outcome
	QueryLease                    // KVs: the keys that are attached to Lease now, whatever At is
	QueryEvents                   // Changes, Through
	QueryMiddle                   // Rest: the key that halves the bytes of the range; none if it has less than two
)

// A Query reads a span of one range as of a revision. The caller knows that the store has applied all changes up to
// there, except those of prepared transactions.
type Query struct {
	Kind QueryKind
	Span Span
	At   int64

	Limit    int64 // of QueryKeys and QueryPage: how many versions at most; 0: they are only counted
	KeysOnly bool
	Compare  *Compare // Span stands for its keys
	Lease    int64
	From     int64 // of QueryEvents: the first revision
	Prev     bool  // of QueryEvents: with the versions that they replaced
}

// An Answer is the reply to a Query.
type Answer struct {
	KVs     []KeyValue
	Count   int64
	Rest    []byte // the answer was cut for its size, and covers only the keys before this one
	Outcome Outcome
	Changes []Change
	Through int64 // Changes are all up to this revision
}

func (*Answer) reply() {}

// answerBytes is the size at which an answer is truncated, so that a large read does not monopolize the link between
// two members.
const answerBytes = 1 << 20

// serves returns ErrMoved if q has keys of another range, and ErrLocked if a prepared transaction may change what q
// reads.
func (m *meta) serves(q *Query) error {
	if m.desc == nil || !m.desc.Span.Covers(q.Span) {
		return ErrMoved
	}
	for _, t := range m.desc.Prepared {
		if t.Above < q.At && slices.ContainsFunc(t.locks.writes, q.Span.Overlaps) {
			return ErrLocked
		}
	}
	return nil
}

// ReadCached answers a query if that needs no disk; else ok is false.
func (s *Store) ReadCached(q *Query) (a *Answer, ok bool) {
	p := s.pub.Load()
	if p == nil || p.meta.serves(q) != nil {
		return nil, false
	}
	switch {
	case q.Kind == QueryEvents && q.From > p.meta.rev:
		return &Answer{Through: q.At}, true
	case q.Kind != QueryKeys || !q.Span.one() || q.KeysOnly || q.Limit == 0 || q.At < p.meta.compacted:
		return nil, false
	}
	kv := p.recent.find(q.Span.First, min(q.At, p.meta.rev))
	if kv == nil {
		return nil, false
	}
	if s.opts.Metrics.Read(1); kv.Version == 0 {
		return &Answer{}, true
	}
	return &Answer{KVs: []KeyValue{*kv}, Count: 1}, true
}

// Query answers a query.
func (s *Store) Query(q *Query) (a *Answer, err error) {
	for {
		p, err := s.pin()
		if err != nil {
			return nil, err
		}
		v, done := s.viewOf(p)
		if now := s.pub.Load(); now == nil || now.engine != p.engine { // another state was loaded meanwhile
			if err := done(); err != nil {
				return nil, err
			}
			continue
		}
		if err = p.meta.serves(q); err == nil {
			v.rev = q.At
			a, err = s.answer(v, q)
		}
		return a, s.inspect(errors.Join(err, done()))
	}
}

func (s *Store) answer(v *view, q *Query) (a *Answer, err error) {
	a = new(Answer)
	switch {
	case q.Kind == QueryLease:
		keys, err := attached(v.r, q.Lease)
		for _, k := range keys {
			if q.Span.Contains(k) {
				a.KVs = append(a.KVs, KeyValue{Key: k})
			}
		}
		return a, err
	case q.Kind == QueryMiddle:
		a.Rest, err = v.middle(q.Span)
	case q.At < v.compacted || q.Kind == QueryEvents && q.From < v.compacted:
		err = ErrCompacted
	case q.Kind == QueryCompare:
		a.Outcome, err = v.outcome(q.Compare, q.Span)
	case q.Kind == QueryEvents:
		err = s.changesIn(v, q, a)
	default:
		s.opts.Metrics.Read(1)
		err = v.page(q, a)
	}
	return a, err
}

// page reads keys up to the limit or the size of an answer.
func (v *view) page(q *Query, a *Answer) error {
	w, err := v.walk(q.Span, q.At)
	if err != nil {
		return err
	}
	for size := 0; w.next(); a.Count++ {
		if a.Count >= q.Limit && q.Kind == QueryKeys {
			continue
		}
		kv, err := w.kv(!q.KeysOnly)
		if err != nil || size >= answerBytes || a.Count >= q.Limit {
			a.Rest = kv.Key
			return w.close(err)
		}
		size += len(kv.Key) + len(kv.Value) + versionOverhead
		a.KVs = append(a.KVs, kv)
	}
	return w.close(nil)
}

// changesIn reads the events of a span.
func (s *Store) changesIn(v *view, q *Query, a *Answer) (err error) {
	all, whole := s.ring.within(q.From, q.At, answerBytes)
	if !whole {
		if all, err = v.events(q.From, q.At, answerBytes, &q.Span); err != nil {
			return err
		}
	}
	size := 0
	a.Through = q.At
	for _, c := range all {
		if size += c.size; size >= answerBytes {
			a.Through = c.Revision
		}
		var events []Event
		for _, e := range c.Events {
			if !q.Span.Contains(e.KV.Key) {
				continue
			}
			if q.Prev && e.KV.Version != 1 && c.Revision > v.compacted {
				if e.Prev, err = v.version(e.KV.Key, c.Revision-1); err != nil {
					return err
				}
			}
			events = append(events, e)
		}
		if len(events) > 0 {
			a.Changes = append(a.Changes, Change{Revision: c.Revision, Events: events})
		}
	}
	return nil
}

// middle returns the key that halves the bytes of all versions in a span; nil if it has less than two keys.
func (v *view) middle(s Span) (key []byte, err error) {
	lower, upper := dataBounds(s)
	at, ok := partition.Halve(func(yield func(string, uint64) bool) {
		var last []byte
		size := uint64(0)
		err = errors.Join(err, each(v.r, lower, upper, func(k, value []byte) error {
			if prefix, _, _ := cutSuffix(k); !bytes.Equal(prefix, last) {
				if len(last) > 0 {
					yield(string(last), size) // Halve reads all
				}
				last, size = append(last[:0], prefix...), 0
			}
			size += storedSize(k, value)
			return nil
		}))
		if len(last) > 0 {
			yield(string(last), size)
		}
	})
	if ok && err == nil {
		key, _, _ = cutKey(nil, []byte(at[1:]))
	}
	return key, err
}

// NoLimit is the Limit of a Query that wants all keys.
const NoLimit = math.MaxInt64
