package dynamo

import (
	"cmp"
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"althing/clock"
	"althing/crdt"
)

// A key of the content Any holds a text, a number, a set or a hash: whatever was written first, until it is
// assigned or reset. A change without a path is for the key, and one with a name is for a field of a hash.
// Each node refuses changes that do not fit what it knows. Where two nodes begin with different types, the key
// has both.
//
// The versions are states of a crdt.Map:
//
//	register "="           a text, after the time at which it was assigned: of concurrent ones the latest counts
//	register "+" ACTOR     the share of a node in a number
//	register "x", "d"      the deadline; see expiry.go
//	set "s"                the elements
//	map "m", map FIELD     a text and shares, likewise
//
// A number is the text and the shares together. An assignment or a reset takes off each share what it has seen of it.
// So it undoes these increments and no others, however many there were: see the type share.
//
// Each version has all that its node knew, and not only its own changes. So a node that knows of a reset never brings
// back what was reset, even if the version with the reset is deleted.

// The texts of refusals by which a host tells what was wrong.
const (
	WrongType = "the key holds a value of another type"
	NoNumber  = "the value is no whole number of 64 bits"
	Overflow  = "the number would leave the range of 64 bits"
)

var (
	errWrongType = errors.New(WrongType)
	errNoNumber  = errors.New(NoNumber)
	errOverflow  = errors.New(Overflow)
)

// A share is what one node has added to a number. Only that node adds to it.
type share struct {
	count uint64 // of increments
	sum   uint64 // of them; it goes round at 2^64, so that differences are right
	// The part of both that assignments and resets have seen.
	gone, goneSum uint64
}

func (s *share) append(b []byte) []byte {
	for _, n := range []uint64{s.count, s.sum, s.gone, s.goneSum} {
		b = binary.AppendVarint(b, int64(n))
	}
	return b
}

// parseShare returns the join of concurrent states of a share. Increments of one node have an order, so each state is
// behind another or ahead of it.
func parseShare(states []string) (s share) {
	for _, state := range states {
		var n [4]uint64
		b := []byte(state)
		for i := range n {
			x, w := binary.Varint(b)
			n[i], b = uint64(x), b[max(w, 0):]
		}
		if n[0] > s.count {
			s.count, s.sum = n[0], n[1]
		}
		if n[2] > s.gone {
			s.gone, s.goneSum = n[2], n[3]
		}
	}
	return s
}

// A scalar is a text or a number: that of a key, or a field of a hash.
type scalar struct {
	m    *crdt.Map
	path []string
}

func (s scalar) at(name string) []string { return append(slices.Clip(s.path), name) }

const (
	fieldText  = "="
	fieldShare = "+" // and the actor
	fieldSet   = "s"
	fieldHash  = "m"
)

// text returns what was assigned last.
func (s scalar) text() (text string, ok bool) {
	if all := s.m.Register(s.at(fieldText)...).Values(); len(all) > 0 {
		last := all[len(all)-1] // they are in order, and begin with the time
		return last[min(len(last), 8):], true
	}
	return "", false
}

// shares calls f with each share.
func (s scalar) shares(f func(name string, x share)) {
	var names []string
	for name, kind := range s.m.Fields(s.path...) {
		if kind == crdt.Register && strings.HasPrefix(name, fieldShare) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		f(name, parseShare(s.m.Register(s.at(name)...).Values()))
	}
}

// value returns the text or the number. ok is false if there is none.
func (s scalar) value() (text string, ok bool) {
	text, ok = s.text()
	sum, some := uint64(0), false
	s.shares(func(_ string, x share) {
		sum += x.sum - x.goneSum
		some = some || x.count > x.gone
	})
	if !some {
		return text, ok
	}
	n, whole := parseWhole(text)
	if ok && !whole {
		return text, true // it was assigned while others counted
	}
	return strconv.FormatInt(n+int64(sum), 10), true
}

// parseWhole reads a number in the one form in which Redis, too, takes a text for a number.
func parseWhole(text string) (n int64, ok bool) {
	if text == "" || len(text) > 20 || text[0] > '9' {
		return 0, false // before strconv makes an error
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == text
}

// restart takes off the shares what is known of them.
func (s scalar) restart(actor uint64) {
	s.shares(func(name string, x share) {
		if x.count > x.gone {
			x.gone, x.goneSum = x.count, x.sum
			s.m.Register(s.at(name)...).Set(actor, string(x.append(nil)))
		}
	})
}

// reset takes away what is known.
func (s scalar) reset(actor uint64) {
	s.restart(actor)
	s.m.RemoveKind(crdt.Register, s.at(fieldText)...)
}

// assign puts a text in the place of what is known.
func (s scalar) assign(actor uint64, at clock.Hybrid, text []byte) {
	s.restart(actor)
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(text)), uint64(at))
	s.m.Register(s.at(fieldText)...).Set(actor, string(append(b, text...)))
}

// increment adds to a number. news is 1 if there was none.
func (s scalar) increment(actor uint64, by []byte) (news int, err error) {
	n, whole := parseWhole(string(by))
	text, ok := s.value()
	was, number := parseWhole(cmp.Or(text, "0"))
	switch {
	case !whole || ok && (text == "" || !number):
		return 0, errNoNumber
	case n > 0 && was > math.MaxInt64-n || n < 0 && was < math.MinInt64-n:
		return 0, errOverflow
	}
	r := s.m.Register(s.at(fieldShare + string(binary.AppendUvarint(nil, actor)))...)
	x := parseShare(r.Values())
	x.count++
	x.sum += uint64(n)
	r.Set(actor, string(x.append(nil)))
	return differ(ok, true), nil
}

