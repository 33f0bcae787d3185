package redis

import (
	"errors"

	"althing/protocol/dynamo"
	"althing/server/objects"
)

// A command with keys does not call the store. It declares operations, and a function that replies once they have their
// outcomes. So the same code serves a command on its own and one in a transaction.

// An operation is what one command does to one key.
type operation struct {
	key      []byte
	steps    []dynamo.Step
	metadata bool // The reply needs only the type and the deadline.

	// The outcome is either the result of the first step, or an error.
	entry *entry
	err   error
}

// everything is the view of a whole set or hash.
var everything dynamo.View

// only returns the view of a key's type, its string, and the named elements or fields.
func only(names ...[]byte) dynamo.View {
	v := dynamo.View{Partial: true}
	for _, name := range names {
		v.Names = append(v.Names, string(name))
	}
	return v
}

func reading(key []byte, view dynamo.View) *operation {
	return &operation{key: key, steps: []dynamo.Step{{Back: true, View: view}}}
}

// inspecting returns the operation that reads the type and the deadline of a key.
func inspecting(key []byte) *operation {
	op := reading(key, only())
	op.metadata = true
	return op
}

// writing returns an operation whose entry has only the count of what has changed.
func writing(key []byte, changes ...dynamo.Change) *operation {
	return &operation{key: key, steps: []dynamo.Step{{Changes: changes}}}
}

// removing is writing for removals. The entry also shows whether anything is left, which the reaper needs to know.
func removing(key []byte, changes ...dynamo.Change) *operation {
	return &operation{key: key, steps: []dynamo.Step{{Changes: changes, Back: true, View: only()}}}
}

// forKeys returns an operation for each key.
func forKeys(keys [][]byte, operate func(key []byte) *operation) []*operation {
	ops := make([]*operation, len(keys))
	for i, key := range keys {
		ops[i] = operate(key)
	}
	return ops
}

// do declares the only operation of a request. reply is called unless it fails.
func (r *request) do(op *operation, reply func(*entry)) {
	r.doAll([]*operation{op}, func() { reply(op.entry) })
}

// doAll declares the operations of a request. reply is called unless one of them fails.
func (r *request) doAll(ops []*operation, reply func()) {
	r.ops, r.reply = ops, func() {
		if err := failure(ops); err != nil {
			r.fail(explain(err))
			return
		}
		reply()
	}
}

// failure returns the error that stands for all operations. An unknown outcome takes precedence over refusals.
func failure(ops []*operation) (err error) {
	for _, op := range ops {
		if err == nil || errors.Is(op.err, objects.ErrUnsure) {
			err = op.err
		}
	}
	return err
}

// read declares a read of the request's key, for a command on one type. A missing key is an empty one of each type.
func (r *request) read(kind string, view dynamo.View, reply func(*entry)) {
	r.do(reading(r.args[1], view), r.expecting(kind, reply))
}

// expecting returns a reply function that refuses keys of other types.
func (r *request) expecting(kind string, reply func(*entry)) func(*entry) {
	return func(e *entry) {
		if e.exists() && !e.is(kind) {
			r.fail(replyWrongType)
			return
		}
		reply(e)
	}
}

// replyOK and replyChanged are the reply functions of most writes.
func (r *request) replyOK(*entry)        { r.ok() }
func (r *request) replyChanged(e *entry) { r.number(int64(e.changed)) }

// execute runs a request outside a transaction.
func (r *request) execute() {
	if r.cmd.run(r); r.reply != nil {
		r.c.s.submit(groupByKey(r.ops), maxFan)
		r.reply()
		r.ops, r.reply = nil, nil // The request may stay in the connection's queue for long.
	}
}
