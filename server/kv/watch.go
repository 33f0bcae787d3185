package kv

import (
	"encoding/binary"
	"errors"
	"sort"
	"sync"
)

const (
	// ringBytes and ringLength bound the recent changes in memory. A watcher that is no further behind does not read
	// the disk.
	ringBytes  = 16 << 20
	ringLength = 1 << 14
)

// An Event is a change of one key. Watchers share it, so it must not be modified.
type Event struct {
	Delete bool
	KV     KeyValue  // of a Delete: Key and Mod alone
	Prev   *KeyValue // in the answer to a Query that asks for it
}

// A Change is all events of one revision, in the order they were made.
type Change struct {
	Revision int64
	Events   []Event
	size     int // bytes, about
}

// An EventLog is what watchers read: that of a Store, or those of some ranges together.
type EventLog interface {
	Revisions() (current, compacted int64)
	Changed() (rev int64, later <-chan struct{})
	Events(from, to int64, maxBytes int) (cs []Change, next int64, err error)
}

// Changed returns the current revision, and a channel that is closed when
// there is a later one, or another state was loaded.
func (s *Store) Changed() (rev int64, later <-chan struct{}) { return s.changed.get() }

// Events returns the changes in the revisions from through to, and the revision to ask for next. It stops after the
// revision that reaches maxBytes, and never splits one. It returns nothing if from is in the future, and ErrCompacted
// if it is below the compaction revision.
func (s *Store) Events(from, to int64, maxBytes int) (cs []Change, next int64, err error) {
	p := s.pub.Load()
	if p == nil {
		return nil, from, ErrClosed
	}
	if p.meta.desc != nil {
		return nil, from, ErrSharded
	}
	from = max(from, 2) // the first revision there is a change for
	to = min(to, p.meta.rev)
	if from < p.meta.compacted {
		return nil, from, ErrCompacted
	}
	if from > to {
		return nil, from, nil
	}
	if cs, _ = s.ring.within(from, to, maxBytes); len(cs) > 0 {
		return cs, cs[len(cs)-1].Revision + 1, nil
	}
	err = s.view(func(v *view) error {
		// Another state may have been loaded since p was read.
		to = min(to, v.rev)
		if from < v.compacted {
			return ErrCompacted
		}
		cs, err = v.events(from, to, maxBytes, nil)
		return err
	})
	if err != nil || len(cs) == 0 {
		return nil, from, err
	}
	return cs, cs[len(cs)-1].Revision + 1, nil
}

// RecentEvents is Events, but it also returns changes below the compaction revision if they are still in memory.
func (s *Store) RecentEvents(from, to int64, maxBytes int) (cs []Change, next int64, err error) {
	cs, next, err = s.Events(from, to, maxBytes)
	if _, compacted := s.Revisions(); err == nil && len(cs) == 0 && from <= min(to, compacted) {
		return nil, from + 1, nil // A restore or a Raise has compacted at a revision that nothing made.
	}
	if !errors.Is(err, ErrCompacted) {
		return cs, next, err
	}
	cs, whole := s.ring.within(from, to, maxBytes)
	switch {
	case !whole:
		return nil, from, err
	case len(cs) == 0: // A Raise has skipped these revisions.
		return nil, to + 1, nil
	}
	return cs, cs[len(cs)-1].Revision + 1, nil
}

var errStopIteration = errors.New("enough")

// events reads changes from the event log. The log has keys alone: values are
// with the versions that the events made. In a range, whose revisions have
// gaps, it reads the events of a span only.
func (v *view) events(from, to int64, maxBytes int, only *Span) (cs []Change, err error) {
	if from > to {
		return nil, nil
	}
	bytes, expect := 0, from
	err = each(v.r, eventKey(from), eventKey(to+1), func(k, b []byte) error {
		c := Change{Revision: int64(binary.BigEndian.Uint64(k[1:]))}
		if expect == v.compacted && c.Revision == expect+1 {
			expect++ // a restored store may be compacted at a revision that nothing made
		}
		if c.Revision != expect && only == nil {
			return errMalformed // no other revision is without a change
		}
		expect++
		ls, err := cutLogEvents(b, c.Revision)
		if err != nil {
			return err
		}
		for i := range ls {
			if only != nil && !only.Contains(ls[i].key) {
				c.size += len(ls[i].key) // it takes time all the same
			} else if err := v.event(&ls[i], &c); err != nil {
				return err
			}
		}
		cs = append(cs, c)
		if bytes += c.size; bytes >= maxBytes {
			return errStopIteration
		}
		return nil
	})
	if err != nil && !errors.Is(err, errStopIteration) {
		return nil, err
	}
	return cs, nil
}

func (v *view) event(l *logEvent, c *Change) error {
	e := Event{Delete: l.delete, KV: KeyValue{Key: append([]byte{}, l.key...), Mod: c.Revision}}
	if !l.delete {
		b, err := value(v.r, appendDataKey(nil, l.key, c.Revision, false))
		if err != nil {
			return err
		}
		if err := cutData(b, &e.KV); err != nil {
			return err
		}
	}
	c.Events = append(c.Events, e)
	c.size += len(e.KV.Key) + len(e.KV.Value) + versionOverhead
	return nil
}

// A changeRing keeps the most recent changes in memory.
type changeRing struct {
	shift uint // see rangeShift

	mu    sync.Mutex
	since int64    // it has all changes of later revisions
	cs    []Change // never changed in place: what was handed out stays good
	bytes int
}

func (r *changeRing) add(cs []Change) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range cs {
		if n := len(r.cs); c.Revision <= r.since || n > 0 && c.Revision < r.cs[n-1].Revision {
			r.since = max(r.since, c.Revision) // a transaction over several ranges, which others have overtaken
			continue
		}
		r.cs, r.bytes = append(r.cs, c), r.bytes+c.size
	}
	for len(r.cs) > ringLength>>r.shift || len(r.cs) > 1 && r.bytes > ringBytes>>r.shift ||
		len(r.cs) > 0 && r.cs[0].Revision <= r.since {
		r.since, r.bytes, r.cs = max(r.since, r.cs[0].Revision), r.bytes-r.cs[0].size, r.cs[1:]
	}
}

// reset empties the ring of a store that is at a revision.
func (r *changeRing) reset(rev int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.since, r.cs, r.bytes = rev, nil, 0
}

// within returns the changes from one revision to another, up to the one that makes them maxBytes or more. whole is
// false if the ring does not go back that far.
func (r *changeRing) within(from, to int64, maxBytes int) (_ []Change, whole bool) {
	r.mu.Lock()
	cs, since := r.cs, r.since
	r.mu.Unlock()
	if from <= since {
		return nil, false
	}
	i := sort.Search(len(cs), func(i int) bool { return cs[i].Revision >= from })
	bytes, j := 0, i
	for j < len(cs) && cs[j].Revision <= to && (j == i || bytes < maxBytes) {
		bytes += cs[j].size
		j++
	}
	return cs[i:j:j], true
}

// A revisionNotifier holds a revision and wakes goroutines when it changes.
type revisionNotifier struct {
	mu      sync.Mutex
	number  int64
	changed chan struct{} // nil if nobody has asked
}

func newRevisionNotifier(n int64) *revisionNotifier { return &revisionNotifier{number: n} }

func (b *revisionNotifier) set(n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.number = n
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

func (b *revisionNotifier) get() (int64, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return b.number, b.changed
}
