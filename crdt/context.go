package crdt

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"althing/clock"
)

// A span is the dots first to last of an actor.
type span struct{ actor, first, last uint64 }

func (s span) has(d clock.Dot) bool {
	return s.actor == d.Actor && s.first <= d.Seq && d.Seq <= s.last
}

// A Context is a set of dots: all changes that a state has seen, whether or not the state
// still contains them. The paper's version vector and dot cloud are one list of spans
// here, each with consecutive dots of an actor: spans that begin at 1 are the vector, the
// others the cloud. A context without gaps has one span for each actor, however many
// changes there were. (Almeida, Shoker, Baquero 2018: causal context.) The zero Context is
// empty.
type Context struct {
	spans []span // by actor, then first; no two overlap or touch
}

// contextOf returns the context of these dots, which it sorts: so each is added
// at the end.
func contextOf(dots []clock.Dot) (c Context) {
	slices.SortFunc(dots, clock.Dot.Compare)
	for _, d := range dots {
		c.Add(d)
	}
	return c
}

// upTo returns how many spans begin at d or before.
func (c *Context) upTo(d clock.Dot) int {
	low, high := 0, len(c.spans)
	for low < high {
		mid := int(uint(low+high) >> 1)
		if s := &c.spans[mid]; s.actor > d.Actor || s.actor == d.Actor && s.first > d.Seq {
			high = mid
		} else {
			low = mid + 1
		}
	}
	return low
}

// Has reports whether d has been seen.
func (c *Context) Has(d clock.Dot) bool {
	i := c.upTo(d)
	return i > 0 && c.spans[i-1].has(d)
}

// Add adds d to the set. The number 0 is no change, and is ignored.
func (c *Context) Add(d clock.Dot) {
	i := c.upTo(d)
	if d.Seq == 0 || i > 0 && c.spans[i-1].has(d) {
		return
	}
	left := i > 0 && c.spans[i-1].actor == d.Actor && c.spans[i-1].last == d.Seq-1
	right := i < len(c.spans) && c.spans[i].actor == d.Actor && c.spans[i].first-1 == d.Seq
	switch {
	case left && right:
		c.spans[i-1].last = c.spans[i].last
		c.spans = slices.Delete(c.spans, i, i+1)
	case left:
		c.spans[i-1].last = d.Seq
	case right:
		c.spans[i].first = d.Seq
	default:
		c.spans = slices.Insert(c.spans, i, span{d.Actor, d.Seq, d.Seq})
	}
}

// Join adds all dots of o.
func (c *Context) Join(o *Context) {
	if !c.Covers(o) {
		*c = c.Union(o)
	}
}

// Union returns the dots of both, in a context that shares nothing with them.
func (c *Context) Union(o *Context) Context {
	var room [16]span
	a, b, all := c.spans, o.spans, room[:0]
	for len(a)+len(b) > 0 {
		var s span
		if len(b) == 0 || len(a) > 0 && compareSpans(a[0], b[0]) <= 0 {
			s, a = a[0], a[1:]
		} else {
			s, b = b[0], b[1:]
		}
		if n := len(all) - 1; n >= 0 && all[n].actor == s.actor && s.first-1 <= all[n].last {
			all[n].last = max(all[n].last, s.last)
		} else {
			all = append(all, s)
		}
	}
	return Context{append([]span(nil), all...)}
}

func compareSpans(a, b span) int {
	return cmp.Or(cmp.Compare(a.actor, b.actor), cmp.Compare(a.first, b.first))
}

// Covers reports whether c contains all dots of o.
func (c *Context) Covers(o *Context) bool {
	for _, s := range o.spans {
		i := c.upTo(clock.Dot{Actor: s.actor, Seq: s.first})
		if i == 0 || c.spans[i-1].actor != s.actor || c.spans[i-1].last < s.last {
			return false
		}
	}
	return true
}

// Without returns the dots of c that o does not contain.
func (c *Context) Without(o *Context) Context {
	var room [16]span
	left := room[:0]
	for _, s := range c.spans {
		for i := max(0, o.upTo(clock.Dot{Actor: s.actor, Seq: s.first})-1); i < len(o.spans); i++ {
			t := o.spans[i]
			if t.actor > s.actor || t.actor == s.actor && t.first > s.last {
				break
			}
			if t.actor < s.actor || t.last < s.first {
				continue
			}
			if t.first > s.first {
				left = append(left, span{s.actor, s.first, t.first - 1})
			}
			if s.first = t.last + 1; t.last >= s.last {
				break
			}
		}
		if s.first <= s.last && s.first > 0 {
			left = append(left, s)
		}
	}
	return Context{append([]span(nil), left...)}
}

