package etcd

import (
	"context"
	"sync"
	"time"
)

// A lazyDeadline is a context with a deadline that starts its timer only when Done is called. Every request has one,
// and most finish without anybody waiting for it.
type lazyDeadline struct {
	context.Context
	at time.Time // earlier than the parent's deadline, if that has one

	mu    sync.Mutex
	inner context.Context // nil until Done is called
	stop  context.CancelFunc
	over  bool
}

// withTimeout limits ctx to the server's request timeout. The caller must call stop when the request is done.
func (r *replica) withTimeout(ctx context.Context) (short context.Context, stop context.CancelFunc) {
	at := time.Now().Add(r.timeout())
	if d, ok := ctx.Deadline(); ok && !d.After(at) {
		return ctx, func() {}
	}
	b := &lazyDeadline{Context: ctx, at: at}
	return b, b.end
}

func (b *lazyDeadline) Deadline() (time.Time, bool) { return b.at, true }

func (b *lazyDeadline) Done() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.inner == nil {
		b.inner, b.stop = context.WithDeadline(b.Context, b.at)
		if b.over {
			b.stop()
		}
	}
	return b.inner.Done()
}

func (b *lazyDeadline) Err() error {
	b.mu.Lock()
	inner, over := b.inner, b.over
	b.mu.Unlock()
	switch {
	case inner != nil:
		return inner.Err()
	case b.Context.Err() != nil:
		return b.Context.Err()
	case over:
		return context.Canceled
	case !time.Now().Before(b.at):
		<-b.Done() // This fixes the error for later calls.
		return context.DeadlineExceeded
	}
	return nil
}

func (b *lazyDeadline) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.over = true
	if b.stop != nil {
		b.stop()
	}
}
