package sharded

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/kv"
	"althing/server/node"
	"althing/server/ranges"
)

// This file implements etcd.Ranges.

var errClock = status.Error(codes.Unavailable, "etcdserver: the uncertainty of this member's clock is unknown: "+
	"ask another member, and synchronize the clock or start this one with --clock-uncertainty")

func (r *Ranges) Write(op kv.Op, done func(*kv.Result)) { r.operate((*ranges.Node).Write, op, done) }
func (r *Ranges) Read(op kv.Op, done func(*kv.Result))  { r.operate((*ranges.Node).Read, op, done) }

func (r *Ranges) operate(do func(*ranges.Node, kv.Op, func(*kv.Result)), op kv.Op, done func(*kv.Result)) {
	place, err := r.operations.begin(done)
	if err != nil {
		done(&kv.Result{Err: err})
		return
	}
	r.post(func(n *ranges.Node) {
		do(n, op, func(result *kv.Result) {
			if r.known.Store(n.Known()); result.Err != nil {
				result = &kv.Result{Err: hostError(result.Err)}
			}
			r.operations.end(place)
			done(result)
		})
	})
}

// maxOperations bounds the operations in flight. Further ones are refused.
const maxOperations = 1 << 14

// operations are those in flight. Each is answered even if the node stops, because its caller has no timeout.
type operations struct {
	mu      sync.Mutex
	done    []func(*kv.Result) // nil: the slot is free
	free    []int
	stopped bool
}

func (o *operations) begin(done func(*kv.Result)) (place int, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch n := len(o.free); {
	case o.stopped:
		return 0, node.ErrClosed
	case n > 0:
		place, o.free = o.free[n-1], o.free[:n-1]
		o.done[place] = done
	case len(o.done) == maxOperations:
		return 0, node.ErrBusy
	default:
		place, o.done = len(o.done), append(o.done, done)
	}
	return place, nil
}

func (o *operations) end(place int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.done[place], o.free = nil, append(o.free, place)
}

// stop fails all operations. The node has no more inputs.
func (o *operations) stop() {
	o.mu.Lock()
	o.stopped = true
	o.mu.Unlock()
	for _, done := range o.done {
		if done != nil {
			done(&kv.Result{Err: node.ErrClosed})
		}
	}
}

// call starts an operation in the node, and waits for its result.
func call[T any](ctx context.Context, r *Ranges, begin func(n *ranges.Node, done func(T, error))) (v T, err error) {
	type outcome struct {
		v   T
		err error
	}
	c := make(chan outcome, 1)
	r.post(func(n *ranges.Node) {
		begin(n, func(v T, err error) {
			r.known.Store(n.Known())
			c <- outcome{v, err}
		})
	})
	select {
	case o := <-c:
		return o.v, hostError(o.err)
	case <-ctx.Done():
		return v, ctx.Err()
	case <-r.life.Done():
		return v, node.ErrClosed
	}
}

func (r *Ranges) Known() int64 { return r.known.Load() }

func (r *Ranges) Present(ctx context.Context) (int64, error) {
	return call(ctx, r, (*ranges.Node).CurrentRevision)
}

func (r *Ranges) LeaseKeys(ctx context.Context, t kv.LeaseSpans) ([][]byte, error) {
	return call(ctx, r, func(n *ranges.Node, done func([][]byte, error)) { n.LeaseKeys(t, done) })
}

func (r *Ranges) Keys(ctx context.Context, revision int64, f func(*kv.KeyValue) error) error {
	type page struct {
		kvs  []kv.KeyValue
		rest kv.Span
	}
	for span := kv.AllKeys; !span.Empty(); {
		p, err := call(ctx, r, func(n *ranges.Node, done func(page, error)) {
			n.Page(span, revision, func(kvs []kv.KeyValue, rest kv.Span, err error) { done(page{kvs, rest}, err) })
		})
		for i := 0; err == nil && i < len(p.kvs); i++ {
			err = f(&p.kvs[i])
		}
		if err != nil {
			return err
		}
		span = p.rest
	}
	return nil
}

func (r *Ranges) Compacted() int64         { return r.Directory().Compacted }
func (r *Ranges) Bytes() (here, all int64) { return r.here.Load(), r.all.Load() }
func (r *Ranges) Hull(s kv.Span) kv.Span   { return r.Directory().Hull(s) }

func (r *Ranges) Stores() (all []*kv.Store) {
	for _, x := range r.allReplicas() {
		all = append(all, x.Store)
	}
	return all
}

func (r *Ranges) Source(ctx context.Context, s kv.Span, prev bool) kv.EventLog {
	return &source{r: r, ctx: ctx, span: s, prev: prev}
}

// A source is the event log of a span.
type source struct {
	r    *Ranges
	ctx  context.Context
	span kv.Span
	prev bool

	mu    sync.Mutex
	quiet time.Time // until then the span is not asked for later revisions
	at    int64     // later than this one
}

// quietTime is the pause after a read that found no event. Each read costs the ranges a round, and while other keys
// are written there is always a later revision.
const quietTime = 5 * time.Millisecond

func (s *source) Revisions() (current, compacted int64) {
	current, compacted = s.r.meta.Revisions()
	return max(current, s.r.Known()), compacted
}

func (s *source) Changed() (int64, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, later := s.r.Known(), make(chan struct{})
	if left := time.Until(s.quiet); left > 0 {
		time.AfterFunc(left, func() { close(later) })
		return s.at, later
	}
	s.r.post(func(n *ranges.Node) {
		n.Await(known, func() {
			s.r.known.Store(n.Known())
			close(later)
		})
	})
	return known, later
}

func (s *source) Events(from, to int64, _ int) (cs []kv.Change, next int64, err error) {
	type events struct {
		changes []kv.Change
		through int64
	}
	from = max(from, 2) // Revision 2 is the first with an event.
	if _, compacted := s.Revisions(); from < compacted {
		return nil, from, kv.ErrCompacted
	}
	if from > to {
		return nil, from, nil
	}
	e, err := call(s.ctx, s.r, func(n *ranges.Node, done func(events, error)) {
		n.Events(ranges.Feed{Span: s.span, From: from, To: to, Prev: s.prev},
			func(changes []kv.Change, through int64, err error) { done(events{changes, through}, err) })
	})
	if err == nil && len(e.changes) == 0 && e.through >= to {
		s.mu.Lock()
		s.quiet, s.at = time.Now().Add(quietTime), to
		s.mu.Unlock()
	}
	return e.changes, max(from, e.through+1), err
}

// HandOver transfers the leadership of the groups that this member leads, before it stops.
func (r *Ranges) HandOver(ctx context.Context) {
	if r.Directory() == nil {
		return
	}
	r.post((*ranges.Node).Retire)
	for group := range r.allReplicas() {
		g := r.node.Group(group)
		if g == nil {
			continue
		}
		for st, changed := g.Status(); st.Leader == r.Self && r.hasSuccessor(g); st, changed = g.Status() {
			select {
			case <-changed:
			case <-time.After(reconcileEvery):
			case <-ctx.Done():
				return
			}
		}
	}
}

// hasSuccessor reports whether another voter of a group that this member leads is connected.
func (r *Ranges) hasSuccessor(g *node.Group) bool {
	for _, p := range g.Progress() {
		if !p.Learner && r.node.Connected(ranges.NodeOf(p.ID)) {
			return true
		}
	}
	return false
}