// common returns how many dots both have seen, if o has seen few at most, and
// whether it has.
func (c *Context) common(o *Context, few uint64) (n int, ok bool) {
	left := few
	for _, s := range o.spans {
		if s.last-s.first >= left {
			return 0, false
		}
		left -= s.last - s.first + 1
		for seq := s.first; seq <= s.last; seq++ {
			if c.Has(clock.Dot{Actor: s.actor, Seq: seq}) {
				n++
			}
		}
	}
	return n, true
}

// Next returns the dot for the next change of actor: one above the highest number seen, so
// that the number of a lost change is not used again.
func (c *Context) Next(actor uint64) clock.Dot {
	i := c.upTo(clock.Dot{Actor: actor, Seq: 1<<64 - 1})
	if i > 0 && c.spans[i-1].actor == actor {
		return clock.Dot{Actor: actor, Seq: c.spans[i-1].last + 1}
	}
	return clock.Dot{Actor: actor, Seq: 1}
}

// Vector returns the version vector: for each actor, the last dot before the first gap.
// Dots after a gap are not in it; see Cloud.
func (c *Context) Vector() []clock.Dot {
	var v []clock.Dot
	for _, s := range c.spans {
		if s.first == 1 {
			v = append(v, clock.Dot{Actor: s.actor, Seq: s.last})
		}
	}
	return v
}

// Cloud returns the number of spans after a gap. It is 0 again as soon as all deltas have
// arrived.
func (c *Context) Cloud() (n int) {
	for _, s := range c.spans {
		if s.first != 1 {
			n++
		}
	}
	return n
}

// Len returns the number of spans.
func (c *Context) Len() int { return len(c.spans) }

// Clone returns a copy that shares nothing with c.
func (c *Context) Clone() Context { return Context{slices.Clone(c.spans)} }

// Equal reports whether both sets are equal.
func (c *Context) Equal(o *Context) bool { return slices.Equal(c.spans, o.spans) }

// String returns the spans as actor:last if nothing is missing before, and
// else as actor:first-last: "1:7 2:3 2:5-6".
func (c Context) String() string { return string(c.text(nil)) }

func (c Context) text(b []byte) []byte {
	for i, s := range c.spans {
		if i > 0 {
			b = append(b, ' ')
		}
		b = append(strconv.AppendUint(b, s.actor, 10), ':')
		if s.first > 1 {
			b = append(strconv.AppendUint(b, s.first, 10), '-')
		}
		b = strconv.AppendUint(b, s.last, 10)
	}
	return b
}

// AppendBinary appends the canonical bytes of c: how many spans, and of each
// its actor, its first number and how many more there are. It never fails.
func (c *Context) AppendBinary(b []byte) ([]byte, error) {
	return c.append(b), nil
}

// MarshalBinary returns the canonical bytes of c. It never fails.
func (c *Context) MarshalBinary() ([]byte, error) { return c.AppendBinary(nil) }

// UnmarshalBinary replaces c by what AppendBinary wrote. It returns ErrBytes
// for any other bytes, and leaves c as it was.
func (c *Context) UnmarshalBinary(b []byte) error {
	r := reader{s: string(b)}
	read := r.context()
	if err := r.done("context"); err != nil {
		return err
	}
	*c = read
	return nil
}

// MarshalText returns what String does, for a client to keep. It never fails.
func (c Context) MarshalText() ([]byte, error) { return c.AppendText(nil) }

// AppendText appends what String returns. It never fails.
func (c Context) AppendText(b []byte) ([]byte, error) { return c.text(b), nil }

// UnmarshalText replaces c by what String wrote. It returns ErrBytes for any
// other text, and leaves c as it was.
func (c *Context) UnmarshalText(text []byte) error {
	var read Context
	if len(text) > 0 {
		read.spans = make([]span, 0, bytes.Count(text, []byte{':'}))
	}
	valid := true
	for word := range bytes.FieldsSeq(text) {
		actor, dots, _ := bytes.Cut(word, []byte{':'})
		first, last, from := bytes.Cut(dots, []byte{'-'})
		if !from {
			first, last = []byte{'1'}, dots
		}
		s := span{decimal(actor), decimal(first), decimal(last)}
		valid = valid && read.continuesWith(s)
		read.spans = append(read.spans, s)
	}
	var room [96]byte
	if !valid || !bytes.Equal(read.text(room[:0]), text) {
		return fmt.Errorf("parse context: %w", ErrBytes)
	}
	*c = read
	return nil
}

// decimal reads digits. Other bytes and an overflow give a number whose text is another one.
func decimal(digits []byte) (n uint64) {
	for _, d := range digits {
		n = 10*n + uint64(d-'0')
	}
	return n
}
