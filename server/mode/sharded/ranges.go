package sharded

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/ranges"
)

// Options configure the Ranges of a member.
type Options struct {
	Repairs *deploy.Repairs // opens the stores

	Self     process.ID
	Dir      string // of the stores
	Protocol process.Protocol
	FS       core.FS
	Clock    core.Clock

	// Roster is what Save has saved last. Save makes a roster durable.
	Roster Roster
	Save   func(Roster) error

	// Election is the longest election timeout, and Timeout how long an operation is tried.
	Election, Timeout time.Duration
	// Uncertainty is how far this member's clock is from the true time at most. 0: what the kernel says.
	Uncertainty time.Duration

	// Relays, Full and Slow are those of ranges.Host.
	Relays, Full func(process.ID) bool
	Slow         func() bool
	// Resign has another member lead the meta group, if this one does.
	Resign func(context.Context) error

	// MayShard returns why the cluster cannot have ranges now.
	MayShard func() error
	// Coming are the settings with which the member shards the cluster as soon as it may; nil if it does not.
	Coming *ranges.Settings
	Log    *slog.Logger
}

// Ranges are the ranges of one member. Until the store is sharded, they only wait for that.
type Ranges struct {
	Options
	meta   *kv.Store
	node   *node.Node
	origin time.Time

	directory  atomic.Pointer[ranges.Directory]
	known      atomic.Int64 // see ranges.Node.Known
	operations operations
	here, all  atomic.Int64 // see Bytes
	leaderless atomic.Int64 // see Count

	replicaSet

	mu      sync.Mutex
	inbox   []func(*ranges.Node)
	wake    chan struct{} // buffers one wake-up
	changed atomic.Bool   // the node must re-read its Host

	kernel kernelClock // used only by run

	life     context.Context
	end      context.CancelFunc
	work     sync.WaitGroup
	failOnce sync.Once
	failed   chan struct{}
	err      error // set before failed is closed
}

// newRanges returns ranges that wait for Open.
func newRanges(o Options) *Ranges {
	r := &Ranges{Options: o, origin: core.GridPoint(o.Clock.Now()), failed: make(chan struct{})}
	r.wake, r.reconcile = make(chan struct{}, 1), make(chan struct{}, 1)
	r.life, r.end = context.WithCancel(context.Background())
	return r
}

// Start starts serving. The node was opened with the groups of Open, and with OnNote.
func (r *Ranges) Start(n *node.Node) {
	r.node = n
	r.work.Go(r.run)
	r.work.Go(r.reconcileLoop)
}

// Stop ends all work. Then the node can be closed, and after it the ranges.
func (r *Ranges) Stop() {
	r.end()
	r.work.Wait()
}

// Failed is closed when the ranges have failed; Err then says why.
func (r *Ranges) Failed() <-chan struct{} { return r.failed }

// Err returns why the ranges failed.
func (r *Ranges) Err() error {
	<-r.failed
	return r.err
}

func (r *Ranges) fail(err error) {
	r.failOnce.Do(func() {
		r.err = err
		close(r.failed)
	})
}

