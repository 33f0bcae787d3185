package crdt

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A Kind is the type of a field in a Map. It is part of the field's name: a counter "x"
// and a set "x" are two fields, so replicas that disagree about the type of x never have
// to join a counter with a set.
type Kind byte

// The kinds of fields.
const (
	Counter  Kind = 'c'
	Flag     Kind = 'f'
	Nested   Kind = 'm' // a map
	Register Kind = 'r' // of several values, as in MVRegister
	Set      Kind = 's' // add wins, as in AWSet
)

var kinds = []Kind{Counter, Flag, Nested, Register, Set} // in order

// String returns the kind as a word.
func (k Kind) String() string {
	switch k {
	case Counter:
		return "counter"
	case Flag:
		return "flag"
	case Nested:
		return "map"
	case Register:
		return "register"
	case Set:
		return "set"
	}
	return "kind " + strconv.Itoa(int(k))
}

type mapKind struct{}

func (mapKind) tag() byte     { return tagMap }
func (mapKind) name() string  { return "Map" }
func (mapKind) shape() *shape { return mapShape }

var (
	countShape = &shape{values: isCount}
	mapShape   = &shape{fields: true}
)

func fieldShape(key string) *shape {
	if key == "" {
		return nil
	}
	switch Kind(key[0]) {
	case Counter:
		return countShape
	case Flag:
		return ewShape
	case Nested:
		return mapShape
	case Register:
		return mvShape
	case Set:
		return awShape
	}
	return nil
}

// A Map has fields by name: counters, flags, registers, sets, and maps again. Removing a
// field resets everything below it that this replica has seen. Concurrent changes below
// the field survive, and so does the field then. A field exists while anything is below
// it. Removed fields leave no tombstones. (Almeida et al. 2018: map embedding causal
// types.) The zero Map is empty.
//
// A path identifies a field: the names of the maps that lead to it, and its own name. A
// path has 1 to MaxDepth names; any other length is a programming error, and panics.
type Map struct{ state[mapKind] }

func newMap(c causal) *Map { return &Map{state[mapKind]{c}} }

// keyed returns the keys that lead to a field.
func keyed(k Kind, path []string) []string {
	if len(path) == 0 || len(path) > MaxDepth {
		panic("crdt: a path of " + strconv.Itoa(len(path)) + " names, of 1 to " + strconv.Itoa(MaxDepth))
	}
	keys := within(path)
	keys[len(keys)-1] = string(rune(k)) + path[len(path)-1]
	return keys
}

// within returns the keys that lead to a map.
func within(path []string) []string {
	keys := make([]string, len(path))
	for i, name := range path {
		keys[i] = string(rune(Nested)) + name
	}
	return keys
}

// Fields returns the names and kinds of the fields of the map at path, by
// kind, then name; without a path, of the map itself.
func (m *Map) Fields(path ...string) iter.Seq2[string, Kind] {
	s := at(m.root, within(path))
	return func(yield func(string, Kind) bool) {
		eachKey(s, func(key string) bool { return yield(key[1:], Kind(key[0])) })
	}
}

// Has reports whether there is a field at path, of any kind.
func (m *Map) Has(path ...string) bool {
	return slices.ContainsFunc(kinds, func(k Kind) bool { return at(m.root, keyed(k, path)) != nil })
}

// Seen returns the dots at path and below it that this replica has seen and that still
// exist. A client keeps them to remove exactly these later.
func (m *Map) Seen(path ...string) (seen Context) {
	for _, k := range kinds {
		c := m.seen(keyed(k, path))
		seen.Join(&c)
	}
	return seen
}

// Remove removes the field at path, of any kind, with everything below it that this
// replica has seen, and returns the delta.
func (m *Map) Remove(path ...string) *Map {
	d := new(Map)
	for _, k := range kinds {
		one := m.clear(keyed(k, path))
		d.join(&one)
	}
	return d
}

// RemoveKind is Remove for a field of one kind only.
func (m *Map) RemoveKind(k Kind, path ...string) *Map { return newMap(m.clear(keyed(k, path))) }

// RemoveSeen removes everything in seen, anywhere in the map, now or when it arrives, and
// returns the delta.
func (m *Map) RemoveSeen(seen Context) *Map { return newMap(m.drop(&seen)) }

// Join merges another state, or a delta, into this one.
func (m *Map) Join(o *Map) { m.join(&o.causal) }

// Clone returns a copy that shares nothing with m.
func (m *Map) Clone() *Map { return newMap(m.copy()) }

// A MapCounter is a counter in a map. It stores each increment separately, because a
// remove resets only those that it has seen; a sum could not distinguish them. Many
// increments between two removes make a large map: add them up first, or use a PNCounter
// outside the map.
type MapCounter struct {
	m    *Map
	path []string
}

// Counter returns the counter at path, whether or not it is there yet.
func (m *Map) Counter(path ...string) MapCounter { return MapCounter{m, keyed(Counter, path)} }

