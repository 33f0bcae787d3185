package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/retry"
	"althing/server/node/recordcache"
)

// LeaderlessOptions are what the node needs to run a process.Store.
type LeaderlessOptions struct {
	Protocol process.Protocol
	Config   process.Config // Self and FrameBytes are those of the node
	// Group is the one that this member founds; empty if it has run before, or joins.
	Group process.Group
	// Records are those of a process.Keeper, and CacheBytes how much of them is kept in memory. The node closes them.
	Records    Records
	CacheBytes int64
}

// Records are the data of a process.Keeper in a database. Any goroutine may call the methods.
type Records interface {
	// Read returns what is under a key; nil if nothing is.
	Read(key string) ([]byte, error)
	// Quick reports whether Read rarely waits for a disk, because all records fit into memory.
	Quick() bool
	// Apply makes changes, in order. They need not be durable.
	Apply(changes []Change) error
	// Scan returns records as process.Scanned has them, and the part of the range that it did not read.
	Scan(r process.Range) ([]process.Record, process.Range, error)
	// Sync makes durable what was applied before.
	Sync() error
	Close() error
}

// A RunReader is Records that read neighbours faster together than one by one.
type RunReader interface {
	// ReadRun returns one record for each key. The keys ascend.
	ReadRun(keys []string) ([]process.Record, error)
}

// A Change is what one save changes: records, or all those of a range.
type Change struct {
	Records []process.Record
	Erase   *process.Range
}

// A LeaderlessReplica is one replica of a process.Store: it answers requests by itself and has no common log. If it is a
// process.Keeper, its data are Records.
//
// One goroutine steps the process. Records are read by others, meanwhile, and written by another one once the log
// has them: so the database is never ahead of the log.
type LeaderlessReplica struct {
	id     uint32
	n      *Node
	o      LeaderlessOptions
	proc   process.Process
	keeper process.Keeper // nil: the process has its data itself
	keys   Keys           // nil: members trust each other

	mu          sync.Mutex
	room        sync.Cond // the loop took the inbox
	in          leaderlessInbox
	inboxClosed bool
	wakeup      chan struct{} // holds one wake-up
	awaitedLSN  atomic.Uint64 // the LSN that the store waits for, 0 if none
	overloaded  atomic.Bool   // so much is under way that nothing new is taken on
	dirty       atomic.Int64  // bytes of records that the database does not have yet

	// The loop.
	out          process.Output
	spare        leaderlessInbox
	scratchInput process.Input // these three are here to save an allocation for each input
	needed       []string
	record       leaderlessRecord
	now          time.Duration
	date         time.Duration                       // what the process is told: the time since 1970
	timers       [process.MaxTimer + 1]time.Duration // when each fires; 0: not set
	held         walGate[outgoing]
	lsn          uint64 // of the last save
	needsFlush   bool
	loopback     queue[process.Msg]
	lastUnsigned process.Msg // the last that was signed,
	lastSigned   process.Msg // and with its signature
	cache        *recordcache.Cache
	records      *recordIO
	marked       uint64 // LSN of the record that becomes a checkpoint when the records are durable; 0: none
	logged       int64  // bytes of records written since the last checkpoint
	calls        map[uint64]*leaderlessCall
	seq          uint64

	replay      []Change // read from the log at the start, and not yet applied
	replayBytes int

	pending atomic.Int64
	rpc     peerRPC
	app     atomic.Pointer[Answerer] // of the application

	dateSource atomic.Pointer[func() time.Duration] // see SetDate
}

// leaderlessInbox is what came since the loop looked last.
type leaderlessInbox struct {
	usage       peerUsage // of msgs
	msgs        []received
	calls       []*leaderlessCall
	abandoned   []*leaderlessCall // nobody waits for them any more
	loaded      []process.Record
	runs        [][]process.Record // loaded, too; see leastRun
	scanned     []scanResult
	inspections []func(process.Process)
	synced      uint64 // the records are durable that were written up to this LSN
	stop        bool
}

type leaderlessCall struct {
	kind process.Kind
	cmd  []byte
	seq  uint64 // given by the loop
	done chan outcome
}

type outcome struct {
	data []byte
	err  error
}

// maxWaiting bounds the records that inputs wait for: beyond it, messages wait in their connections.
const maxWaiting = 8192

