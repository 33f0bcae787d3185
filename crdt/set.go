package crdt

import (
	"iter"
	"slices"
	"strconv"
	"strings"

	"althing/clock"
)

// A GSet only grows; the join is the union. (Shapiro et al. 2011, §3.3.1.)
// The zero GSet is empty.
type GSet struct{ elems []string }

// Add adds elements and returns the delta.
func (s *GSet) Add(elems ...string) *GSet {
	d := &GSet{slices.Compact(slices.Sorted(slices.Values(elems)))}
	s.Join(d)
	return d
}

// Has reports whether elem is in the set.
func (s *GSet) Has(elem string) bool {
	_, ok := slices.BinarySearch(s.elems, elem)
	return ok
}

// All returns the elements in order.
func (s *GSet) All() iter.Seq[string] { return slices.Values(s.elems) }

// Len returns the number of elements in the set.
func (s *GSet) Len() int { return len(s.elems) }

// Join merges another state, or a delta, into this one.
func (s *GSet) Join(o *GSet) {
	compare := func(x, y *string) int { return strings.Compare(*x, *y) }
	s.elems = zip(s.elems, o.elems, compare, func(x, y *string) (string, bool) {
		if x == nil {
			x = y
		}
		return *x, true
	})
}

// Clone returns a copy that shares nothing with s.
func (s *GSet) Clone() *GSet { return &GSet{slices.Clone(s.elems)} }

// Size returns how much the state stores.
func (s *GSet) Size() Size { return sizeOf(len(s.elems), s) }

// String returns the elements, quoted, in braces.
func (s *GSet) String() string { return braces(s.All()) }

// AppendBinary appends the canonical bytes of s. It never fails.
func (s *GSet) AppendBinary(b []byte) ([]byte, error) {
	b = appendUint(append(b, tagGSet), uint64(len(s.elems)))
	for _, e := range s.elems {
		b = appendText(b, e)
	}
	return b, nil
}

// MarshalBinary returns the bytes of AppendBinary.
func (s *GSet) MarshalBinary() ([]byte, error) { return s.AppendBinary(nil) }

// UnmarshalBinary replaces s by what AppendBinary wrote. It returns ErrBytes
// for any other bytes, and then changes nothing.
func (s *GSet) UnmarshalBinary(b []byte) error {
	r := read(b, tagGSet)
	elems := make([]string, r.count(1))
	for i := range elems {
		elems[i] = r.text()
		r.require(i == 0 || elems[i-1] < elems[i])
	}
	if err := r.done("GSet"); err != nil {
		return err
	}
	s.elems = elems
	return nil
}

// braces returns words, quoted, in braces.
func braces(words iter.Seq[string]) string {
	var b []byte
	for w := range words {
		b = strconv.AppendQuote(append(b, ' '), w)
	}
	if b == nil {
		return "{}"
	}
	return "{" + string(b[1:]) + "}"
}

type awSet struct{}

func (awSet) tag() byte     { return tagAWSet }
func (awSet) name() string  { return "AWSet" }
func (awSet) shape() *shape { return awShape }

var awShape = &shape{elements: &shape{}}

// An AWSet is a set in which an add wins over a concurrent remove: a remove affects only
// the adds that it has seen. A removed element leaves only its dots in the context.
// (Bieniusa et al.: An optimized conflict-free replicated set, 2012; Almeida et al. 2018:
// add-wins set.) The zero AWSet is empty.
//
// An actor is one replica that keeps its state: see the package comment.
type AWSet struct{ state[awSet] }

func newAWSet(c causal) *AWSet { return &AWSet{state[awSet]{c}} }

// Add adds elem on behalf of the actor, and returns the delta.
func (s *AWSet) Add(actor uint64, elem string) *AWSet {
	return newAWSet(s.mark([]string{elem}, actor))
}

// Remove removes all adds of elem that this replica has seen, and returns the delta.
func (s *AWSet) Remove(elem string) *AWSet { return newAWSet(s.clear([]string{elem})) }

// Seen returns the adds of elem that this replica has seen. A client keeps it to remove
// exactly these adds later.
func (s *AWSet) Seen(elem string) Context { return s.seen([]string{elem}) }

// RemoveSeen removes all adds in seen, of any element, now or when they arrive, and
// returns the delta. Other adds stay; if seen is empty, all of them do.
func (s *AWSet) RemoveSeen(seen Context) *AWSet { return newAWSet(s.drop(&seen)) }

// Has reports whether elem is in the set.
func (s *AWSet) Has(elem string) bool { return at(s.root, []string{elem}) != nil }

