package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"althing/process"
	"althing/retry"
)

// A readBatch is one ReadIndex request. It serves all barriers that started before the loop took it from the inbox.
type readBatch struct {
	id uint64
	attempt

	once   sync.Once
	result readResult
	done   chan struct{} // closed when result is set
	woken  chan struct{} // closed with done, or by alarm
	alarm  *time.Timer   // nil: nobody waits
	then   []func(error)
}

// contextCheckDelay is how long a barrier may wait without watching its context. Watching takes timers and several
// allocations, which would cost more than the rest of the read, and nearly all reads finish sooner.
const contextCheckDelay = 50 * time.Millisecond

// awaited prepares a batch for a goroutine that waits for it.
func (b *readBatch) awaited() {
	if b.alarm == nil {
		b.done, b.woken = make(chan struct{}), make(chan struct{})
		b.alarm = time.AfterFunc(contextCheckDelay, func() { close(b.woken) })
	}
}

// finish answers the barriers. Only the first call counts.
func (b *readBatch) finish(d readResult) {
	b.once.Do(func() {
		for _, then := range b.then {
			then(d.err)
		}
		if b.result = d; b.alarm == nil {
			return
		}
		close(b.done)
		if b.alarm.Stop() {
			close(b.woken)
		}
	})
}

func (b *readBatch) wait(ctx context.Context) readResult {
	<-b.woken
	select {
	case <-b.done:
		return b.result
	default:
	}
	select {
	case <-b.done:
		return b.result
	case <-ctx.Done():
		return readResult{err: ctx.Err()}
	}
}

type readResult struct {
	index uint64
	err   error
}

// readRetry paces the retries of unanswered reads. It is fast, because reads are cheap and idempotent.
var readRetry = retry.Policy{Initial: 200 * time.Millisecond, Max: 2 * time.Second, Multiplier: 2, Jitter: 0.25}

func (g *Group) barrier(ctx context.Context) (uint64, error) {
	began := g.n.clock()
	d := g.awaitReadIndex(ctx)
	if hook := g.n.o.Hooks.Done; hook != nil && d.err != ErrClosed {
		hook(g.id, process.Read, g.n.clock()-began, d.err)
	}
	return d.index, d.err
}

// ReadIndex is Barrier without a goroutine and without a time limit. done is called once, and must be quick.
func (g *Group) ReadIndex(done func(error)) {
	join := func(in *inbox) {
		b := in.nextRead()
		b.then = append(b.then, done)
	}
	if g.n.closing.Load() || !g.enqueue(join) {
		done(ErrClosed)
	}
}

// nextRead returns the batch that the loop will submit next.
func (in *inbox) nextRead() *readBatch {
	if in.read == nil {
		in.read = new(readBatch)
	}
	return in.read
}

// awaitReadIndex joins the next read batch and waits for it.
func (g *Group) awaitReadIndex(ctx context.Context) readResult {
	var b *readBatch
	join := func(in *inbox) {
		b = in.nextRead()
		b.awaited()
	}
	if g.n.closing.Load() || !g.enqueue(join) {
		return readResult{err: ErrClosed}
	}
	return b.wait(ctx)
}

// processReads handles the replies to earlier reads, and submits the new barriers as one read.
func (g *Group) processReads(in *inbox) {
	r := &g.req
	for _, s := range in.served {
		for _, id := range s.ids {
			if b := r.reads[id]; b != nil {
				delete(r.reads, id)
				g.app.await(s.index, b)
			}
		}
	}
	if b := in.read; b != nil {
		r.readSeq++
		b.id = r.readSeq
		r.reads[b.id] = b
		g.submitReads([]*readBatch{b})
	}
}

// serve passes a confirmed read index to the members that asked for it.
func (g *Group) serve(reqs []process.Request, index uint64) {
	for i := range reqs {
		q := &reqs[i]
		if process.ID(q.Client) != g.n.o.Self {
			g.n.transport.Send(process.ID(q.Client), frameReadIndex, g.id, &readIndexReply{index, []uint64{q.Seq}})
		} else if b := g.req.reads[q.Seq]; b != nil {
			delete(g.req.reads, q.Seq)
			g.app.await(index, b)
		}
	}
}

func (g *Group) submitReads(bs []*readBatch) {
	reqs := make([]process.Request, len(bs))
	for i, b := range bs {
		b.begin(g.now, readRetry)
		reqs[i] = process.Request{Kind: process.Read, Client: uint64(g.n.o.Self), Seq: b.id}
	}
	g.submitAll(reqs)
}

func (g *Group) retryReads(leaderChanged bool) {
	var due []*readBatch
	for _, b := range g.req.reads {
		if leaderChanged || b.next <= g.now {
			due = append(due, b)
		}
	}
	if len(due) > 0 {
		slices.SortFunc(due, func(a, b *readBatch) int { return cmp.Compare(a.id, b.id) })
		g.submitReads(due)
	}
}
