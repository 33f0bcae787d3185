package core

import (
	"context"
	"sync"
)

// A Lifecycle runs the background tasks of a member, and records its first failure.
type Lifecycle struct {
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	closed sync.Once

	failOnce sync.Once
	failed   chan struct{}
	err      error // set before failed is closed
}

// NewLifecycle returns a Lifecycle without tasks.
func NewLifecycle() *Lifecycle {
	l := &Lifecycle{failed: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Go runs a task in a goroutine. Its context ends with Close.
func (l *Lifecycle) Go(task func(context.Context)) { l.tasks.Go(func() { task(l.ctx) }) }

// Fail records that the member cannot continue. Only the first error is kept.
func (l *Lifecycle) Fail(err error) {
	l.failOnce.Do(func() {
		l.err = err
		close(l.failed)
	})
}

// Failed is closed by the first call of Fail.
func (l *Lifecycle) Failed() <-chan struct{} { return l.failed }

// Err returns the first failure, or nil.
func (l *Lifecycle) Err() error {
	select {
	case <-l.failed:
		return l.err
	default:
		return nil
	}
}

// Close cancels the tasks, calls release, and then waits for the tasks, since some return only when their listener is
// closed. Later calls return nil.
func (l *Lifecycle) Close(release func() error) (err error) {
	l.closed.Do(func() {
		l.cancel()
		err = release()
		l.tasks.Wait()
	})
	return err
}
