package redis

import (
	"slices"
	"strconv"

	"althing/partition"
	"althing/protocol/dynamo"
)

// hash orders elements and fields for a scan. It is never 0, which begins one. Clients of some languages keep a cursor
// as a signed number, or as a fraction: so it has 52 bits.
func hash(b []byte) uint64 { return uint64(partition.Hash(b))>>12 | 1 }

// hset assigns fields. If one of them is a number it may begin a count anew, as with SET.
func hset(r *request) {
	if len(r.args)%2 != 0 {
		r.wrongNumber(r.cmd.name)
		return
	}
	var list []dynamo.Change
	number := false
	for i := 2; i < len(r.args); i += 2 {
		list = append(list, dynamo.Change{Path: []string{string(r.args[i])}, Do: dynamo.Assign, Value: r.args[i+1]})
		number = number || isNumber(r.args[i+1])
	}
	do := r.c.s.change
	if number {
		do = r.c.s.after
	}
	e, err := do(r.args[1], list...)
	r.reply(err, func() {
		if r.cmd.name == "hmset" {
			r.ok()
		} else {
			r.number(int64(e.changed))
		}
	})
}

func hget(r *request) {
	if e, ok := r.read("hash"); ok {
		r.value(e.field(r.args[2]))
	}
}

func hmget(r *request) {
	if e, ok := r.read("hash"); ok {
		r.array(len(r.args) - 2)
		for _, name := range r.args[2:] {
			r.value(e.field(name))
		}
	}
}

func hgetall(r *request) {
	if e, ok := r.read("hash"); ok {
		r.pairs(len(e.fields))
		for i := range e.fields {
			r.text(e.fields[i].Path[0])
			r.bulk(e.fields[i].Values[0])
		}
	}
}

func hkeys(r *request) {
	if e, ok := r.read("hash"); ok {
		r.array(len(e.fields))
		for i := range e.fields {
			r.text(e.fields[i].Path[0])
		}
	}
}

func hvals(r *request) {
	if e, ok := r.read("hash"); ok {
		r.array(len(e.fields))
		for i := range e.fields {
			r.bulk(e.fields[i].Values[0])
		}
	}
}

func hlen(r *request) {
	if e, ok := r.read("hash"); ok {
		r.number(int64(len(e.fields)))
	}
}

func hexists(r *request) {
	if e, ok := r.read("hash"); ok {
		_, has := e.field(r.args[2])
		r.flag(has)
	}
}

func hstrlen(r *request) {
	if e, ok := r.read("hash"); ok {
		value, _ := e.field(r.args[2])
		r.number(int64(len(value)))
	}
}

func hdel(r *request) {
	var list []dynamo.Change
	for _, name := range r.args[2:] {
		list = append(list, dynamo.Change{Path: []string{string(name)}, Do: dynamo.Reset})
	}
	r.remove(list)
}

func hincrby(r *request) {
	if by, ok := r.whole(r.args[3]); ok {
		r.count([]string{string(r.args[2])}, by)
	}
}

func hscan(r *request) {
	x, ok := r.scanOptions(r.args[2:])
	if !ok {
		return
	}
	e, ok := r.read("hash")
	if !ok {
		return
	}
	name := func(f dynamo.Field) []byte { return []byte(f.Path[0]) }
	some, next := part(e.fields, func(f dynamo.Field) uint64 { return hash(name(f)) }, &x)
	some = slices.DeleteFunc(some, func(f dynamo.Field) bool { return !x.pattern.matches(name(f)) })
	r.array(2)
	r.text(strconv.FormatUint(next, 10))
	if x.names {
		r.array(len(some))
	} else {
		r.array(2 * len(some))
	}
	for i := range some {
		if r.text(some[i].Path[0]); !x.names {
			r.bulk(some[i].Values[0])
		}
	}
}
