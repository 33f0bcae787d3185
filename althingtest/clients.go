package althingtest

import (
	"bytes"
	"fmt"

	"althing/process"
	"althing/server/rsm"
)

// clients are the callers of Do and Read in a simulation. They check what they are told.
//
// The order of the log is the witness of linearizability. The model shows that the results are those of one machine
// that applies the commands in that order, so it remains to check that the order respects real time.
type clients struct {
	session      uint64       // all share one
	requests     []*operation // by sequence number, from 1
	operations   []*operation
	log          []*operation // the commands in the order of their execution
	acknowledged int          // the length of the log up to the last command that has returned
	duplicates   int
	// sessionless omits the session, so that a test can show that duplicates are detected.
	sessionless bool
}

// An operation is a call of Do or Read.
type operation struct {
	step
	key string
	seq uint64
	// after is the number of commands that it must follow, because they had returned when it was called.
	after     int
	position  int // in the log, from 1; 0 until it is executed
	result    []byte
	readIndex uint64
	done      bool
}

func (c *clients) call(s step) *operation {
	op := &operation{step: s, after: c.acknowledged}
	if c.operations = append(c.operations, op); s.keyed && s.kind == stepCommand {
		op.key = fmt.Sprint("operation ", len(c.operations))
	}
	return op
}

// request returns the next attempt of an operation. One with a key is a new request, as after a crash of the caller.
func (c *clients) request(op *operation) process.Request {
	if op.seq == 0 || op.key != "" {
		c.requests = append(c.requests, op)
		op.seq = uint64(len(c.requests))
	}
	q := process.Request{Kind: process.Command, Client: c.session, Seq: op.seq}
	if op.kind == stepRead {
		q.Kind = process.Read
		return q
	}
	if q.Cmd = rsm.Command(op.cmd, rsm.Guard{Key: op.key, Capacity: rsm.MaxKeyCapacity}); c.sessionless {
		q.Client = 0
	}
	return q
}

// executed records that a replica has executed a request after so many others, and returns its command.
func (c *clients) executed(q *process.Request, before int) []byte {
	op := c.requests[q.Seq-1]
	switch {
	case before < len(c.log) && c.log[before] != op:
		violate(Linearizability, "two replicas have applied different commands as number %d", before+1)
	case before < len(c.log):
	case op.position != 0:
		violate(ExactlyOnce, "%v was applied as command %d and as command %d", op.step, op.position, before+1)
	case before < op.after:
		violate(Linearizability, "%v was applied before a command that had already returned", op.step)
	default:
		c.log = append(c.log, op)
		op.position = len(c.log)
	}
	return op.cmd
}

// applied follows each entry that a replica applies. A command returns at the replica that was asked.
func (c *clients) applied(at process.ID, e *process.Entry, r *rsm.Result) {
	if e.Req.Kind == process.Session && c.session == 0 {
		c.session = e.Index
	}
	if e.Req.Kind != process.Command {
		return
	}
	op := c.requests[e.Req.Seq-1]
	must(r.Err)
	switch {
	case r.Executed:
		op.result = r.Output
	case r.Skipped():
		c.duplicates++
		return
	case op.position == 0 || !bytes.Equal(r.Output, op.result):
		violate(ExactlyOnce, "a retry of %v returned %q, but the first result was %q", op.step, r.Output, op.result)
	}
	if at == op.replica {
		op.done, c.acknowledged = true, max(c.acknowledged, op.position)
	}
}

// serve records the index from which reads may be answered.
func (c *clients) serve(reads []process.Request, index uint64) {
	for _, q := range reads {
		if op := c.requests[q.Seq-1]; op.readIndex == 0 {
			op.readIndex = index
		}
	}
}

// tryRead completes a read if its replica has come far enough.
func (c *clients) tryRead(op *operation, at rsm.Summary) {
	if op.done = op.readIndex != 0 && at.Index >= op.readIndex; op.done && at.Commands < uint64(op.after) {
		violate(Linearizability, "%v saw %d commands, but %d had returned", op.step, at.Commands, op.after)
	}
}
