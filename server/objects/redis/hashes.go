package redis

import (
	"slices"

	"althing/protocol/dynamo"
)

// hset is HSET and HMSET.
func hset(r *request) {
	if len(r.args)%2 != 0 {
		r.fail(replyArity(r.cmd.name))
		return
	}
	var changes []dynamo.Change
	for pair := range slices.Chunk(r.args[2:], 2) {
		changes = append(changes, dynamo.Change{Path: []string{string(pair[0])}, Do: dynamo.Assign, Value: pair[1]})
	}
	reply := r.replyChanged
	if r.cmd.name == "hmset" {
		reply = r.replyOK
	}
	r.do(writing(r.args[1], changes...), reply)
}

func hget(r *request) {
	r.read("hash", only(r.args[2]), func(e *entry) { r.value(e.field(r.args[2])) })
}

func hmget(r *request) {
	names := r.args[2:]
	r.read("hash", only(names...), func(e *entry) {
		r.values(len(names), func(i int) ([]byte, bool) { return e.field(names[i]) })
	})
}

func hgetall(r *request) {
	r.read("hash", everything, func(e *entry) {
		r.pairs(len(e.fields))
		for i := range e.fields {
			r.text(e.fields[i].Path[0])
			r.bulk(e.fields[i].Values[0])
		}
	})
}

func hkeys(r *request) {
	r.read("hash", everything, func(e *entry) {
		r.array(len(e.fields))
		for i := range e.fields {
			r.text(e.fields[i].Path[0])
		}
	})
}

func hvals(r *request) {
	r.read("hash", everything, func(e *entry) {
		r.array(len(e.fields))
		for i := range e.fields {
			r.bulk(e.fields[i].Values[0])
		}
	})
}

func hlen(r *request) {
	r.read("hash", everything, func(e *entry) { r.number(int64(len(e.fields))) })
}

func hexists(r *request) {
	r.read("hash", only(r.args[2]), func(e *entry) {
		_, has := e.field(r.args[2])
		r.flag(has)
	})
}

func hstrlen(r *request) {
	r.read("hash", only(r.args[2]), func(e *entry) {
		value, _ := e.field(r.args[2])
		r.number(int64(len(value)))
	})
}

func hdel(r *request) {
	var changes []dynamo.Change
	for _, name := range r.args[2:] {
		changes = append(changes, dynamo.Change{Path: []string{string(name)}, Do: dynamo.Reset})
	}
	r.do(removing(r.args[1], changes...), r.replyChanged)
}

func hincrby(r *request) {
	by, ok := r.integer(r.args[3])
	if !ok {
		return
	}
	op := incrementing(r.args[1], by, r.args[2])
	r.ops, r.reply = []*operation{op}, func() {
		switch {
		case op.err == nil:
			text, _ := op.entry.field(r.args[2])
			n, _ := parseInt(text)
			r.number(n)
		case explain(op.err) == replyNoInteger:
			r.fail("ERR hash value is not an integer")
		default:
			r.fail(explain(op.err))
		}
	}
}
