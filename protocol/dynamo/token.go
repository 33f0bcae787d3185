package dynamo

import (
	"bytes"
	"errors"
	"slices"
	"strconv"

	"althing/clock"
	"althing/crdt"
	"althing/partition"
)

// A token is what a client knows of a key: the versions that it was shown, and all writes that
// were known where it was shown them. With the next write it replaces these and no others. With
// the next read it sees nothing older.
//
// As text it is PAST;VERSIONS;TIME;KEY: "1:7,2:5-6;1:7;0+3;c0de".
type token struct {
	past crdt.Context
	dots []clock.Dot
	at   clock.Hybrid
}

var errToken = errors.New("dynamo: this is no token of an answer about this key")

// mark tells tokens of different keys apart.
func mark(key string) string { return string(appendMark(nil, key)) }

func appendMark(b []byte, key string) []byte {
	return strconv.AppendUint(b, uint64(partition.HashString(key))&0xffff, 16)
}

func (t *token) append(b []byte, key string) []byte {
	const usual = 64 // bytes
	first := len(b)
	b = slices.Grow(b, usual)
	b, _ = t.past.AppendText(b) // never fails
	replace(b[first:], ' ', ',')
	for i, d := range t.dots {
		sep := byte(',')
		if i == 0 {
			sep = ';'
		}
		b, _ = d.AppendText(append(b, sep))
	}
	if len(t.dots) == 0 {
		b = append(b, ';')
	}
	b, _ = t.at.AppendText(append(b, ';'))
	return appendMark(append(b, ';'), key)
}

func replace(b []byte, old, with byte) {
	for i := range b {
		if b[i] == old {
			b[i] = with
		}
	}
}

func parseToken(text, key string) (t token, err error) {
	var room [96]byte
	if text == string(t.append(room[:0], key)) { // see Unseen
		return t, nil
	}
	b := append(room[:0], text...)
	past, rest, _ := bytes.Cut(b, []byte{';'})
	dots, rest, _ := bytes.Cut(rest, []byte{';'})
	at, rest, _ := bytes.Cut(rest, []byte{';'})
	replace(past, ',', ' ')
	if string(rest) != mark(key) || t.past.UnmarshalText(past) != nil || t.at.UnmarshalText(at) != nil {
		return token{}, errToken
	}
	for word := range bytes.SplitSeq(dots, []byte{','}) {
		var d clock.Dot
		if len(dots) == 0 {
			break
		}
		if d.UnmarshalText(word) != nil || !t.past.Has(d) {
			return token{}, errToken
		}
		t.dots = append(t.dots, d)
	}
	return t, nil
}

// shown returns the token of who is shown o. Of a change of a data type, o has only the version of its node: what the
// client was shown before is still there.
func (t *token) shown(o *Object) token {
	n := token{past: o.Past.Union(&t.past), dots: o.dots(), at: max(t.at, o.latest())}
	for _, d := range t.dots {
		if !o.Past.Has(d) {
			n.dots = append(n.dots, d)
		}
	}
	slices.SortFunc(n.dots, clock.Dot.Compare)
	return n
}

// behind reports whether o lacks a version that the client was shown.
func (t *token) behind(o *Object) bool {
	for _, d := range t.dots {
		if !o.Past.Has(d) {
			return true
		}
	}
	return false
}

// filter takes out of o what the client knows to be replaced.
func (t *token) filter(o *Object) Object {
	known := Object{Past: t.past}
	for _, v := range o.Versions {
		for _, d := range t.dots {
			if v.Dot == d {
				known.Versions = append(known.Versions, v)
			}
		}
	}
	return merge(o, &known)
}

// Current reports whether a client was shown the same versions of a key as an answer has.
func Current(text, key string, a *Answer) bool {
	was, err := parseToken(text, key)
	if err != nil {
		return false
	}
	now, err := parseToken(a.Token, key)
	return err == nil && slices.Equal(was.dots, now.dots)
}

// Absent returns the token of an answer whose versions have all expired, as it will be once they are reclaimed: it
// covers them, but was shown none. It returns any other text unchanged.
func Absent(text, key string) string {
	t, err := parseToken(text, key)
	if err != nil || len(t.dots) == 0 {
		return text
	}
	t.dots = nil
	return string(t.append(nil, key))
}
