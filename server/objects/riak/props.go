package riak

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// ignored are properties of Riak that make no difference here, whatever they are: vector clocks are never pruned, and
// keys have their place on the ring by one function.
var ignored = []string{"young_vclock", "old_vclock", "small_vclock", "big_vclock", "chash_keyfun", "linkfun",
	"dvv_enabled", "rw"}

// nonAtomicMulti is the name of objects.Properties.NonAtomicMulti.
const nonAtomicMulti = "non_atomic_multi"

// props answers requests for the properties of a bucket.
func (q *request) props() {
	if !q.allows(http.MethodGet, http.MethodPut, http.MethodDelete) || !q.may(q.guarded("")) {
		return
	}
	shown := map[string]any{"props": q.described()}
	switch {
	case !q.reading():
		q.setProps()
	case q.old && (q.list == "true" || q.list == "stream"):
		l := list{request: q, name: "keys", parts: q.list == "stream"}
		if !q.noProps {
			l.first = `"props":` + encode(shown["props"]) + ","
		}
		l.keys()
	case q.noProps:
		q.json(http.StatusOK, map[string]any{})
	default:
		q.json(http.StatusOK, shown)
	}
}

// described returns the properties as Riak has them. Those after datatype are always the same.
func (q *request) described() map[string]any {
	p := q.bucket
	if q.id == objects.RedisBucket {
		p = p.Strict()
	}
	quorum := func(name string) any {
		n := 0
		if _, err := fmt.Sscan(name, &n); err == nil {
			return n
		}
		return name
	}
	w := or(p.W, p.DefaultQuorum())
	m := map[string]any{
		"name": q.in, "n_val": p.Copies, "allow_mult": p.Content != dynamo.LastWriter,
		"last_write_wins": p.Content == dynamo.LastWriter,
		"r":               quorum(or(p.R, p.DefaultQuorum())), "pr": quorum(or(p.PR, "0")), "w": quorum(w),
		"pw": quorum(or(p.PW, "0")), "dw": quorum(or(p.DW, w)), "rw": quorum(w),
		"notfound_ok": true, "basic_quorum": false, "node_confirms": 0, "precommit": []any{}, "postcommit": []any{},
		"consistent": false, "write_once": false, "search": false,
	}
	if q.kind.data() {
		m["datatype"] = q.kind.datatype
	}
	if p.ZoneCopies != "" {
		m[zoneNVal] = p.ZoneCopies.Map()
	}
	if p.TTL != 0 {
		m[ttlProperty] = p.TTL
	}
	if q.id == objects.RedisBucket {
		m[nonAtomicMulti] = p.NonAtomicMulti
	}
	return m
}

// setProps changes the properties, or takes the usual ones for DELETE.
func (q *request) setProps() {
	var sent map[string]any
	var err error
	if q.r.Method == http.MethodPut {
		if sent, err = readProps(q.r); err != nil {
			q.fault(err)
			return
		}
	}
	err = q.Buckets.Update(q.ctx, q.id, q.kind.usual(), func(current objects.Properties) (objects.Properties, error) {
		q.bucket = current
		next, err := q.kind.usual(), error(nil)
		if q.r.Method == http.MethodPut {
			next, err = q.changedProps(sent)
		}
		if err == nil { // A bucket that is known to have keys is refused without interrupting its clients.
			err = objects.CheckUnused(q.ctx, q.Store.Keys, q.id, current.Bucket, next.Bucket)
		}
		return next, err
	})
	switch {
	case errors.Is(err, objects.ErrBucketInUse):
		q.fail(http.StatusConflict, err.Error())
	case err != nil:
		q.fault(err)
	default:
		q.done(http.StatusNoContent)
	}
}

// readProps returns the properties in the body of a PUT.
func readProps(r *http.Request) (map[string]any, error) {
	body, err := readBody(r)
	if err != nil {
		return nil, err
	}
	var sent struct{ Props map[string]any }
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(&sent); err != nil || sent.Props == nil || d.Decode(new(any)) != io.EOF {
		return nil, &problem{http.StatusBadRequest, `the body is no JSON such as {"props":{"n_val":5}}`}
	}
	return sent.Props, nil
}

