package althing

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/server/rsm"
)

// A call is one request. It is also the context that the node polls. Calls are reused, so that a request allocates no
// channel, timer or context.
type call struct {
	context.Context // without an end
	abandoned       atomic.Bool

	caller  context.Context
	outcome outcome
	wake    chan struct{} // has room for the node's signal and that of the timeout
	onDone  func(any, error)
	onRead  func(error)

	// The timer is not stopped between requests, because that would take a tenth of their CPU time. When it fires, it
	// is set for the deadline of the request that the call has by then.
	mu       sync.Mutex
	origin   time.Time
	deadline time.Duration // since origin; 0: none
	timer    *time.Timer   // nil unless it is set
	timedOut chan struct{}
}

type outcome struct {
	output []byte
	err    error
}

func newCall() *call {
	c := &call{Context: context.Background(), wake: make(chan struct{}, 2), origin: time.Now(),
		timedOut: make(chan struct{})}
	c.onRead = func(err error) { c.onDone(nil, err) }
	c.onDone = func(result any, err error) {
		c.outcome = outcome{err: err}
		if r, ok := result.(*rsm.Result); ok {
			c.outcome = outcome{slices.Clone(r.Output), r.Err}
		}
		c.wake <- struct{}{}
	}
	return c
}

func (c *call) Err() error {
	if c.abandoned.Load() {
		return context.Canceled
	}
	return nil
}

// begin starts a request. The timeout applies unless the caller has a deadline.
func (c *call) begin(caller context.Context, timeout time.Duration) {
	c.caller = caller
	if _, bounded := caller.Deadline(); bounded {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.deadline = time.Since(c.origin) + min(timeout, maxTimeout); c.timer == nil {
		c.timer = time.AfterFunc(timeout, c.onTimer)
	}
}

// maxTimeout keeps a deadline from overflowing.
const maxTimeout = 100 * 365 * 24 * time.Hour

func (c *call) onTimer() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch left := c.deadline - time.Since(c.origin); {
	case c.deadline == 0:
		c.timer = nil
	case left > 0:
		c.timer.Reset(left)
	default:
		c.abandoned.Store(true)
		close(c.timedOut)
		c.wake <- struct{}{}
	}
}

// end ends a request, and reports whether the call can be reused. The node may still have an abandoned one.
func (c *call) end() (reusable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.caller, c.deadline = nil, 0
	return !c.abandoned.Load()
}

// awaitOutcome waits for the node, which also answers when it stops. It returns the reason if the time ends first.
func (c *call) awaitOutcome() (o outcome, timeout error) {
	if done := c.caller.Done(); done == nil {
		<-c.wake
	} else {
		select {
		case <-c.wake:
		case <-done:
			c.abandoned.Store(true)
			return o, c.caller.Err()
		}
	}
	if c.abandoned.Load() {
		return o, context.DeadlineExceeded
	}
	o, c.outcome = c.outcome, outcome{}
	return o, nil
}

// await waits for another event. It returns the reason if the call's time ends first.
func await[T any](c *call, event <-chan T, stopped <-chan struct{}) error {
	select {
	case <-event:
		return nil
	case <-c.timedOut:
		return context.DeadlineExceeded
	case <-c.caller.Done():
		return c.caller.Err()
	case <-stopped:
		return ErrClosed
	}
}
