package althing

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"althing/process"
	"althing/server/node"
	"althing/server/rsm"
)

// A requester passes requests to the node, bounds their time and translates their errors.
type requester struct {
	*host
	health *health
	calls  sync.Pool // of *call
}

// busyPause is the wait before a request that the node has refused for its load is submitted again.
const busyPause = 5 * time.Millisecond

func (q *requester) begin(ctx context.Context) *call {
	c, _ := q.calls.Get().(*call)
	if c == nil {
		c = newCall()
	}
	c.begin(ctx, q.config.Timeout)
	return c
}

func (q *requester) end(c *call) {
	if c.end() {
		q.calls.Put(c)
	}
}

// awaitReady waits until a request has somewhere to go.
func (q *requester) awaitReady(c *call) *Error {
	err := cmp.Or(q.life.Err(), c.caller.Err())
	for err == nil && !q.health.ready.Load() {
		if changed := q.health.readyChange.next(); !q.health.ready.Load() {
			err = await(c, changed, q.life.Failed())
		}
	}
	if err != nil {
		return q.health.explain(err, ErrTimeout)
	}
	return nil
}

// barrier waits until the machine has every command that was acknowledged before the call.
func (q *requester) barrier(ctx context.Context) *Error {
	c := q.begin(ctx)
	defer q.end(c)
	if err := q.awaitReady(c); err != nil {
		return err
	}
	q.Group.ReadIndex(c.onRead)
	o, err := c.awaitOutcome()
	if err != nil {
		return q.health.explain(err, ErrTimeout)
	}
	if o.err != nil {
		return q.stopped()
	}
	return nil
}

// submit has send pass a call to the node, and waits for the result. While the node is busy, it tries again.
func (q *requester) submit(c *call, send func()) ([]byte, *Error) {
	for {
		if err := q.awaitReady(c); err != nil {
			return nil, err
		}
		send()
		o, err := c.awaitOutcome()
		switch {
		case err != nil:
			e := q.health.explain(err, ErrTimeout)
			e.MaybeApplied = true
			return nil, e
		case o.err == nil:
			return o.output, nil
		case o.err != node.ErrBusy:
			return nil, q.translate(o.err)
		}
		if err := await(c, time.After(busyPause), nil); err != nil {
			return nil, q.health.explain(err, ErrOverloaded)
		}
	}
}

// do submits a command of the application.
func (q *requester) do(ctx context.Context, cmd []byte, g rsm.Guard) ([]byte, *Error) {
	c, encoded := q.begin(ctx), rsm.Command(cmd, g)
	defer q.end(c)
	send := func() { q.Group.Submit(c, process.Command, encoded, c.onDone) }
	result, err := q.submit(c, send)
	if err == nil || g.Key == "" {
		return result, err
	}
	// The key table may have the lost result. The key may also have expired, so the command must not run again: a
	// capacity of 0 makes it a mere lookup.
	if err.idempotent = true; err.Cause == errResultLost {
		g.Capacity = 0
		encoded = rsm.Command(cmd, g)
		if result, failed := q.submit(c, send); failed == nil {
			return result, nil
		}
	}
	return nil, err
}

// changeMembers submits a membership change that was planned against the state at an index.
func (q *requester) changeMembers(ctx context.Context, basedOn uint64, cmd []byte) *Error {
	c := q.begin(ctx)
	defer q.end(c)
	_, err := q.submit(c, func() { q.Group.SubmitChange(c, basedOn, cmd, c.onDone) })
	return err
}

var errResultLost = errors.New("this member has caught up by a snapshot, which has no results")

// translate returns the error for an outcome from the node or the store.
func (q *requester) translate(err error) *Error {
	switch err {
	case rsm.ErrTermEnded:
		return &Error{Code: ErrInvalidTerm, Cause: err}
	case rsm.ErrKeyReused:
		return &Error{Code: ErrDuplicateRequest, Cause: err}
	case rsm.ErrKeysFull:
		return &Error{Code: ErrOverloaded, Cause: err}
	case node.ErrLost:
		return &Error{Code: ErrPartitionHealing, MaybeApplied: true, Cause: errResultLost}
	case node.ErrClosed:
		e := q.stopped()
		e.MaybeApplied = true
		return e
	}
	return permanent(err)
}

// stopped returns the error for a node that has stopped, once the replica knows why.
func (q *requester) stopped() *Error {
	<-q.life.Failed()
	return permanent(q.life.Err())
}

// measure starts to time a request for Config.Metrics.
func (q *requester) measure(op string) measurement {
	if q.config.Metrics == nil {
		return measurement{}
	}
	return measurement{q.config.Metrics, op, time.Now()}
}

type measurement struct {
	metrics Metrics
	op      string
	began   time.Time
}

// end reports the request, and returns e as an error that is nil if e is.
func (m measurement) end(e *Error) (err error) {
	var code Code
	if e != nil {
		code, err = e.Code, e
	}
	if m.metrics != nil {
		m.metrics.Request(m.op, time.Since(m.began), code)
	}
	return err
}