// Changed is called when the meta store or the leader of a group has changed.
func (r *Ranges) Changed() {
	r.changed.Store(true)
	signal(r.wake)
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// OnNote is node.Options.OnNote.
func (r *Ranges) OnNote(from process.ID, note []byte) error {
	p, err := ranges.DecodePacket(note)
	if err == nil && r.directory.Load() != nil { // Otherwise the sender retries.
		r.post(func(n *ranges.Node) { n.Receive(from, p) })
	}
	return err
}

// post gives the node an input.
func (r *Ranges) post(f func(*ranges.Node)) {
	r.mu.Lock()
	first := len(r.inbox) == 0
	r.inbox = append(r.inbox, f)
	r.mu.Unlock()
	if first {
		signal(r.wake)
	}
}

// Directory returns the directory as this member has applied it; nil if the store is not sharded.
func (r *Ranges) Directory() *ranges.Directory {
	p, d := r.meta.RangeState().RangeDescriptor, r.directory.Load()
	if p == nil || d != nil && d.Version >= p.Version {
		return d
	}
	next, err := ranges.DecodeDirectory(p.Directory)
	if err != nil {
		r.fail(err)
		return d
	}
	if r.directory.CompareAndSwap(d, next) {
		signal(r.reconcile)
	}
	return r.Directory()
}

func (r *Ranges) clock() time.Duration { return r.Clock.Since(r.origin) }

// run gives the node its inputs.
func (r *Ranges) run() {
	defer func() {
		if broken := recover(); broken != nil {
			r.fail(fmt.Errorf("ranges: %v\n%s", broken, debug.Stack()))
		}
		r.end()
		r.operations.stop()
	}()
	for r.Directory() == nil {
		select {
		case <-r.wake:
		case <-r.life.Done():
			return
		}
	}
	n := ranges.New(ranges.Config{Self: r.Self, Incarnation: rand.Uint64(), ElectionTimeout: r.Election,
		Timeout: r.Timeout, Log: r.Log.Info}, (*host)(r), r.clock())
	alarm := time.NewTimer(0)
	defer alarm.Stop()
	var inputs []func(*ranges.Node)
	for due := time.Duration(0); ; {
		select {
		case <-r.wake:
		case <-alarm.C:
			due = 0
		case <-r.life.Done():
			return
		}
		runtime.Gosched() // Let other goroutines add inputs first, for fewer and larger batches.
		r.mu.Lock()
		inputs, r.inbox = r.inbox, inputs[:0]
		r.mu.Unlock()
		if n.Advance(r.clock()); r.changed.Swap(false) {
			n.Refresh()
		}
		for _, f := range inputs {
			f(n)
		}
		clear(inputs)
		n.Flush()
		if known := n.Known(); r.known.Swap(known) != known && r.reconcileIdle.Swap(false) {
			signal(r.reconcile) // The sizes are changing.
		}
		if n.Due() != due {
			due = n.Due()
			alarm.Reset(due - r.clock())
		}
	}
}

// host is the ranges.Host of a member.
type host Ranges

func (h *host) Send(to process.ID, p *ranges.Packet) { h.node.Note(to, p, p.Large()) }
func (h *host) Connected(id process.ID) bool         { return h.node.Connected(id) }
func (h *host) Relays(id process.ID) bool            { return h.Options.Relays(id) }
func (h *host) Full(id process.ID) bool              { return h.Options.Full(id) }
func (h *host) Slow() bool                           { return h.Options.Slow() }

func (h *host) Home() ranges.MetaGroup {
	state := h.meta.RangeState()
	status, _ := h.node.Group(kv.MetaGroup).Status()
	home := ranges.MetaGroup{Directory: (*Ranges)(h).Directory(), Compacted: state.Compacted, Leader: status.Leader,
		Members: state.Members.Voters}
	home.Zones, home.Priorities = h.meta.Labels()
	if home.Leader == h.Self {
		home.Ending = h.meta.Ending()
	}
	return home
}

func (h *host) Replica(group uint32) (ranges.Replica, bool) {
	x, g := h.replica(group), h.node.Group(group)
	if x == nil || g == nil {
		return ranges.Replica{}, false
	}
	status, _ := g.Status()
	rep := ranges.Replica{RangeState: x.RangeState(), ID: x.id, Leader: status.Leader, Bytes: -1}
	if x.Measured() {
		rep.Bytes = x.InUse()
	}
	return rep, rep.RangeDescriptor != nil
}

func (h *host) RaftStatus(group uint32) process.Status {
	if g := h.node.Group(group); g != nil {
		return g.RaftStatus()
	}
	return ranges.NoStatus
}

func (h *host) LeaseSpans(lease int64) (kv.LeaseSpans, bool) { return h.meta.LeaseSpans(lease) }

func (h *host) Progress(group uint32) []process.Progress {
	if g := h.node.Group(group); g != nil {
		return g.Progress()
	}
	return nil
}

// A deadline is a context that needs no timer: a group looks at Err of its requests by itself.
type deadline struct {
	context.Context
	at time.Time
}

func (d *deadline) Err() error {
	if time.Now().After(d.at) {
		return context.DeadlineExceeded
	}
	return d.Context.Err()
}

func (h *host) Propose(group uint32, kind process.Kind, cmd []byte, done func(*kv.Result, error)) {
	answer := func(v any, err error) {
		result, ok := v.(*kv.Result)
		if !ok { // a Transfer has none
			result = new(kv.Result)
		}
		(*Ranges)(h).post(func(*ranges.Node) { done(result, err) })
	}
	if g := h.node.Group(group); g != nil {
		g.Submit(&deadline{h.life, time.Now().Add(h.Timeout)}, kind, cmd, answer)
	} else {
		answer(nil, node.ErrClosed)
	}
}

func (h *host) ReadIndex(group uint32, done func(error)) {
	answer := func(err error) { (*Ranges)(h).post(func(*ranges.Node) { done(err) }) }
	if g := h.node.Group(group); g != nil {
		g.ReadIndex(answer)
	} else {
		answer(node.ErrClosed)
	}
}

func (h *host) ReadCached(group uint32, q *kv.Query) (*kv.Answer, bool) {
	if x := h.replica(group); x != nil {
		return x.ReadCached(q)
	}
	return nil, false
}

func (h *host) Query(group uint32, q *kv.Query, done func(*kv.Answer, error)) {
	answer := func(a *kv.Answer, err error) { (*Ranges)(h).post(func(*ranges.Node) { done(a, err) }) }
	x := h.replica(group)
	if x == nil {
		answer(nil, kv.ErrClosed)
	} else if a, ok := x.ReadCached(q); ok {
		answer(a, nil)
	} else {
		go func() { answer(x.Query(q)) }() // a store that is closed waits for it
	}
}

func (h *host) Time() (earliest, latest time.Duration, ok bool) {
	return h.kernel.bounds(h.Clock.Date(), h.Uncertainty)
}

// hostError returns an error of the ranges as the etcd API knows it.
func hostError(err error) error {
	if errors.Is(err, ranges.ErrTimeout) {
		return node.ErrLost
	}
	if errors.Is(err, ranges.ErrClock) {
		return errClock
	}
	return err
}