// All returns the elements in order.
func (s *AWSet) All() iter.Seq[string] { return s.names(nil) }

// Len returns the number of elements in the set.
func (s *AWSet) Len() int { return s.len(nil) }

// Join merges another state, or a delta, into this one.
func (s *AWSet) Join(o *AWSet) { s.join(&o.causal) }

// Clone returns a copy that shares nothing with s.
func (s *AWSet) Clone() *AWSet { return newAWSet(s.copy()) }

// String returns the elements, quoted, in braces.
func (s *AWSet) String() string { return braces(s.All()) }

// names returns the keys of those entries that are in.
func names(entries []entry, in func(store) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, e := range entries {
			if in(e.store) && !yield(e.key) {
				return
			}
		}
	}
}

func always(store) bool { return true }

type rwSet struct{}

func (rwSet) tag() byte     { return tagRWSet }
func (rwSet) name() string  { return "RWSet" }
func (rwSet) shape() *shape { return rwShape }

const (
	added   = "+"
	removed = "-"
)

var rwShape = &shape{elements: &shape{values: isMark}}

func isMark(v string) bool { return v == added || v == removed }

// An RWSet is a set in which a remove wins over a concurrent add. Each element has a mark
// for every latest add or remove, and is in the set if all of them are adds. (Almeida et
// al. 2018: remove-wins set.) The zero RWSet is empty.
//
// A removed element keeps one mark, however often it was added and removed. No remove-wins
// set can avoid that: without marks, a replica that removed "a" and one that removed "b"
// would have equal states, yet the first must refuse a concurrent add of "a", and the
// second must accept it. RWSet.Prune removes marks when no such add can arrive any more.
type RWSet struct{ state[rwSet] }

func newRWSet(c causal) *RWSet { return &RWSet{state[rwSet]{c}} }

// Add adds elem on behalf of the actor, and returns the delta.
func (s *RWSet) Add(actor uint64, elem string) *RWSet {
	return newRWSet(s.write([]string{elem}, actor, added))
}

// Remove removes elem on behalf of the actor, whether or not it is in the set, and returns
// the delta.
func (s *RWSet) Remove(actor uint64, elem string) *RWSet {
	return newRWSet(s.write([]string{elem}, actor, removed))
}

// Has reports whether elem is in the set.
func (s *RWSet) Has(elem string) bool { return isIn(at(s.root, []string{elem})) }

// isIn reports whether there are marks, and all of them adds.
func isIn(s store) bool {
	marks, _ := s.(*dotFun)
	isRemove := func(m dotted) bool { return m.value == removed }
	return marks != nil && !slices.ContainsFunc(marks.list, isRemove)
}

// All returns the elements in order.
func (s *RWSet) All() iter.Seq[string] { return names(s.keys(nil), isIn) }

// Len returns the number of elements in the set.
func (s *RWSet) Len() (n int) {
	for range s.All() {
		n++
	}
	return n
}

// Prune deletes the marks of removed elements that are causally stable, and returns the
// delta. Pass a context of every replica that may still add elements; old contexts are
// allowed. A mark that all these contexts contain cannot meet a concurrent add any more,
// if this replica has seen everything in them. Otherwise Prune deletes nothing. (Baquero,
// Almeida, Shoker: Pure operation-based replicated data types, 2017: causal stability.)
func (s *RWSet) Prune(replicas ...Context) *RWSet {
	for _, c := range replicas {
		if !s.ctx.Covers(&c) {
			return new(RWSet)
		}
	}
	var gone []clock.Dot
	for _, e := range s.keys(nil) {
		marks := e.store.dots(nil)
		unstable := slices.ContainsFunc(replicas, func(c Context) bool {
			return slices.ContainsFunc(marks, func(d clock.Dot) bool { return !c.Has(d) })
		})
		if unstable || isIn(e.store) {
			continue
		}
		gone = append(gone, marks...)
	}
	c := contextOf(gone)
	return newRWSet(s.drop(&c))
}

// Join merges another state, or a delta, into this one.
func (s *RWSet) Join(o *RWSet) { s.join(&o.causal) }

// Clone returns a copy that shares nothing with s.
func (s *RWSet) Clone() *RWSet { return newRWSet(s.copy()) }

// Size returns how much the state stores. Its tombstones are the elements that are out
// of the set and have marks.
func (s *RWSet) Size() Size {
	size := s.causal.Size()
	size.Tombstones = s.len(nil) - s.Len()
	size.Entries = s.Len()
	return size
}

// String returns the elements, quoted, in braces.
func (s *RWSet) String() string { return braces(s.All()) }
