package redis

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"althing/protocol/dynamo"
)

// A counter counts bytes of several goroutines.
type counter struct{ n atomic.Int64 }

func (c *counter) add(n int)          { c.n.Add(int64(n)) }
func (c *counter) over(most int) bool { return c.n.Load() > int64(most) }

// del deletes keys, and answers how many there were.
func del(r *request) {
	keys := slices.CompactFunc(slices.SortedFunc(slices.Values(r.keys()), bytes.Compare), bytes.Equal)
	errs, count := make([]error, len(keys)), counter{}
	each(len(keys), func(i int) {
		var e *entry
		if e, errs[i] = r.c.s.after(keys[i], dynamo.Change{Do: dynamo.Reset}); errs[i] == nil {
			count.add(e.changed)
		}
	})
	for _, err := range errs {
		if err != nil {
			r.fail(explain(err))
			return
		}
	}
	r.number(count.n.Load())
}

func exists(r *request) {
	all, ok := r.several()
	if !ok {
		return
	}
	n := 0
	for _, e := range all {
		if e.exists() {
			n++
		}
	}
	r.number(int64(n))
}

func typeOf(r *request) {
	e, err := r.c.s.get(r.args[1])
	r.reply(err, func() { r.status(e.kind()) })
}

// ttl tells that a key is there for good, as Redis does: -1, or -2 if there is none.
func ttl(r *request) {
	e, err := r.c.s.get(r.args[1])
	r.reply(err, func() {
		if e.exists() {
			r.number(-1)
		} else {
			r.number(-2)
		}
	})
}

const (
	// maxKeys is how many keys KEYS returns: more would hold up the client, and fill the memory of the server.
	maxKeys = 10000
	// maxCount bounds the keys or elements that one SCAN returns.
	maxCount = 10000
)

func keys(r *request) {
	p, found := newPattern(r.args[1]), map[string]bool{} // the store may return a key twice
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

func (r *request) list(words [][]byte) {
	r.array(len(words))
	for _, w := range words {
		r.bulk(w)
	}
}

// page returns keys that the user may read.
func (r *request) page(cursor uint64, limit int) (all [][]byte, next uint64, err error) {
	s := r.c.s
	p := s.plan()
	begin := p.name(nil)
	names, next, err := s.store.Keys(s.ctx, begin, cursor, limit)
	for _, name := range names {
		if key := strings.TrimPrefix(name, begin); !s.guard.Enabled() || s.guard.Allows(r.user, path+key, false) {
			all = append(all, []byte(key))
		}
	}
	return all, next, err
}

// scanOptions are the options of SCAN, SSCAN and HSCAN.
type scanOptions struct {
	cursor  uint64
	pattern pattern
	count   int
	kind    string
	names   bool // HSCAN NOVALUES
}

// scanOptions parses the options. args begin with the cursor.
func (r *request) scanOptions(args [][]byte) (x scanOptions, ok bool) {
	x = scanOptions{count: 10, pattern: newPattern([]byte("*"))}
	var err error
	if x.cursor, err = strconv.ParseUint(string(args[0]), 10, 64); err != nil {
		r.fail("ERR invalid cursor")
		return x, false
	}
	for args = args[1:]; len(args) > 0; {
		option := strings.ToUpper(string(args[0]))
		if option == "NOVALUES" && r.cmd.name == "hscan" {
			x.names, args = true, args[1:]
			continue
		}
		if len(args) < 2 {
			r.fail("ERR syntax error")
			return x, false
		}
		value := args[1]
		args = args[2:]
		switch {
		case option == "MATCH":
			x.pattern = newPattern(value)
		case option == "COUNT":
			n, err := strconv.ParseInt(string(value), 10, 64)
			if err != nil {
				r.fail("ERR value is not an integer or out of range")
				return x, false
			}
			x.count = int(min(n, maxCount))
		case option == "TYPE" && r.cmd.name == "scan":
			x.kind = strings.ToLower(string(value))
		}
		if x.count < 1 || option != "MATCH" && option != "COUNT" && (option != "TYPE" || r.cmd.name != "scan") {
			r.fail("ERR syntax error")
			return x, false
		}
	}
	return x, true
}

func scan(r *request) {
	x, ok := r.scanOptions(r.args[1:])
	if !ok {
		return
	}
	all, next, err := r.page(x.cursor, x.count)
	if err != nil {
		r.fail(explain(err))
		return
	}
	var found [][]byte
	for _, key := range all {
		if x.pattern.matches(key) {
			found = append(found, key)
		}
	}
	if x.kind != "" {
		if found, err = r.ofType(found, x.kind); err != nil {
			r.fail(explain(err))
			return
		}
	}
	r.array(2)
	r.text(strconv.FormatUint(next, 10))
	r.list(found)
}

// ofType returns the keys that have a type. It has to read them.
func (r *request) ofType(keys [][]byte, kind string) (found [][]byte, err error) {
	has, errs := make([]bool, len(keys)), make([]error, len(keys))
	each(len(keys), func(i int) {
		e, err := r.c.s.get(keys[i])
		has[i], errs[i] = err == nil && e.is(kind), err
	})
	for i, key := range keys {
		if errs[i] != nil {
			return nil, errs[i]
		}
		if has[i] {
			found = append(found, key)
		}
	}
	return found, nil
}