// Add adds n, which may be negative, and returns the delta. To add 0 does
// nothing.
func (c MapCounter) Add(actor uint64, n int64) *Map {
	if n == 0 {
		return new(Map)
	}
	return newMap(c.m.count(c.path, actor, string(binary.AppendVarint(nil, n))))
}

// Fold replaces the increments of actor by their sum if there are more than most, and returns the delta. So a counter
// that is changed often stays small. The price: a concurrent remove, which has seen only increments, does not reset the
// sum.
func (c MapCounter) Fold(actor uint64, most int) *Map {
	var own values
	var gone Context
	for _, e := range c.m.values(c.path) {
		if e.dot.Actor == actor {
			own = append(own, e)
			gone.Add(e.dot)
		}
	}
	n := own.sum()
	if len(own) <= max(1, most) || n == 0 || n == math.MinInt64 || n == math.MaxInt64 {
		return new(Map) // 0 would be no increment, and the others may be a sum that is out of range
	}
	return newMap(c.m.change(c.path, one(c.m.ctx.Next(actor), string(binary.AppendVarint(nil, n))), gone))
}

// Value returns the sum, limited to the range of int64.
func (c MapCounter) Value() int64 { return c.m.values(c.path).sum() }

func (f values) sum() int64 {
	var w wide
	for _, e := range f {
		if n, _ := binary.Varint([]byte(e.value)); n < 0 {
			w.sub(-uint64(n))
		} else {
			w.add(uint64(n))
		}
	}
	return w.int64()
}

// isCount reports whether v is what Add writes.
func isCount(v string) bool {
	n, size := binary.Varint([]byte(v))
	return n != 0 && size == len(v) && (size == 1 || v[size-1] != 0)
}

// A MapSet is an add-wins set in a map.
type MapSet struct {
	m    *Map
	path []string
}

// Set returns the set at path, whether or not it is there yet.
func (m *Map) Set(path ...string) MapSet { return MapSet{m, keyed(Set, path)} }

func (s MapSet) at(elem string) []string { return append(slices.Clip(s.path), elem) }

// Add adds elem on behalf of the actor, and returns the delta.
func (s MapSet) Add(actor uint64, elem string) *Map { return newMap(s.m.mark(s.at(elem), actor)) }

// Remove removes elem, as far as it has been seen here, and returns the delta.
func (s MapSet) Remove(elem string) *Map { return newMap(s.m.clear(s.at(elem))) }

// Has reports whether elem is in the set.
func (s MapSet) Has(elem string) bool { return at(s.m.root, s.at(elem)) != nil }

// All returns the elements in order.
func (s MapSet) All() iter.Seq[string] { return s.m.names(s.path) }

// A MapRegister is a register of several values in a map.
type MapRegister struct {
	m    *Map
	path []string
}

// Register returns the register at path, whether or not it is there yet.
func (m *Map) Register(path ...string) MapRegister { return MapRegister{m, keyed(Register, path)} }

// Set writes value, replaces all values that this replica has seen, and returns the delta.
func (g MapRegister) Set(actor uint64, value string) *Map {
	return newMap(g.m.write(g.path, actor, value))
}

// Values returns the values in order, each once.
func (g MapRegister) Values() []string { return g.m.values(g.path).words() }

// A MapFlag is an enable-wins flag in a map.
type MapFlag struct {
	m    *Map
	path []string
}

// Flag returns the flag at path, whether or not it is there yet.
func (m *Map) Flag(path ...string) MapFlag { return MapFlag{m, keyed(Flag, path)} }

// Enable switches the flag on and returns the delta.
func (f MapFlag) Enable(actor uint64) *Map { return newMap(f.m.mark(f.path, actor)) }

// Disable takes away the enables that are seen here, and returns the delta.
func (f MapFlag) Disable() *Map { return newMap(f.m.clear(f.path)) }

// On reports whether the flag is on.
func (f MapFlag) On() bool { return at(f.m.root, f.path) != nil }

// String returns the fields by kind and name, with their values.
func (m *Map) String() string { return describe(m.keys(nil)) }

func describe(fields []entry) string {
	words := make([]string, len(fields))
	for i, e := range fields {
		words[i] = strconv.Quote(e.key[1:]) + ":"
		switch below := e.store.(type) {
		case *dotSet:
			words[i] += "on"
		case *dotFun:
			if Kind(e.key[0]) == Counter {
				words[i] += strconv.FormatInt(values(below.list).sum(), 10)
			} else {
				words[i] += braces(slices.Values(values(below.list).words()))
			}
		default:
			if Kind(e.key[0]) == Set {
				words[i] += braces(names(entriesOf(below), always))
			} else {
				words[i] += describe(entriesOf(below))
			}
		}
	}
	return "{" + strings.Join(words, " ") + "}"
}