// An anything is the state of a key.
type anything struct{ *crdt.Map }

// join returns the state that some versions have together.
func join(versions []Version) anything { return anything{joined[crdt.Map](versions)} }

func (m anything) scalar(path []string) scalar {
	if len(path) > 0 {
		path = []string{fieldHash, path[0]}
	}
	return scalar{m.Map, path}
}

// fields returns the names of the fields of a hash. Some may have been reset.
func (m anything) fields() (names []string) {
	for name := range m.Fields(fieldHash) {
		names = append(names, name)
	}
	return names
}

// types are what a key may hold: a text or number, a set, or a hash.
var types = []crdt.Kind{crdt.Register, crdt.Set, crdt.Nested}

// holds reports whether the key has this type, maybe beside others.
func (m anything) holds(k crdt.Kind) bool {
	switch k {
	case crdt.Register:
		_, ok := m.scalar(nil).value()
		return ok
	case crdt.Set:
		for range m.Set(fieldSet).All() {
			return true
		}
		return false
	}
	for name := range m.Fields(fieldHash) {
		if _, ok := m.scalar([]string{name}).value(); ok {
			return true
		}
	}
	return false
}

// fits returns an error if the key holds something, and not what the change is for.
func (m anything) fits(x *Change) error {
	want := crdt.Register
	switch {
	case len(x.Path) > 0:
		want = crdt.Nested
	case x.Do == Add || x.Do == Remove:
		want = crdt.Set
	case x.Do == Assign || x.Do == Reset:
		return nil
	}
	if !m.holds(want) && m.exists() {
		return errWrongType
	}
	return nil
}

// change makes a change, and returns how many elements or fields came or went.
func (m anything) change(actor uint64, at clock.Hybrid, x *Change) (count int, err error) {
	if err := m.fits(x); err != nil {
		return 0, err
	}
	s, elements := m.scalar(x.Path), m.Set(fieldSet)
	switch x.Do {
	case Add:
		if !elements.Has(string(x.Value)) {
			count = 1
		}
		elements.Add(actor, string(x.Value))
	case Remove:
		if elements.Has(string(x.Value)) {
			count = 1
		}
		elements.Remove(string(x.Value))
	case Increment:
		return s.increment(actor, x.Value)
	case Assign:
		if len(x.Path) == 0 {
			m.clear(actor)
			s.assign(actor, at, x.Value)
			return 0, nil
		}
		_, had := s.value()
		s.assign(actor, at, x.Value)
		return differ(had, true), nil
	case Reset:
		if len(x.Path) > 0 {
			_, had := s.value()
			s.reset(actor)
			return differ(had, false), nil
		}
		had := m.exists()
		m.erase(actor)
		return differ(had, false), nil
	}
	return count, nil
}

// erase removes all known data of the key.
func (m anything) erase(actor uint64) {
	m.clear(actor)
	m.scalar(nil).reset(actor)
}

// clear takes away what is known of a set and of a hash.
func (m anything) clear(actor uint64) {
	set, hash := false, false
	for _, kind := range m.Fields() { // mostly there is neither
		set, hash = set || kind == crdt.Set, hash || kind == crdt.Nested
	}
	if set {
		m.RemoveKind(crdt.Set, fieldSet)
	}
	if !hash {
		return
	}
	for _, name := range m.fields() { // In this order, a large map appends each removal to its edits.
		m.scalar([]string{name}).reset(actor)
	}
}

// exists reports whether the key holds anything.
func (m anything) exists() bool { return slices.ContainsFunc(types, m.holds) }

// shown returns what a client is shown, in order. A string, a number and a set have no path.
func (m anything) shown(v View) (all []Field) {
	if text, ok := m.scalar(nil).value(); ok {
		all = append(all, Field{Kind: crdt.Register, Values: [][]byte{[]byte(text)}})
	}
	set := m.Set(fieldSet)
	var elements [][]byte
	for e := range v.among(set.All(), set.Has) {
		elements = append(elements, []byte(e))
	}
	if elements != nil {
		all = append(all, Field{Kind: crdt.Set, Values: elements})
	}
	names := func(yield func(string) bool) {
		for name := range m.Fields(fieldHash) {
			if !yield(name) {
				return
			}
		}
	}
	has := func(name string) bool {
		_, ok := m.scalar([]string{name}).value()
		return ok
	}
	for name := range v.among(names, has) {
		if text, ok := m.scalar([]string{name}).value(); ok {
			all = append(all, Field{Path: []string{name}, Kind: crdt.Register, Values: [][]byte{[]byte(text)}})
		}
	}
	return all
}

// among returns the names that the view shows, in order. all is in order, and has reports whether a name has a value.
func (v View) among(all iter.Seq[string], has func(string) bool) iter.Seq[string] {
	if !v.Partial {
		return all
	}
	var found []string
	for _, name := range v.Names {
		if has(name) {
			found = append(found, name)
		}
	}
	if found == nil {
		for name := range all {
			if has(name) {
				return slices.Values([]string{name})
			}
		}
	}
	slices.Sort(found)
	return slices.Values(slices.Compact(found))
}
