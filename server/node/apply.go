package node

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
)

// An applier is the only goroutine that changes a group's state machine. It executes its tasks in the order in which
// the event loop submits them.
type applier struct {
	g       *Group
	mu      sync.Mutex
	work    sync.Cond
	tasks   []task
	reads   []pendingRead // confirmed reads whose index is not applied yet
	applied uint64
	closed  bool
	ended   chan struct{}

	deferredBytes int // of the tasks added by commitDeferred

	appliedBytes atomic.Int64 // of all commands applied since the start
	applying     busyTimer

	// Owned by the applier's goroutine.
	session    uint64 // the ID of this member's session
	entries    []process.Entry
	batchBytes int           // bytes of their commands
	sinceSync  uint64        // entries
	sinceSize  int           // bytes of them
	sinceTime  time.Duration // when the last checkpoint began
	syncing    chan struct{} // closed when the running sync ends; nil if there is none

	staggerEntries uint64 // see stagger
	staggerBytes   int
}

// A task is a run of entries to apply, or a function to call between entries.
type task struct {
	entries []process.Entry
	do      func()
}

type pendingRead struct {
	index uint64
	batch *readBatch
}

const (
	// maxApply bounds the entries applied at once: enough to share the cost of
	// a batch of the storage engine, few enough not to delay reads.
	maxApply = 1024
	// maxApplyBytes bounds their commands: a batch is held in memory as a whole.
	maxApplyBytes = 4 << 20
	// maxDeferredBytes of commands make a batch that is worth applying; see commitDeferred.
	maxDeferredBytes = 256 << 10
)

func (a *applier) start(g *Group) {
	a.g, a.ended, a.applied = g, make(chan struct{}), g.machine.State().Index
	a.work.L = &a.mu
	a.stagger()
	go a.run()
}

func (a *applier) commit(es []process.Entry) { a.submit(task{entries: es}) }

// commitDeferred is like commit, but wakes the applier only after a heartbeat interval or for a full batch. Each batch
// has a fixed cost, and starts with a cold CPU cache.
func (a *applier) commitDeferred(es []process.Entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tasks = append(a.tasks, task{entries: es}); len(a.tasks) == 1 {
		a.deferredBytes = 0
		time.AfterFunc(a.g.n.o.Config.Heartbeat, a.work.Signal)
	}
	for i := range es {
		a.deferredBytes += len(es[i].Req.Cmd)
	}
	if a.deferredBytes >= maxDeferredBytes || len(a.reads) > 0 {
		a.work.Signal()
	}
}

func (a *applier) submit(t task) {
	a.mu.Lock()
	a.tasks = append(a.tasks, t)
	a.mu.Unlock()
	a.work.Signal()
}

// call runs f on the applier's goroutine and waits for it. It returns false if the applier has stopped.
func (a *applier) call(f func()) bool {
	done := make(chan struct{})
	a.submit(task{do: func() { f(); close(done) }})
	select {
	case <-done:
		return true
	case <-a.ended:
		return false
	}
}

// load replaces the machine's state with the staged snapshot, and waits for it. It returns false if the applier has
// failed.
func (a *applier) load() bool {
	return a.call(func() {
		if err := a.g.machine.Load(); err != nil {
			panic(fmt.Errorf("load a snapshot: %w", err))
		}
		a.advance(a.g.machine.State().Index)
	})
}

// await answers a batch of reads once index is applied.
func (a *applier) await(index uint64, b *readBatch) {
	a.mu.Lock()
	late := index > a.applied
	if late {
		a.reads = append(a.reads, pendingRead{index, b})
		a.work.Signal() // Deferred entries must not delay a read.
	}
	a.mu.Unlock()
	if !late {
		b.finish(readResult{index: index})
	}
}

// panicError converts a recovered value to an error. An I/O error explains itself, and a bug also gets the stack trace.
func panicError(r any) error {
	err, ok := r.(error)
	var mistake runtime.Error
	if !ok || errors.As(err, &mistake) {
		return fmt.Errorf("%v\n%s", r, debug.Stack())
	}
	return err
}

func (a *applier) run() {
	defer close(a.ended)
	defer func() {
		if r := recover(); r != nil {
			a.g.n.fail(fmt.Errorf("group %d: apply: %w", a.g.id, panicError(r)))
		}
		if a.syncing != nil {
			<-a.syncing
		}
	}()
	var tasks []task
	for {
		a.mu.Lock()
		for len(a.tasks) == 0 && !a.closed {
			a.work.Wait()
		}
		if len(a.tasks) == 0 {
			a.mu.Unlock()
			return
		}
		tasks, a.tasks = a.tasks, tasks[:0]
		a.mu.Unlock()
		for i := range tasks {
			t := &tasks[i]
			for j := range t.entries {
				a.addToBatch(&t.entries[j])
			}
			if t.do != nil || i == len(tasks)-1 {
				a.apply()
			}
			if t.do != nil {
				t.do()
			}
		}
		clear(tasks)
	}
}

