package riak

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
)

// page is how many names are asked for at a time.
const page = 1000

// listKeys answers /buckets/B/keys?keys=true or stream.
func (q *request) listKeys() {
	if q.list != "true" && q.list != "stream" {
		q.fail(http.StatusBadRequest, "add ?keys=true or ?keys=stream to list keys. This reads the names of all keys "+
			"of the cluster that can be reached")
		return
	}
	l := list{request: q, name: "keys", parts: q.list == "stream"}
	l.keys()
}

// keys writes the names of the keys in the bucket that the user may read.
func (l *list) keys() {
	prefix := l.bucket.Key(l.id + "/")
	l.scan(prefix, func(names []string) (found []string) {
		for _, name := range names {
			if key := strings.TrimPrefix(name, prefix); l.sees(l.guarded(key)) {
				found = append(found, key)
			}
		}
		return found
	})
	l.end()
}

// listBuckets answers /buckets?buckets=true or stream: buckets that have keys, or properties.
func (q *request) listBuckets() {
	if q.all != "true" && q.all != "stream" {
		q.fail(http.StatusBadRequest, "add ?buckets=true or ?buckets=stream to list buckets. This reads the names of "+
			"all keys of the cluster that can be reached")
		return
	}
	seen := map[string]bool{}
	l := list{request: q, name: "buckets", parts: q.all == "stream"}
	l.scan("", func(names []string) (found []string) {
		for _, name := range names {
			k, bucket, key, ok := splitName(name)
			if !ok || k != q.kind || seen[bucket] {
				continue
			}
			if q.in = bucket; q.sees(q.guarded(key)) {
				seen[bucket] = true
				found = append(found, bucket)
			}
		}
		return found
	})
	var named []string
	for _, id := range q.Buckets.Names() {
		k, bucket, _, ok := splitName(id + "/")
		if q.in = bucket; ok && k == q.kind && !seen[bucket] && q.sees(q.guarded("")) {
			named = append(named, bucket)
		}
	}
	slices.Sort(named)
	l.add(named)
	l.end()
}

// A list is written while it is read, so it takes little memory, and a slow client keeps only itself waiting.
type list struct {
	*request
	name  string // of the field
	first string // the field before it, with a comma; empty: none
	parts bool   // an object for each page; else one for all
	begun bool
	comma bool // there is a name before the next one
	bad   bool // the list ended early
}

// scan writes what choose makes of the names of keys, page by page.
func (l *list) scan(prefix string, choose func([]string) []string) {
	if l.r.Method == http.MethodHead {
		return
	}
	for cursor, more := uint64(0), true; more && !l.bad; more = cursor != 0 {
		names, next, err := l.Store.Keys(l.ctx, prefix, cursor, page)
		if err != nil {
			l.stop(err)
			return
		}
		cursor = next
		l.add(choose(names))
	}
}

// stop ends the list with an error. A client that has a part of it sees that the answer is not whole.
func (l *list) stop(err error) {
	if l.bad = true; l.begun {
		panic(http.ErrAbortHandler)
	}
	l.refuse(err)
}

// add writes names.
func (l *list) add(names []string) {
	if l.bad || len(names) == 0 && l.begun {
		return
	}
	if !l.begun {
		l.begun = true
		l.w.Header().Set("Content-Type", "application/json")
		switch {
		case !l.parts:
			l.write("{" + l.first + `"` + l.name + `":[`)
		case l.first != "":
			l.write("{" + strings.TrimSuffix(l.first, ",") + "}")
		}
	}
	text := encode(names)
	switch {
	case len(names) == 0:
	case l.parts:
		l.write(`{"` + l.name + `":` + streamSafe(text) + `}`)
	case l.comma:
		l.write("," + text[1:len(text)-1])
	default:
		l.comma = true
		l.write(text[1 : len(text)-1])
	}
	if err := http.NewResponseController(l.w).Flush(); err != nil && !errors.Is(err, http.ErrNotSupported) {
		panic(http.ErrAbortHandler) // the client has gone
	}
}

// end completes the list.
func (l *list) end() {
	if l.bad {
		return
	}
	if l.add(nil); l.parts {
		l.write(`{"` + l.name + `":[]}`) // Riak ends every stream with an empty page.
	} else {
		l.write("]}")
	}
	c := http.NewResponseController(l.w)
	_ = c.Flush()                       // the rest of the answer, under the deadline
	_ = c.SetWriteDeadline(time.Time{}) // the next request on this connection has its own time
}

// write writes a part of the answer. A client that takes none of it for long is cut off.
func (l *list) write(text string) {
	_ = http.NewResponseController(l.w).SetWriteDeadline(time.Now().Add(slowest)) // not all writers have one
	if _, err := io.WriteString(l.w, text); err != nil {
		panic(http.ErrAbortHandler)
	}
}

// streamSafe escapes all non-ASCII characters and closing braces in a JSON array of strings. Riak escapes the former,
// so its Python client decodes each block that it reads by itself. It also ends an object at the first closing brace.
func streamSafe(array string) string {
	b := make([]byte, 0, len(array))
	for _, r := range array {
		if r <= unicode.MaxASCII && r != '}' {
			b = append(b, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return string(b)
}

// encode returns a value as JSON, with < and > as they are.
func encode(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return "null" // numbers that JSON does not have
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// json answers with a value as JSON.
func (q *request) json(status int, v any) { q.send(status, "application/json", encode(v)+"\n") }
