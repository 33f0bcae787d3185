package riak

import (
	"net/http"
	"strconv"
	"strings"

	"althing/crdt"
	"althing/protocol/dynamo"
)

// datatype answers requests for a counter, a set or a map.
func (q *request) datatype() {
	if !q.kind.data() {
		q.fail(http.StatusBadRequest, "data types are under /types/counters, /types/sets and /types/maps")
		return
	}
	if !q.allows(http.MethodGet, http.MethodPost) {
		return
	}
	if q.reading() {
		a, err := q.read("")
		if err != nil {
			q.fault(err)
		} else if !a.Found {
			q.json(http.StatusNotFound, map[string]any{"type": q.kind.datatype, "error": "notfound"})
		} else {
			q.json(http.StatusOK, q.state(a))
		}
		return
	}
	body, err := readBody(q.r)
	if err != nil {
		q.failWith(err)
		return
	}
	c := dynamo.Command{Verb: "change", Back: q.body}
	context, err := parseChanges(&c, q.kind.datatype, body)
	if err == nil && context != "" {
		q.r.Header.Set(vclockHeader, context) // it is the same thing
	}
	if err != nil {
		q.failWith(err)
		return
	}
	a, ok := q.write(&c)
	if !ok {
		return
	}
	status := http.StatusOK
	if q.chosen {
		q.w.Header().Set("Location", q.path(datatypes, q.key))
		status = http.StatusCreated
	}
	switch {
	case q.body:
		q.json(status, q.state(a))
	case q.chosen:
		q.done(status)
	default:
		q.done(http.StatusNoContent)
	}
}

// datatypeAsObject refuses to treat a data type as an object, for which Riak uses its internal encoding. Clients do
// that to see whether a key exists, so a missing one is not found.
func (q *request) datatypeAsObject() {
	if q.reading() {
		if a, err := q.read(""); err != nil {
			q.fault(err)
			return
		} else if !a.Found {
			q.fail(http.StatusNotFound, "not found")
			return
		}
	}
	q.fail(http.StatusBadRequest, "a key of the type "+q.kind.name+" is read and changed under "+
		q.path(datatypes, q.key)+", and deleted here")
}

// state returns a data type as Riak has it in JSON.
func (q *request) state(a *dynamo.Answer) map[string]any {
	m := map[string]any{"type": q.kind.datatype}
	switch q.kind.content {
	case dynamo.Counter:
		m["value"] = number(a)
		return m // to count needs no context
	case dynamo.Set:
		m["value"] = texts(a.Values)
	default:
		m["value"] = fields(a.Fields)
	}
	if !q.brief {
		m["context"] = encodeToken(a.Token)
	}
	return m
}

// number returns that of a counter.
func number(a *dynamo.Answer) int64 {
	if len(a.Values) == 0 {
		return 0
	}
	n, _ := strconv.ParseInt(string(a.Values[0].Value), 10, 64) // the store has nothing else
	return n
}

func texts(values []dynamo.Shown) []string {
	all := make([]string, len(values))
	for i := range values {
		all[i] = string(values[i].Value)
	}
	return all
}

// fields returns a map with its inner ones. The names have the kinds of the fields at their ends, as in Riak.
func fields(all []dynamo.Field) map[string]any {
	root := map[string]any{}
	for i := range all {
		f := &all[i]
		m, last := root, len(f.Path)-1
		for _, name := range f.Path[:last] {
			inner, ok := m[name].(map[string]any)
			if !ok {
				inner = map[string]any{}
				m[name] = inner
			}
			m = inner
		}
		if name := f.Path[last]; f.Kind != crdt.Nested || m[name] == nil {
			m[name] = field(f)
		}
	}
	return root
}

// field returns the value of a field.
func field(f *dynamo.Field) any {
	switch f.Kind {
	case crdt.Nested:
		return map[string]any{}
	case crdt.Flag:
		return true
	case crdt.Set:
		all := make([]string, len(f.Values))
		for i := range f.Values {
			all[i] = string(f.Values[i])
		}
		return all
	case crdt.Counter:
		n := int64(0)
		if len(f.Values) > 0 {
			n, _ = strconv.ParseInt(string(f.Values[0]), 10, 64) // the store has nothing else
		}
		return n
	}
	if len(f.Values) == 0 {
		return ""
	}
	return string(f.Values[len(f.Values)-1]) // of concurrent values each client shows the same one
}

// oldCounter answers /buckets/B/counters/K, which has numbers as text. The key is that of /types/counters.
func (q *request) oldCounter() {
	if !q.allows(http.MethodGet, http.MethodPost) {
		return
	}
	if q.reading() {
		a, err := q.read("")
		if err != nil {
			q.fault(err)
		} else if !a.Found {
			q.fail(http.StatusNotFound, "not found")
		} else {
			q.text(http.StatusOK, strconv.FormatInt(number(a), 10))
		}
		return
	}
	body, err := readBody(q.r)
	if err != nil {
		q.failWith(err)
		return
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(body)), 10, 64)
	if err != nil {
		q.fail(http.StatusBadRequest, "the body is no whole number within 64 bits, such as 1 or -5")
		return
	}
	c := dynamo.Command{Verb: "change", Back: q.body, Changes: []dynamo.Change{counted(nil, n)}}
	if a, ok := q.write(&c); ok && q.body {
		q.text(http.StatusOK, strconv.FormatInt(number(a), 10))
	} else if ok {
		q.done(http.StatusNoContent)
	}
}

func counted(path []string, n int64) dynamo.Change {
	return dynamo.Change{Path: path, Do: dynamo.Increment, Value: strconv.AppendInt(nil, n, 10)}
}
