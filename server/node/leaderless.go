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
	"althing/server/node/wal"
)

// LeaderlessOptions are what the node needs to run a process.Store.
type LeaderlessOptions struct {
	Protocol process.Protocol
	Config   process.Config // Self and FrameBytes are those of the node
	// Group is the initial membership if this member bootstraps the store. It is empty if the member has run before or
	// joins.
	Group process.Group
	// Records is the database of a process.Keeper, and CacheBytes is the size of its cache. The node closes it.
	Records    Records
	CacheBytes int64
	Rebuild    RebuildOptions // for a process.Rebuilder
	// Stepped, if set, is called on the event loop after each step, before its effects are carried out, and without
	// effects after each record that is replayed. It must neither modify nor retain the process.
	Stepped func(process.Process, []process.Effect)
}

// Records is the database that holds the data of a process.Keeper. It must be safe for concurrent use.
type Records interface {
	// Read returns the value of a key, or nil if there is none.
	Read(key string) ([]byte, error)
	// Quick reports whether Read rarely waits for the disk, because all records fit into memory.
	Quick() bool
	// Apply applies changes in order. They need not be durable.
	Apply(changes []Change) error
	// Scan returns records as process.Scanned has them, and the part of the range that it did not read.
	Scan(r process.Range) ([]process.Record, process.Range, error)
	// Sync makes all applied changes durable.
	Sync() error
	Close() error
}

// A RunReader is a Records that reads adjacent keys faster together than one by one.
type RunReader interface {
	// ReadRun returns one record for each key. The keys ascend.
	ReadRun(keys []string) ([]process.Record, error)
}

// A Change is the effect of one save on the database: it writes records or erases a range.
type Change struct {
	Records []process.Record
	Erase   *process.Range
}

// A LeaderlessReplica is one replica of a process.Store, which coordinates requests without a common log. If the
// process is a process.Keeper, its data are in Records.
//
// One goroutine steps the process, while others read records for it. A single writer changes the records only after the
// WAL has made the change durable, so the database is never ahead of the WAL.
type LeaderlessReplica struct {
	id     uint32
	n      *Node
	o      LeaderlessOptions
	proc   process.Process
	keeper process.Keeper // nil if the process keeps its data in memory
	keys   Keys           // nil: members trust each other

	mu          sync.Mutex
	room        sync.Cond // the loop took the inbox
	in          leaderlessInbox
	inboxClosed bool
	wakeup      chan struct{} // holds one wake-up
	awaitedLSN  atomic.Uint64 // the LSN that the store waits for, 0 if none
	overloaded  atomic.Bool   // new requests are refused, and messages wait
	dirty       atomic.Int64  // bytes of records that the database does not have yet

	// Owned by the event loop.
	out          process.Output
	spare        leaderlessInbox
	scratchInput process.Input // This and the next two fields save an allocation per input.
	needed       []string
	record       leaderlessRecord
	now          time.Duration
	date         time.Duration                       // the Unix time that the process sees
	timers       [process.MaxTimer + 1]time.Duration // when each fires; 0: not set
	held         walGate[outgoing]
	lsn          uint64 // of the last save
	needsFlush   bool
	loopback     queue[process.Msg]
	lastUnsigned process.Msg // the message that was signed last
	lastSigned   process.Msg // its signed form
	cache        *recordcache.Cache
	records      *recordIO
	marked       uint64 // LSN of the checkpoint that waits for the database to sync; 0: none
	logged       int64  // bytes of records written since the last checkpoint
	calls        map[uint64]*leaderlessCall
	seq          uint64
	admission    admission

	replay      []Change // read from the log at the start, and not yet applied
	replayBytes int
	replaying   bool      // the first record has been read
	needsAudit  bool      // see process.Rebuilder
	loss        *wal.Loss // until it is replayed

	pending atomic.Int64
	freed   atomic.Int64 // see Freed
	rpc     peerRPC
	app     atomic.Pointer[Answerer] // of the application
	backup  atomic.Pointer[Answerer]

	dateSource atomic.Pointer[func() time.Duration] // see SetDate
}

// leaderlessInbox holds the inputs that have arrived since the loop last took it.
type leaderlessInbox struct {
	usage       peerUsage // of msgs
	msgs        []received
	calls       []*leaderlessCall
	abandoned   []*leaderlessCall // their callers have stopped waiting
	loaded      []process.Record
	runs        [][]process.Record // sequential reads; see minSequentialRun
	scanned     []scanResult
	inspections []func(process.Process)
	synced      uint64 // the records are durable that were written up to this LSN
	crowded     bool   // the store keeps the oldest segment of a crowded WAL
	stop        bool
}

type leaderlessCall struct {
	kind process.Kind
	cmd  []byte
	seq  uint64 // assigned by the loop
	done chan outcome

	admitted bool // it has waited for its turn; see admission
}

type outcome struct {
	data []byte
	err  error
}

// maxWaiting bounds the records that inputs wait for. Beyond it, connection readers block.
const maxWaiting = 8192

