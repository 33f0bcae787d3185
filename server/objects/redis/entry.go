package redis

import (
	"bytes"
	"slices"
	"strings"

	"althing/crdt"
	"althing/protocol/dynamo"
)

// An entry is what a key holds: usually one of a string, a set and a hash. After a partial view, it may lack elements
// and fields.
type entry struct {
	isText, isSet, isHash bool
	text                  []byte
	elements              [][]byte       // sorted
	fields                []dynamo.Field // sorted by name
	deadline              dynamo.Instant
	changed               int // see dynamo.Answer
}

func newEntry(a *dynamo.Answer) *entry {
	e := &entry{deadline: a.Deadline, changed: a.Changed}
	for i := range a.Fields {
		f := &a.Fields[i]
		switch {
		case len(f.Path) > 0:
			e.isHash = true
			e.fields = append(e.fields, *f)
		case f.Kind == crdt.Set:
			e.isSet, e.elements = true, f.Values
		default:
			e.isText, e.text = true, f.Values[0]
		}
	}
	return e
}

func (e *entry) exists() bool { return e.isText || e.isSet || e.isHash }

// kind returns the type as TYPE does.
func (e *entry) kind() string {
	switch {
	case e.isText:
		return "string"
	case e.isSet:
		return "set"
	case e.isHash:
		return "hash"
	}
	return "none"
}

// is reports whether the entry has this type, maybe beside another.
func (e *entry) is(kind string) bool {
	return kind == "string" && e.isText || kind == "set" && e.isSet || kind == "hash" && e.isHash
}

// has reports whether a set has an element.
func (e *entry) has(element []byte) bool {
	_, ok := slices.BinarySearchFunc(e.elements, element, bytes.Compare)
	return ok
}

// field returns the value of a field of a hash.
func (e *entry) field(name []byte) (value []byte, ok bool) {
	i, ok := slices.BinarySearchFunc(e.fields, string(name), func(f dynamo.Field, name string) int {
		return strings.Compare(f.Path[0], name)
	})
	if !ok {
		return nil, false
	}
	return e.fields[i].Values[0], true
}

// size returns the bytes of the entry's data.
func (e *entry) size() int {
	n := len(e.text)
	for _, x := range e.elements {
		n += len(x)
	}
	for i := range e.fields {
		n += len(e.fields[i].Path[0]) + len(e.fields[i].Values[0])
	}
	return n
}

// withoutData returns the type and the deadline alone.
func (e *entry) withoutData() *entry {
	return &entry{isText: e.isText, isSet: e.isSet, isHash: e.isHash, deadline: e.deadline}
}