func (n *Node) newLeaderless(id uint32, o LeaderlessOptions) *LeaderlessReplica {
	o.Config.Self, o.Config.FrameBytes = n.o.Self, n.o.Config.FrameBytes
	s := &LeaderlessReplica{id: id, n: n, o: o, proc: o.Protocol.New(o.Config), wakeup: make(chan struct{}, 1),
		calls: make(map[uint64]*leaderlessCall), seq: rand.Uint64() >> 16, cache: recordcache.New(o.CacheBytes)}
	s.room.L = &s.mu
	s.out.Chooser = rand.IntN
	s.rpc.n, s.rpc.group = n, id
	s.keeper, _ = s.proc.(process.Keeper)
	if n.o.Keys != nil && o.Protocol.Facts.Faults == process.Byzantine {
		s.keys = n.o.Keys(id)
	}
	s.records = newRecordIO(s)
	answer := Answerer(s.answer)
	s.rpc.answerer.Store(&answer)
	return s
}

// Leaderless returns a store, nil if the node does not have it.
func (n *Node) Leaderless(id uint32) *LeaderlessReplica { return n.leaderless[id] }

// An UnsureError says that a request was begun, and that nobody knows whether it was or will be done.
type UnsureError struct{ Text string }

func (e *UnsureError) Error() string { return "node: outcome unknown: " + e.Text }

// Is makes an UnsureError an ErrLost.
func (e *UnsureError) Is(err error) bool { return err == ErrLost }

// Do has a request done, here or by the node that this one names. The errors are those of Group.Submit.
func (s *LeaderlessReplica) Do(ctx context.Context, kind process.Kind, cmd []byte) ([]byte, error) {
	data, err := s.do(ctx, kind, cmd)
	for try := 1; try <= maxForwards; try++ {
		var e *RefusedError
		if !errors.As(err, &e) || e.Why != process.NotLeader || e.Leader == 0 || e.Leader == s.n.o.Self {
			break
		}
		if data, err = s.forward(ctx, e.Leader, kind, cmd); !errors.Is(err, errUnreachable) {
			continue
		}
		pause := time.NewTimer(forwardBackoff.Delay(try+1, rand.Float64()))
		select {
		case <-pause.C: // until then the process may name another node
			data, err = s.do(ctx, kind, cmd)
		case <-ctx.Done():
			pause.Stop()
			return nil, errors.Join(ctx.Err(), err)
		}
	}
	return data, err
}

// maxForwards bounds how often a request is passed on: for four seconds, twice as long as processes take to notice that a
// node is down. repass is the pause after each.
const maxForwards = 20

var forwardBackoff = retry.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Multiplier: 2, Jitter: 0.25}

// errUnreachable says that the node that a request is for cannot be reached.
var errUnreachable = &RefusedError{Why: process.TooFew, Text: "the node that the request is for cannot be reached"}

// do has the process of this node do a request.
func (s *LeaderlessReplica) do(ctx context.Context, kind process.Kind, cmd []byte) ([]byte, error) {
	if s.pending.Add(1) > int64(s.n.o.Pending) || s.overloaded.Load() {
		s.pending.Add(-1)
		return nil, ErrBusy
	}
	defer s.pending.Add(-1)
	c := &leaderlessCall{kind: kind, cmd: cmd, done: make(chan outcome, 1)}
	if !s.enqueue(func(in *leaderlessInbox) { in.calls = append(in.calls, c) }) {
		return nil, ErrClosed
	}
	select {
	case o := <-c.done:
		return o.data, o.err
	case <-ctx.Done():
		s.enqueue(func(in *leaderlessInbox) { in.abandoned = append(in.abandoned, c) })
		return nil, errors.Join(ctx.Err(), ErrLost)
	}
}

// How the question of another node was answered.
const (
	forwardDone byte = iota
	forwardRefused
	forwardUnsure
	forwardFailed
)

// forApp is the first byte of a question between applications; others are the kinds of requests.
const forApp = 0xff

// Answer has f answer the questions of other members from now on.
func (s *LeaderlessReplica) Answer(f Answerer) { s.app.Store(&f) }

// SetDate has the process take the time since 1970 from f instead of the system clock. f may run back when a wrong
// clock is corrected, so this is only for processes that use the time for timestamps and not to measure timeouts.
func (s *LeaderlessReplica) SetDate(f func() time.Duration) { s.dateSource.Store(&f) }

// Ask has the application of another member answer a question.
func (s *LeaderlessReplica) Ask(ctx context.Context, to process.ID, text []byte) ([]byte, error) {
	return s.rpc.ask(ctx, to, append([]byte{forApp}, text...))
}