func (n *Node) newLeaderless(id uint32, o LeaderlessOptions) *LeaderlessReplica {
	o.Config.Self, o.Config.FrameBytes = n.o.Self, n.o.Config.FrameBytes
	s := &LeaderlessReplica{id: id, n: n, o: o, proc: o.Protocol.New(o.Config), wakeup: make(chan struct{}, 1),
		calls: make(map[uint64]*leaderlessCall), seq: rand.Uint64() >> 16, cache: recordcache.New(o.CacheBytes)}
	s.room.L, s.needsAudit = &s.mu, o.Rebuild.Replaced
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

// Leaderless returns a leaderless replica, or nil if the node has none with that number.
func (n *Node) Leaderless(id uint32) *LeaderlessReplica { return n.leaderless[id] }

// An UnsureError means that a request was started and its outcome is unknown.
type UnsureError struct{ Text string }

func (e *UnsureError) Error() string { return "node: outcome unknown: " + e.Text }

// Is makes an UnsureError an ErrLost.
func (e *UnsureError) Is(err error) bool { return err == ErrLost }

// Do executes a request, on this node or on the node that the process redirects it to. It returns the same errors as
// Group.Submit.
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
		case <-pause.C: // By now the process may name another node.
			data, err = s.do(ctx, kind, cmd)
		case <-ctx.Done():
			pause.Stop()
			return nil, errors.Join(ctx.Err(), err)
		}
	}
	return data, err
}

// maxForwards bounds how often a request is forwarded. With forwardBackoff that takes four seconds, twice as long as
// processes need to detect a failed node.
const maxForwards = 20

var forwardBackoff = retry.Policy{
	Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond, Multiplier: 2, Jitter: 0.25,
}

// errUnreachable says that the node that a request is for cannot be reached.
var errUnreachable = &RefusedError{Why: process.TooFew, Text: "the node that the request is for cannot be reached"}

// do executes a request on this node.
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

// The outcomes of a forwarded request.
const (
	forwardDone byte = iota
	forwardRefused
	forwardUnsure
	forwardFailed
)

// forApp is the first byte of an application's question. Any other but forBackup is the kind of a forwarded request.
const forApp = 0xff

// Answer installs f as the handler for questions from other members.
func (s *LeaderlessReplica) Answer(f Answerer) { s.app.Store(&f) }

// SetDate has the process take the time since 1970 from f instead of the system clock. f may run back when a wrong
// clock is corrected, so this is only for processes that use the time for timestamps and not to measure timeouts.
func (s *LeaderlessReplica) SetDate(f func() time.Duration) { s.dateSource.Store(&f) }

// Ask sends a question to the Answerer of another member and returns its answer.
func (s *LeaderlessReplica) Ask(ctx context.Context, to process.ID, text []byte) ([]byte, error) {
	return s.rpc.ask(ctx, to, append([]byte{forApp}, text...))
}

// PeerWireVersion returns the wire version of another member; negative if it is unknown.
func (s *LeaderlessReplica) PeerWireVersion(id process.ID) int { return s.n.transport.WireVersion(id) }

// forward executes a request on another node.
func (s *LeaderlessReplica) forward(ctx context.Context, to process.ID, kind process.Kind, cmd []byte) ([]byte, error) {
	reply, err := s.rpc.ask(ctx, to, append([]byte{byte(kind)}, cmd...))
	switch {
	case errors.Is(err, ErrNotSent), errors.Is(err, ErrUnsupported):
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

// answer handles a forwarded request or an application's question.
func (s *LeaderlessReplica) answer(ctx context.Context, from process.ID, question []byte) []byte {
	if len(question) == 0 {
		return nil
	}
	if question[0] == forApp || question[0] == forBackup {
		handler := &s.app
		if question[0] == forBackup {
			handler = &s.backup
		}
		if f := handler.Load(); f != nil {
			return (*f)(ctx, from, question[1:])
		}
		return nil
	}
	if s.keys != nil { // the process would take it for a request of this node, and sign for it
		return append([]byte{forwardFailed, 0, 0}, "a Byzantine fault-tolerant store accepts no forwarded requests"...)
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

// Freed returns by how many bytes records have shrunk since the start, including those that were deleted.
func (s *LeaderlessReplica) Freed() int64 { return s.freed.Load() }

// Inspect calls f with the process between two steps. f must neither modify nor retain it.
func (s *LeaderlessReplica) Inspect(f func(process.Process)) error {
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
	if err := s.Inspect(func(process.Process) { s.scan(r, func(x scanResult) { c <- x }) }); err != nil {
		return nil, process.Range{}, err
	}
	return s.awaitScan(ctx, c)
}

func (s *LeaderlessReplica) awaitScan(ctx context.Context, c chan scanResult) ([]process.Record, process.Range, error) {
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

// HasRecords reports whether the data are in Records, and not in the memory of the process.
func (s *LeaderlessReplica) HasRecords() bool { return s.keeper != nil }

// Pending returns the number of requests of this node that are not yet done.
func (s *LeaderlessReplica) Pending() int { return int(s.pending.Load()) }

// enqueue lets put add to the inbox, and wakes the loop. It returns false if the loop has stopped.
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
