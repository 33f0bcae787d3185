package redis

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// maxTransaction bounds the memory of a transaction, in bytes: about 100,000 small commands.
	maxTransaction = 64 << 20
	// commandCost and argumentCost approximate the memory that a queued command needs beside its bytes.
	commandCost, argumentCost = 512, 32
	// largeTransaction is the size from which a transaction runs alone, so that a connection holds only one of them.
	largeTransaction = 1 << 20
)

// queueing is what becomes of a command between MULTI and EXEC.
type queueing uint8

const (
	queued    queueing = iota
	executed           // It controls the transaction.
	forbidden          // It would change the user or the protocol within a reply, or it cannot be part of a batch.
)

// A transaction is the commands after a MULTI.
type transaction struct {
	queue         []*request
	keys          [][]byte
	size          int
	writes, alone bool
	abort         string // unless empty, the reply to EXEC
}

// discarded returns the reply to an EXEC that has executed nothing.
func discarded(why string) string {
	return "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(why, "ERR ")
}

const previousErrors = "EXECABORT Transaction discarded because of previous errors."

// doom makes EXEC fail with a reply, and frees the queue.
func (t *transaction) doom(reply string) {
	if t.abort == "" {
		*t = transaction{abort: reply}
	}
}

// add queues a request, or returns the error reply for it.
func (t *transaction) add(r *request) (problem string) {
	if r.cmd.inMulti == forbidden {
		return replyUnsupported(strings.ToUpper(r.cmd.name)+" in a transaction", "send it before MULTI or after EXEC")
	}
	if t.abort != "" {
		return ""
	}
	t.size += commandCost
	for _, arg := range r.args {
		t.size += argumentCost + len(arg)
	}
	if t.size > maxTransaction {
		return fmt.Sprintf("ERR the transaction exceeds %d MB: split it, or use a pipeline without MULTI",
			maxTransaction>>20)
	}
	t.queue = append(t.queue, &request{c: r.c, cmd: r.cmd, args: r.args, user: r.user, output: output{v3: r.v3}})
	t.keys = append(t.keys, r.keys()...)
	t.writes = t.writes || r.cmd.write
	t.alone = t.alone || r.cmd.alone || t.size > largeTransaction
	return ""
}

// admit reports whether a request is to be executed now. If not, it has its reply: an error, or QUEUED.
func (c *conn) admit(r *request) bool {
	problem := r.objection()
	switch {
	case r.cmd != nil && r.cmd.name == "exec":
		if r.tx, c.tx = c.tx, nil; problem != "" {
			problem = discarded(problem)
		}
	case problem == "" && c.tx != nil && r.cmd.inMulti != executed:
		if problem = c.tx.add(r); problem == "" {
			r.status("QUEUED")
			return false
		}
	}
	switch {
	case problem == "":
		return true
	case c.tx != nil:
		c.tx.doom(previousErrors)
	case strings.EqualFold(string(r.args[0]), "watch"):
		c.watched = true
	}
	r.fail(problem)
	return false
}

func multi(r *request) {
	c := r.c
	if c.tx != nil {
		r.fail("ERR MULTI calls can not be nested")
		return
	}
	// A client may not have waited for the reply to WATCH. Its transaction must not run without the condition.
	if c.tx = new(transaction); c.watched {
		c.tx.doom(discarded(replyUnknown("watch")))
	}
	c.watched = false
	r.ok()
}

func unwatch(r *request) {
	r.c.watched = false
	r.ok()
}

func discard(r *request) {
	if r.c.tx == nil {
		r.fail("ERR DISCARD without MULTI")
		return
	}
	r.c.tx = nil
	r.ok()
}

func exec(r *request) {
	t := r.tx
	r.tx = nil // The request may stay in the connection's queue for long.
	switch {
	case t == nil:
		r.fail("ERR EXEC without MULTI")
	case t.abort != "":
		r.fail(t.abort)
	default:
		if problem := t.commit(r.c.s); problem != "" {
			r.fail(discarded(problem))
			return
		}
		t.replyTo(r)
	}
}

const replyCrossKey = "ERR a transaction on several keys cannot be atomic. Use one key, or a pipeline without MULTI, " +
	"or accept atomicity per key with the property non_atomic_multi of the bucket redis: " +
	`curl -X PUT CLIENT_URL/buckets/redis/props -H 'Content-Type: application/json' ` +
	`-d '{"props": {"non_atomic_multi": true}}'`

// commit executes the commands with keys, as one batch for each key. If it returns an error reply, none had an effect.
func (t *transaction) commit(s *Server) (problem string) {
	other := func(key []byte) bool { return string(key) != string(t.keys[0]) }
	if slices.ContainsFunc(t.keys, other) && !s.plan().of.NonAtomicMulti {
		return replyCrossKey
	}
	var ops []*operation
	for _, q := range t.queue {
		switch {
		case q.cmd.first == 0:
		case !q.permitted():
			q.fail("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
				"This command is no longer allowed for the following reason: no permission to touch the specified keys")
		default:
			q.cmd.run(q)
			ops = append(ops, q.ops...)
		}
	}
	batches := groupByKey(ops)
	for _, b := range batches {
		if b.atomic = true; !b.fits() {
			return fmt.Sprintf("ERR the commands on the key %.64q exceed the limits of an atomic write, which are %d "+
				"commands, %d changes and %d bytes: split the transaction, or use a pipeline without MULTI",
				b.key, maxBatch, maxBatch, maxBatchBytes)
		}
	}
	fan := maxFan
	// A transaction that runs alone has the connection's whole share of the store, unless the values in flight could
	// take too much memory.
	if t.alone && !slices.ContainsFunc(batches, func(b *batch) bool { return len(b.steps) > 1 && b.returnsData() }) {
		fan = maxUnderWay
	}
	s.submit(batches, fan)
	if len(batches) > 0 && !slices.ContainsFunc(batches, func(b *batch) bool { return !b.refused() }) {
		return explain(batches[0].err)
	}
	return ""
}

// replyTo runs the commands without keys, and gives an EXEC the replies of all commands.
func (t *transaction) replyTo(r *request) {
	r.array(len(t.queue))
	for _, q := range t.queue {
		switch {
		case len(r.b) > maxOutput && !q.cmd.alone && (!q.cmd.write || q.cmd.reveals):
			q.b = nil
			q.fail(explain(t.errReplySize()))
		case q.cmd.first == 0:
			q.cmd.run(q)
		case q.reply != nil:
			q.reply()
		}
		r.b, q.b = append(r.b, q.b...), nil
	}
}

// errReplySize returns the error for a read whose result does not fit into the reply to EXEC.
func (t *transaction) errReplySize() error {
	if t.writes {
		return partialError{errReplySize}
	}
	return errReplySize
}
