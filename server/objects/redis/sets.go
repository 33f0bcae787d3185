package redis

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"althing/protocol/dynamo"
)

// changes returns the same change for each word.
func changes(do dynamo.Action, words [][]byte) []dynamo.Change {
	all := make([]dynamo.Change, len(words))
	for i, w := range words {
		all[i] = dynamo.Change{Do: do, Value: w}
	}
	return all
}

func sadd(r *request) {
	e, err := r.c.s.change(r.args[1], changes(dynamo.Add, r.args[2:])...)
	r.reply(err, func() { r.number(int64(e.changed)) })
}

func srem(r *request) { r.remove(changes(dynamo.Remove, r.args[2:])) }

// remove removes something, and answers how many there were.
func (r *request) remove(list []dynamo.Change) {
	e, err := r.c.s.after(r.args[1], list...)
	r.reply(err, func() { r.number(int64(e.changed)) })
}

// has reports whether a set has an element. The elements are in order.
func (e *entry) has(element []byte) bool {
	_, ok := slices.BinarySearchFunc(e.elements, element, bytes.Compare)
	return ok
}

func smembers(r *request) {
	if e, ok := r.read("set"); ok {
		r.set(len(e.elements))
		for _, x := range e.elements {
			r.bulk(x)
		}
	}
}

func sismember(r *request) {
	if e, ok := r.read("set"); ok {
		r.flag(e.has(r.args[2]))
	}
}

func smismember(r *request) {
	if e, ok := r.read("set"); ok {
		r.array(len(r.args) - 2)
		for _, x := range r.args[2:] {
			r.flag(e.has(x))
		}
	}
}

func scard(r *request) {
	if e, ok := r.read("set"); ok {
		r.number(int64(len(e.elements)))
	}
}

// part returns the part of a list that begins at the cursor, and the cursor for the rest. The list is in the order of
// its hashes, so what stays is returned once, whatever comes and goes: the cursor is the first hash that is left.
func part[T any](list []T, hash func(T) uint64, x *scanOptions) (some []T, next uint64) {
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(hash(a), hash(b)) })
	for i, e := range list {
		h := hash(e)
		if h < x.cursor {
			continue
		}
		if len(some) >= x.count && hash(list[i-1]) != h {
			return some, h
		}
		some = append(some, e)
	}
	return some, 0
}

func sscan(r *request) {
	x, ok := r.scanOptions(r.args[2:])
	if !ok {
		return
	}
	e, ok := r.read("set")
	if !ok {
		return
	}
	some, next := part(e.elements, hash, &x)
	some = slices.DeleteFunc(some, func(b []byte) bool { return !x.pattern.matches(b) })
	r.array(2)
	r.text(strconv.FormatUint(next, 10))
	r.list(some)
}
