package etcd

import (
	"context"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const (
	// maxLatency is how long a write may take under full load where members may lie: there each request that
	// waits for long has its leader suspected.
	maxLatency = 500 * time.Millisecond
	// minInFlight are so few that they are taken on however slow the group is.
	minInFlight = 64
	// initialInFlight are taken on before it is known how fast it is.
	initialInFlight = 1024
)

// takeOn reports whether a request may begin now. If it may, the caller must call leave when it has ended.
func (s *Server) takeOn(r any) (leave func(), ok bool) {
	if !s.Byzantine {
		return func() {}, true
	}
	switch r.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.TxnRequest, *pb.LeaseGrantRequest:
		began := time.Now()
		return func() { s.intake.Leave(began, time.Now()) }, s.intake.Enter(began)
	}
	return func() {}, true
}

// A lazyDeadline context is that of a request, ended after the timeout of the server.
// Each request has one, and most are decided without anybody waiting for its
// end: so it takes a timer only when somebody does.
type lazyDeadline struct {
	context.Context
	at time.Time // before the deadline that the request came with, if it has any

	mu    sync.Mutex
	inner context.Context // nil: nobody waits
	stop  context.CancelFunc
	over  bool
}

// withTimeout returns ctx, ended after the timeout of the server if it goes on longer.
// The caller must call stop when the request is done.
func (s *Server) withTimeout(ctx context.Context) (short context.Context, stop context.CancelFunc) {
	at := time.Now().Add(s.timeout())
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
		<-b.Done() // so that it does not change any more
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
