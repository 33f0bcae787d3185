package redis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"althing/partition"
	"althing/protocol/dynamo"
)

const (
	// maxKeys is how many keys KEYS returns: more would hold up the client, and fill the memory of the server.
	maxKeys = 10000
	// maxCount bounds the keys or elements that one SCAN returns.
	maxCount = 10000
)

func keys(r *request) {
	p, found := newPattern(r.args[1]), map[string]bool{} // The store may return a key twice.
	for cursor, first := uint64(0), true; first || cursor != 0; first = false {
		all, next, err := r.page(cursor, 1000)
		if err != nil {
			r.fail(explain(err))
			return
		}
		for _, key := range all {
			if p.matches(key) {
				found[string(key)] = true
			}
		}
		if len(found) > maxKeys {
			r.fail(fmt.Sprintf("ERR there are more than %d such keys: use SCAN, or redis-cli --scan", maxKeys))
			return
		}
		cursor = next
	}
	r.array(len(found))
	for key := range found {
		r.text(key)
	}
}

// page returns keys that the user may read.
func (r *request) page(cursor uint64, limit int) (all [][]byte, next uint64, err error) {
	s := r.c.s
	begin := s.plan().begin
	names, next, err := s.store.Keys(s.ctx, begin, cursor, limit)
	return r.readable(names, begin), next, err
}

// readable returns the keys that the user may read, given their names in the store.
func (r *request) readable(names []string, begin string) (keys [][]byte) {
	guard := r.c.s.guard
	for _, name := range names {
		if key := strings.TrimPrefix(name, begin); !guard.Enabled() || guard.Allows(r.user, path+key, false) {
			keys = append(keys, []byte(key))
		}
	}
	return keys
}

// scanOptions are the options of SCAN, SSCAN and HSCAN.
type scanOptions struct {
	cursor  uint64
	pattern pattern
	count   int
	kind    *string // SCAN TYPE
	names   bool    // HSCAN NOVALUES
}

// cursor parses a cursor, and replies with an error if it is invalid.
func (r *request) cursor(arg []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(arg), 10, 64)
	if err != nil {
		r.fail("ERR invalid cursor")
	}
	return n, err == nil
}

// scanOptions parses the options, and replies with an error if they are invalid.
func (r *request) scanOptions(cursor uint64, args [][]byte) (x scanOptions, ok bool) {
	x = scanOptions{cursor: cursor, count: 10, pattern: newPattern([]byte("*"))}
	for len(args) > 0 {
		valid, used := len(args) > 1, 2
		switch option := strings.ToUpper(string(args[0])); {
		case option == "NOVALUES" && r.cmd.name == "hscan":
			x.names, valid, used = true, true, 1
		case !valid:
		case option == "MATCH":
			x.pattern = newPattern(args[1])
		case option == "COUNT":
			n, ok := r.integer(args[1])
			if !ok {
				return x, false
			}
			x.count, valid = int(min(n, maxCount)), n > 0
		case option == "TYPE" && r.cmd.name == "scan":
			x.kind = new(strings.ToLower(string(args[1])))
		default:
			valid = false
		}
		if !valid {
			r.fail(replySyntax)
			return x, false
		}
		args = args[used:]
	}
	return x, true
}

// replyPage replies with the next cursor and a list.
func (r *request) replyPage(next uint64, items [][]byte) {
	r.array(2)
	r.text(strconv.FormatUint(next, 10))
	r.array(len(items))
	for _, item := range items {
		r.bulk(item)
	}
}

func scan(r *request) {
	cursor, ok := r.cursor(r.args[1])
	if !ok {
		return
	}
	x, ok := r.scanOptions(cursor, r.args[2:])
	if !ok {
		return
	}
	found, next, err := r.page(x.cursor, x.count)
	if err != nil {
		r.fail(explain(err))
		return
	}
	found = slices.DeleteFunc(found, func(key []byte) bool { return !x.pattern.matches(key) })
	if x.kind == nil {
		r.replyPage(next, found)
		return
	}
	ops := forKeys(found, inspecting)
	r.doAll(ops, func() {
		var ofKind [][]byte
		for _, op := range ops {
			if op.entry.is(*x.kind) {
				ofKind = append(ofKind, op.key)
			}
		}
		r.replyPage(next, ofKind)
	})
}

// scanKey is SSCAN or HSCAN. page returns the next cursor and the items.
func (r *request) scanKey(kind string, page func(*entry, *scanOptions) (uint64, [][]byte)) {
	cursor, ok := r.cursor(r.args[2])
	if !ok {
		return
	}
	r.read(kind, everything, func(e *entry) {
		if !e.exists() { // Redis does not validate the options in this case.
			r.replyPage(0, nil)
		} else if x, ok := r.scanOptions(cursor, r.args[3:]); ok {
			r.replyPage(page(e, &x))
		}
	})
}

func sscan(r *request) {
	r.scanKey("set", func(e *entry, x *scanOptions) (uint64, [][]byte) {
		return part(e.elements, func(element []byte) []byte { return element }, x)
	})
}

func hscan(r *request) {
	r.scanKey("hash", func(e *entry, x *scanOptions) (_ uint64, items [][]byte) {
		name := func(f dynamo.Field) []byte { return []byte(f.Path[0]) }
		next, fields := part(e.fields, name, x)
		for _, f := range fields {
			if items = append(items, name(f)); !x.names {
				items = append(items, f.Values[0])
			}
		}
		return next, items
	})
}

// position orders elements and fields for a scan. It is never 0, which starts one. It has 52 bits, because clients in
// some languages keep a cursor as a signed or a floating-point number.
func position(name []byte) uint64 { return uint64(partition.Hash(name))>>12 | 1 }

// part returns the cursor for the rest of a list, and the matching items of the part that starts at x.cursor. A cursor
// is the first position that is left, so an item that stays is returned once, whatever is added or removed.
func part[T any](list []T, name func(T) []byte, x *scanOptions) (next uint64, some []T) {
	type item struct {
		position uint64
		index    int
	}
	var rest []item // The list stays in its order, because the reads of a transaction share it.
	for i := range list {
		if p := position(name(list[i])); p >= x.cursor {
			rest = append(rest, item{p, i})
		}
	}
	slices.SortFunc(rest, func(a, b item) int { return cmp.Compare(a.position, b.position) })
	for i, it := range rest {
		if i >= x.count && rest[i-1].position != it.position {
			return it.position, some
		}
		if x.pattern.matches(name(list[it.index])) {
			some = append(some, list[it.index])
		}
	}
	return 0, some
}