// addToBatch adds an entry to the next batch, and applies the batch if it is full.
func (a *applier) addToBatch(e *process.Entry) {
	a.entries = append(a.entries, *e)
	a.batchBytes += len(e.Req.Cmd)
	if len(a.entries) >= maxApply || a.batchBytes >= maxApplyBytes {
		a.apply()
	}
}

// apply applies the batch and completes the requests and reads that wait for it.
func (a *applier) apply() {
	es := a.entries
	if len(es) == 0 {
		return
	}
	g := a.g
	if m, ok := g.machine.(process.Selective); ok && !g.req.direct {
		m.SelectResults(a.session) // See result.
	}
	a.applying.start(g.n.clock())
	g.machine.Apply(es, func(i int, result any) { a.result(&es[i], result) })
	last, took := es[len(es)-1].Index, a.applying.stop(g.n.clock())
	if hook := g.n.o.Hooks.Applied; hook != nil {
		hook(g.id, len(es), last, took)
	}
	a.sinceSize += a.batchBytes
	a.appliedBytes.Add(int64(a.batchBytes))
	a.batchBytes = 0
	a.sinceSync += uint64(len(es))
	a.entries = es[:0]
	clear(es)
	a.advance(last)
	a.compact()
}

// result completes the request of an applied entry, if this member submitted it.
func (a *applier) result(e *process.Entry, result any) {
	g := a.g
	if !g.req.direct && e.Req.Kind == process.Session && e.Req.Client == g.req.sessionNonce.Load() && a.session == 0 {
		a.session = e.Index
		g.enqueue(func(in *inbox) { in.session = e.Index })
		return
	}
	if g.req.direct {
		if e.By == g.n.o.Self || e.Own {
			g.req.finish(g, g.req.callBySeq(e.Req.Seq), result, nil)
		}
		return
	}
	if e.Req.Client != a.session || a.session == 0 || e.Req.Kind == process.Session {
		return
	}
	c := g.req.callBySeq(e.Req.Seq)
	if c == nil {
		return
	}
	if s, ok := result.(process.Skipped); ok && s.Skipped() {
		// The request was part of a snapshot from another member, or the session is closed. Either way, its outcome is
		// unknown.
		a.session = 0
		g.enqueue(func(in *inbox) { in.reopen = true })
		g.req.finish(g, c, nil, ErrLost)
		return
	}
	g.req.finish(g, c, result, nil)
}

// advance sets the applied index and completes the reads that waited for it.
func (a *applier) advance(index uint64) {
	a.g.applied.Store(index)
	a.mu.Lock()
	a.applied = index
	var ready []pendingRead
	rest := a.reads[:0]
	for _, w := range a.reads {
		if w.index <= index {
			ready = append(ready, w)
		} else {
			rest = append(rest, w)
		}
	}
	clear(a.reads[len(rest):])
	a.reads = rest
	a.mu.Unlock()
	for _, w := range ready {
		w.batch.finish(readResult{index: w.index})
	}
}

// checkpoint makes the machine's state durable in the background, so that the log can be truncated. It does nothing if
// a checkpoint is in progress.
func (a *applier) checkpoint() {
	if a.syncing != nil {
		select {
		case <-a.syncing:
			a.syncing = nil
		default:
			return
		}
	}
	a.sinceSync, a.sinceSize, a.sinceTime = 0, 0, a.g.n.clock()
	a.syncing = make(chan struct{})
	go a.sync(a.syncing)
}

const (
	// syncPasses bounds how often the state is synced for one checkpoint. The first pass may take a second, and the
	// entries applied meanwhile would have to be rewritten with the checkpoint. Later passes are much shorter.
	syncPasses = 3
	// syncedBytes is how many bytes of commands may be left for the checkpoint.
	syncedBytes = 4 << 20
)

// sync makes the state durable and then asks the process for a checkpoint.
func (a *applier) sync(done chan struct{}) {
	defer close(done)
	var s process.State
	for pass := 0; pass < syncPasses; pass++ {
		before, err := a.appliedBytes.Load(), error(nil)
		if s, err = a.g.machine.Sync(); err != nil {
			a.g.n.fail(fmt.Errorf("group %d: save the state: %w", a.g.id, err))
			return
		}
		if a.appliedBytes.Load()-before < syncedBytes {
			break
		}
	}
	a.g.enqueue(func(in *inbox) { in.compact = &s })
}

// stage reads a snapshot from another member, without loading it.
func (a *applier) stage(body io.Reader) (s process.State, err error) {
	err = ErrClosed
	a.call(func() { s, err = a.g.machine.Stage(body) })
	return s, err
}

// close stops the applier after its remaining tasks, and fails the reads that still wait.
func (a *applier) close() {
	a.mu.Lock()
	a.closed = true
	a.mu.Unlock()
	a.work.Signal()
	<-a.ended
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range a.reads {
		w.batch.finish(readResult{err: ErrClosed})
	}
	a.reads = nil
}