// changedProps returns the properties that a PUT asks for.
func (q *request) changedProps(sent map[string]any) (objects.Properties, error) {
	p := q.bucket
	wrong := func(format string, a ...any) (objects.Properties, error) {
		return p, &problem{http.StatusBadRequest, fmt.Sprintf(format, a...)}
	}
	if err := setZones(&p, sent); err != nil {
		return wrong("%s: %v", zoneNVal, err)
	}
	if err := q.setTTL(&p, sent); err != nil {
		return wrong("%s: %v", ttlProperty, err)
	}
	q.bucket = p // The zones decide the defaults with which the other properties are compared.
	shown := q.described()
	for _, name := range slices.Sorted(maps.Keys(sent)) {
		value := sent[name]
		is, known := shown[name]
		derived := q.id == objects.RedisBucket && (name == "pr" || name == "pw") // it would change with r or w
		if name == zoneNVal || name == ttlProperty || slices.Contains(ignored, name) ||
			known && same(value, is) && !derived {
			continue
		}
		if !known && name == nonAtomicMulti {
			return wrong("%s applies to transactions of the Redis API: set it at /buckets/redis/props", name)
		}
		if !known && name != "datatype" {
			return wrong("there is no property %q here: docs/operating/dynamo.md lists those there are", name)
		}
		if text := set(&p, name, value); text != "" {
			return wrong("%s: %s", name, text)
		}
	}
	if err := checkZones(&p); err != nil {
		return wrong("%v", err)
	}
	return p, q.setWinner(&p, sent)
}

// same reports whether a property is sent as it is shown.
func same(sent, is any) bool {
	var a any
	return json.Unmarshal([]byte(encode(is)), &a) == nil && reflect.DeepEqual(encode(sent), encode(a))
}

// set changes a property, and returns what is wrong with its value.
func set(p *objects.Properties, name string, value any) string {
	to := map[string]*string{"r": &p.R, "w": &p.W, "pr": &p.PR, "pw": &p.PW, "dw": &p.DW}[name]
	text := fmt.Sprint(value)
	switch {
	case to != nil && !isQuorum(text):
		return "expected a number, or one, quorum, local_quorum or all"
	case to != nil:
		*to = text
	case name == "n_val":
		n := 0
		if _, err := fmt.Sscan(text, &n); err != nil || n < 1 || n > objects.MaxCopies || fmt.Sprint(n) != text {
			return fmt.Sprintf("expected a number from 1 to %d", objects.MaxCopies)
		}
		p.Copies = n
	case name == "allow_mult" || name == "last_write_wins":
		if _, ok := value.(bool); !ok {
			return "expected true or false"
		}
	case name == nonAtomicMulti:
		on, ok := value.(bool)
		if !ok {
			return "expected true or false"
		}
		p.NonAtomicMulti = on
	case name == "notfound_ok" || name == "basic_quorum" || name == "node_confirms":
		return "this cannot be chosen for a bucket, only for each request"
	case name == "datatype":
		return "data types are under /types/counters, /types/sets and /types/maps"
	case name == "name":
		return "the bucket has the name in the path"
	default:
		return "this store has no such thing"
	}
	return ""
}

// setWinner decides whether concurrent writes are kept. allow_mult and last_write_wins are one property: each is the
// opposite of the other.
func (q *request) setWinner(p *objects.Properties, sent map[string]any) error {
	many, hasMany := sent["allow_mult"].(bool)
	last, hasLast := sent["last_write_wins"].(bool)
	if !hasMany && !hasLast {
		return nil
	}
	loses := hasMany && !many || last
	if many && last {
		return &problem{http.StatusBadRequest, "allow_mult and last_write_wins cannot both be true"}
	}
	switch {
	case q.kind.data() && loses:
		return &problem{http.StatusBadRequest, "a data type keeps concurrent changes: allow_mult is true"}
	case q.kind.data():
	case loses:
		p.Content = dynamo.LastWriter
	default:
		p.Content = dynamo.Siblings
	}
	return nil
}