// forward has another node do a request.
func (s *LeaderlessReplica) forward(ctx context.Context, to process.ID, kind process.Kind, cmd []byte) ([]byte, error) {
	reply, err := s.rpc.ask(ctx, to, append([]byte{byte(kind)}, cmd...))
	switch {
	case errors.Is(err, ErrNotAsked), errors.Is(err, ErrEarlier):
		return nil, errUnreachable
	case err != nil:
		return nil, errors.Join(err, ErrLost)
	}
	d := wire.Decoder{B: reply}
	how, why, leader := d.Byte(), process.Reason(d.Byte()), process.ID(d.Uint())
	switch {
	case d.Bad:
		return nil, errFrame
	case how == forwardDone:
		return d.B, nil
	case how == forwardRefused:
		return nil, &RefusedError{Why: why, Leader: leader, Text: string(d.B)}
	case how == forwardUnsure:
		return nil, &UnsureError{string(d.B)}
	}
	return nil, errors.Join(errors.New(string(d.B)), ErrLost)
}

// answer does a request for another node.
func (s *LeaderlessReplica) answer(ctx context.Context, from process.ID, question []byte) []byte {
	if len(question) == 0 {
		return nil
	}
	if question[0] == forApp {
		if f := s.app.Load(); f != nil {
			return (*f)(ctx, from, question[1:])
		}
		return nil
	}
	if s.keys != nil { // the process would take it for a request of this node, and sign for it
		return append([]byte{forwardFailed, 0, 0}, "members that may lie do not pass requests on"...)
	}
	data, err := s.do(ctx, process.Kind(question[0]), question[1:])
	var refused *RefusedError
	var unsure *UnsureError
	switch {
	case err == nil:
		return append([]byte{forwardDone, 0, 0}, data...)
	case errors.As(err, &refused):
		b := wire.AppendUints([]byte{forwardRefused, byte(refused.Why)}, uint64(refused.Leader))
		return append(b, refused.Text...)
	case errors.Is(err, ErrBusy):
		return []byte{forwardRefused, byte(process.Busy), 0}
	case errors.As(err, &unsure):
		return append([]byte{forwardUnsure, 0, 0}, unsure.Text...)
	}
	return append([]byte{forwardFailed, 0, 0}, err.Error()...)
}

// Look has f see the process between two steps. f must not change it, nor keep it.
func (s *LeaderlessReplica) Look(f func(process.Process)) error {
	done := make(chan struct{})
	if !s.enqueue(func(in *leaderlessInbox) {
		in.inspections = append(in.inspections, func(p process.Process) { f(p); close(done) })
	}) {
		return ErrClosed
	}
	select {
	case <-done:
		return nil
	case <-s.n.ctx.Done():
		return ErrClosed
	case <-s.n.failed:
		return ErrClosed
	}
}

// Scan returns records of a range, as process.Scanned has them: all that were written before the call.
func (s *LeaderlessReplica) Scan(ctx context.Context, r process.Range) ([]process.Record, process.Range, error) {
	if s.keeper == nil {
		return nil, process.Range{}, errors.New("node: this store has no records")
	}
	c := make(chan scanResult, 1)
	if err := s.Look(func(process.Process) { s.scan(r, func(x scanResult) { c <- x }) }); err != nil {
		return nil, process.Range{}, err
	}
	select {
	case x := <-c:
		return x.records, x.rest, nil
	case <-ctx.Done():
		return nil, process.Range{}, ctx.Err()
	case <-s.n.ctx.Done():
		return nil, process.Range{}, ErrClosed
	case <-s.n.failed:
		return nil, process.Range{}, ErrClosed
	}
}

// Unapplied returns the bytes of records that are in the log, and not yet in the database.
func (s *LeaderlessReplica) Unapplied() int64 { return s.dirty.Load() }

// Keeps reports whether the data are records of this node, and not in the process.
func (s *LeaderlessReplica) Keeps() bool { return s.keeper != nil }

// Pending returns the number of requests of this node that are not yet done.
func (s *LeaderlessReplica) Pending() int { return int(s.pending.Load()) }

// enqueue puts something into the inbox and wakes the loop. It returns false if the loop has ended.
func (s *LeaderlessReplica) enqueue(put func(*leaderlessInbox)) bool {
	s.mu.Lock()
	if s.inboxClosed {
		s.mu.Unlock()
		return false
	}
	put(&s.in)
	s.mu.Unlock()
	s.wake()
	return true
}

func (s *LeaderlessReplica) wake() { signal(s.wakeup) }
