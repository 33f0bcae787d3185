package kv

import (
	"bytes"
	"fmt"
	"slices"

	"althing/internal/wire"
)

// A Span is the keys from First up to, but without, End. If it is Open it has no end.
type Span struct {
	First, End []byte
	Open       bool
}

// AllKeys is the span of all keys.
var AllKeys = Span{Open: true}

// SpanOf reads the two fields that all requests name keys by.
func SpanOf(key, end []byte) Span {
	switch {
	case len(end) == 0:
		return Span{First: key, End: append(slices.Clip(key), 0)}
	case len(end) == 1 && end[0] == 0:
		return Span{First: key, Open: true}
	}
	return Span{First: key, End: end}
}

// Fields is the inverse of SpanOf, for a span that has keys.
func (s Span) Fields() (key, end []byte) {
	switch {
	case s.one():
		return s.First, nil
	case s.Open:
		return s.First, []byte{0}
	}
	return s.First, s.End
}

// one reports whether First is the only key in s.
func (s *Span) one() bool {
	n := len(s.First)
	return !s.Open && len(s.End) == n+1 && s.End[n] == 0 && bytes.HasPrefix(s.End, s.First)
}

// has reports whether k, at or after First, is in s.
func (s *Span) has(k []byte) bool { return s.Open || bytes.Compare(k, s.End) < 0 }

// Contains reports whether a key is in s.
func (s Span) Contains(k []byte) bool { return bytes.Compare(s.First, k) <= 0 && s.has(k) }

// Empty reports whether no key is in s.
func (s Span) Empty() bool { return !s.has(s.First) }

// Covers reports whether all keys of t are in s.
func (s Span) Covers(t Span) bool {
	return t.Empty() || s.Contains(t.First) && (s.Open || !t.Open && bytes.Compare(t.End, s.End) <= 0)
}

// Clip returns the keys that are in both s and t.
func (s Span) Clip(t Span) Span {
	if bytes.Compare(t.First, s.First) > 0 {
		s.First = t.First
	}
	if !t.Open && s.has(t.End) {
		s.End, s.Open = t.End, false
	}
	return s
}

// Overlaps reports whether a key is in both s and t.
func (s Span) Overlaps(t Span) bool { return !s.Clip(t).Empty() }

// String returns the span in readable form: ["a", "m").
func (s Span) String() string {
	if s.Open {
		return fmt.Sprintf("[%q, end)", s.First)
	}
	return fmt.Sprintf("[%q, %q)", s.First, s.End)
}

// AppendSpan appends what CutSpan reads.
func AppendSpan(b []byte, s Span) []byte {
	return wire.AppendBytes(wire.AppendBytes(append(b, wire.Flag(s.Open, 1)), s.First), s.End)
}

// CutSpan reads what AppendSpan wrote. The span shares the bytes.
func CutSpan(d *wire.Decoder) Span {
	return Span{Open: d.Flags(1) != 0, First: d.Bytes(), End: d.Bytes()}
}

// clone returns s in memory of its own.
func (s Span) clone() Span { return Span{bytes.Clone(s.First), bytes.Clone(s.End), s.Open} }
