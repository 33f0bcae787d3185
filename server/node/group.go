package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
)

// A Group is this node's replica of one replicated state machine.
type Group struct {
	id         uint32
	n          *Node
	machine    process.Machine
	decode     func([]byte) (process.Msg, error)
	dynamic    bool
	suspects   bool                        // see process.Facts
	deferApply func(*process.Request) bool // see DynamicGroup.DeferApply
	ctx        context.Context             // ends when the group is removed, or the node closes
	cancel     context.CancelFunc
	applied    atomic.Uint64
	checkpoint atomic.Uint64 // see Checkpointed
	pending    atomic.Int64

	replays      uint64       // see Replays
	pendingBytes atomic.Int64 // of the pending commands

	recovered bool   // the WAL had records of the group at startup
	blank     bool   // it is joining a Byzantine fault-tolerant group and has no snapshot yet
	recalled  uint64 // see Recalled

	// The inbox, guarded by mu.
	mu          sync.Mutex
	room        sync.Cond // signaled when the loop takes the inbox
	in          inbox
	inboxClosed bool          // the loop has stopped
	awaitedLSN  atomic.Uint64 // the LSN that the group waits for, 0 if none

	loop      *loop
	scheduled atomic.Bool // the group is in the loop's ready list
	silent    atomic.Bool // see SetSilent

	// Owned by the event loop.
	proc       process.Process
	out        process.Output
	spare      inbox
	now        time.Duration
	date       int64
	timers     [process.MaxTimer + 1]time.Duration // when each fires; 0: not set
	due        time.Duration                       // when the group must run even without input
	ended      bool
	held       walGate[outgoing]
	lsn        uint64 // of the last save
	startLSN   uint64 // of the last save of Start
	changedAt  uint64 // no Members entry has been committed after this index
	needsFlush bool   // there are saves since the last WAL flush
	loopback   []process.Msg
	signer     *signer
	miner      *miner         // nil until the default Sealer is first needed
	unrecorded [2]commitPoint // the oldest and newest commit not yet in the commit index file

	quiet     quiescence
	req       requester
	app       applier
	transfers snapshotTransfers

	snapshots  retainedSnapshots
	certifying sync.WaitGroup

	rpc peerRPC

	source    refillSource
	refill    *refill     // nil unless the group started with a log and an empty machine
	refilling atomic.Bool // proc is a standIn
	unbounded atomic.Bool // the process had an unbounded loss when it was last asked

	// The status as published to other goroutines.
	published struct {
		sync.Mutex
		status   process.Status
		early    process.Status // see publishStatusEarly; written only by the loop
		changed  chan struct{}
		progress []process.Progress
		at       time.Duration // of progress
		proofs   []process.Proof
	}
}

// outgoing is a Send or SendState effect on its way out.
type outgoing struct {
	kind process.EffectKind
	to   process.ID
	msg  process.Msg
	at   uint64 // SendState: the index of the state; 0: the newest
}

// inbox holds the inputs that have arrived since the loop last took it.
type inbox struct {
	msgs          []received
	usage         peerUsage // of msgs
	calls         []*call
	read          *readBatch // shared by all new barriers; nil if there are none
	forwards      []forward
	answers       []*forwardReply
	served        []*readIndexReply
	suspected     []process.ID // peers that seem to be down
	compact       *process.State
	certified     []*process.State
	explanations  []chan<- string // see Explain
	headers       []chan<- []byte // see Headers
	inspections   []func()        // functions that read the process between steps
	session       uint64          // the ID of this member's newly opened session
	reopen        bool            // this member's session was closed
	peerConnected bool            // a connection to a peer was established
	quiesce       *quiesceRequest
	resume        bool // the group must not be quiescent
	stop          bool
}

type received struct {
	from  process.ID
	msg   process.Msg
	state *process.State
	done  chan struct{} // closed once the process has been stepped with state
}

type forward struct {
	from process.ID
	reqs requests
}

// maxInbox bounds the messages that wait for the loop. Beyond it, connection readers block, and TCP pushes back on the
// senders.
const maxInbox = 4096

func (i *inbox) reset() {
	clear(i.msgs)
	clear(i.usage)
	clear(i.calls)
	clear(i.forwards)
	clear(i.answers)
	clear(i.served)
	clear(i.certified)
	clear(i.explanations)
	clear(i.headers)
	*i = inbox{
		certified: i.certified[:0], explanations: i.explanations[:0], headers: i.headers[:0],
		msgs: i.msgs[:0], usage: i.usage, calls: i.calls[:0],
		forwards: i.forwards[:0], answers: i.answers[:0], served: i.served[:0],
	}
}

// enqueue lets put add to the inbox, and wakes the loop. It returns false if the loop has stopped.
func (g *Group) enqueue(put func(*inbox)) bool {
	g.mu.Lock()
	if g.inboxClosed {
		g.mu.Unlock()
		return false
	}
	put(&g.in)
	g.mu.Unlock()
	g.wake()
	return true
}

// start steps the process with its Start input.
func (g *Group) start() {
	defer g.failOnPanic()
	state := g.machine.State()
	g.applied.Store(state.Index)
	g.now, g.date = g.n.clock(), g.n.wallClock().Unix()
	decided := uint64(0)
	if !g.dynamic {
		decided = g.n.commitFile.slots[g.id].index
	}
	if g.recalled = decided; !g.recovered {
		g.recalled = state.Index
	}
	g.step(process.Input{Kind: process.Start, State: &state, Decided: decided})
	g.replays = g.proc.Status().Commit
	survives := g.n.o.ForceNewCluster && g.n.Group(g.id) == g // A group that is added later has its own members.
	if err := g.prepareRepair(survives); err != nil {
		g.n.fail(err)
		return
	}
	if survives {
		g.proc.(process.Survivor).Survive(&g.out)
		g.runEffects()
		g.stepLoopback()
	}
	g.startLSN = g.lsn
	g.signer.flush()
	g.n.log.Flush()
}

// failOnPanic turns a panic, such as a broken invariant of the process, into a failure of the node. It must be
// deferred.
func (g *Group) failOnPanic() {
	if r := recover(); r != nil {
		g.n.fail(fmt.Errorf("group %d: %w", g.id, panicError(r)))
	}
}

// processInbox takes the inbox and steps the process with all its inputs, which is called a turn. It returns false when
// the group must stop.
func (g *Group) processInbox() (on bool) {
	defer g.failOnPanic()
	g.mu.Lock()
	g.in, g.spare = g.spare, g.in
	g.room.Broadcast()
	g.mu.Unlock()
	in := &g.spare
	if in.stop {
		return false // failAll fails the requests in the inbox.
	}
	g.now = g.n.clock() // after the inbox is in hand: rule 7
	g.date = g.n.wallClock().Unix()
	g.resumeIfAsked(in)
	g.release()
	g.piggybackRequests(in)
	for i := range in.msgs {
		m := &in.msgs[i]
		g.step(process.Input{Kind: process.Receive, From: m.from, Msg: m.msg, State: m.state})
		if m.done != nil {
			close(m.done)
		}
	}
	g.stepSuspicions(in.suspected)
	g.fireTimers()
	if in.compact != nil {
		g.step(process.Input{Kind: process.Compact, State: in.compact})
		g.checkpoint.Store(in.compact.Index)
	}
	for _, s := range in.certified {
		g.step(process.Input{Kind: process.Certified, State: s})
	}
	g.processRequests(in)
	g.signer.flush()
	g.recordCommitIndex()
	g.waitForDisk()
	g.publish()
	g.explain(in.explanations)
	for _, look := range in.inspections {
		look()
	}
	for _, c := range in.headers {
		c <- g.proc.(process.Chained).AppendHeaders(nil) // it has room for one
	}
	g.quiesceIfIdle(in)
	g.due = g.n.beats.run(g, g.nextTimer())
	in.reset() // It is not deferred, because failAll needs the inbox after a panic.
	return true
}

// step steps the process and runs the effects, then delivers the messages that the process sent to itself.
func (g *Group) step(in process.Input) {
	if g.quiescent() {
		g.resume()
	}
	if in.Kind == process.Submit {
		g.quiet.activeAt = g.now
	}
	in.Now, in.Date = g.now, g.date
	g.proc.Step(in, &g.out)
	g.runEffects()
	g.stepLoopback()
}

// stepLoopback steps the process with the messages that it sent itself.
func (g *Group) stepLoopback() {
	for i := 0; i < len(g.loopback); i++ { // A step may append to the slice.
		m := g.loopback[i]
		g.proc.Step(process.Input{Kind: process.Receive, From: g.n.o.Self, Now: g.now, Date: g.date, Msg: m}, &g.out)
		g.runEffects()
	}
	clear(g.loopback)
	g.loopback = g.loopback[:0]
}

// runEffects carries out the effects of the last step, in order.
func (g *Group) runEffects() {
	if g.dynamic {
		g.publishStatusEarly()
	}
	g.saveAfterLoad()
	for i := range g.out.Effects {
		e := &g.out.Effects[i]
		switch e.Kind {
		case process.Save, process.Checkpoint:
			g.save(i)
		case process.SendNow:
			g.send(e.To, e.Msg)
		case process.Send, process.SendState:
			h := outgoing{e.Kind, e.To, e.Msg, e.Index}
			if g.held.pass(h, g.lsn, g.n.durable.Load()) {
				g.deliver(&h)
			}
		case process.LoadState:
			g.loadSnapshot()
		case process.SetTimer:
			g.timers[e.Timer] = g.dueAfter(e.Span)
		case process.StopTimer:
			g.timers[e.Timer] = 0
		case process.Commit:
			if g.noteChanges(e.Entries); !g.dynamic {
				g.unrecorded[1] = commitPoint{e.Entries[len(e.Entries)-1].Index, g.lsn}
			}
			if g.unrecorded[0].index == 0 {
				g.unrecorded[0] = g.unrecorded[1]
			}
			if g.canDeferApply(e.Entries) {
				g.app.commitDeferred(e.Entries)
			} else {
				g.app.commit(e.Entries)
			}
		case process.Certify:
			index := e.Index // The effect's memory is reused.
			g.app.submit(task{do: func() { g.certify(index) }})
		case process.Serve:
			g.serve(e.Reqs, e.Index)
		case process.Refuse:
			g.refused(e.Reqs, RefusedError{Why: e.Why, Leader: e.To, Text: string(e.Data)})
		case process.Undone:
			g.reportRollback(e.Entries, e.Index)
		case process.Reply:
			g.req.finish(g, g.req.find(&e.Reqs[0]), e.Data, nil)
		}
	}
	g.out.Reset()
}

// loadSnapshot installs the staged snapshot, and waits for it: later saves depend on it.
func (g *Group) loadSnapshot() {
	if g.blank { // After a crash, a state without any record would look like a lost WAL.
		g.blank = false
		g.n.log.Flush()
		if err := g.n.awaitDurable(g.lsn); err != nil {
			panic(fmt.Errorf("load a snapshot: %w", err))
		}
	}
	if !g.app.load() { // The saves that follow would cut off the log, although the state is not durable.
		panic(fmt.Errorf("load a snapshot: %w", ErrClosed))
	}
	g.changedAt = g.applied.Load()
	g.failCallsAsLost()
}

func randomDuration(s process.Span) time.Duration {
	return s.Min + time.Duration(rand.Int64N(int64(s.Max-s.Min)+1))
}

// send sends a message of the protocol to another replica, or to this one.
func (g *Group) send(to process.ID, m process.Msg) {
	if w, ok := m.(process.Sealed); ok {
		g.seal(w)
		return
	}
	if g.signer != nil {
		g.signer.sent = append(g.signer.sent, outgoing{kind: process.Send, to: to, msg: m})
		return
	}
	if to == g.n.o.Self {
		g.loopback = append(g.loopback, m)
		return
	}
	if !g.silent.Load() && !g.n.tooOldFor(to, m) {
		g.n.transport.Send(to, frameMessage, g.id, m)
	}
}

func (g *Group) deliver(h *outgoing) {
	_, sealed := h.msg.(process.Sealed)
	switch {
	case g.signer != nil && !sealed:
		g.signer.sent = append(g.signer.sent, *h)
	case h.kind == process.SendState:
		g.sendSnapshot(h)
	default:
		g.send(h.to, h.msg)
	}
}

// release delivers the held messages whose saves are now durable.
func (g *Group) release() {
	durable := g.n.durable.Load()
	for g.held.ready(durable) {
		h := g.held.release()
		g.deliver(&h)
	}
	g.stepLoopback()
}

// waitForDisk tells the WAL writer at which LSN to wake the loop.
func (g *Group) waitForDisk() {
	lsn := g.held.awaitedLSN()
	if lsn == 0 && g.unrecorded[0].index != 0 {
		lsn = g.unrecorded[0].lsn
	}
	g.awaitedLSN.Store(lsn)
	if lsn != 0 && lsn <= g.n.durable.Load() { // It became durable before the store above.
		g.wake()
	}
}

func (g *Group) fireTimers() {
	if g.quiescent() {
		return
	}
	for t := range g.timers {
		if at := g.timers[t]; at != 0 && at <= g.now {
			g.timers[t] = 0
			if late, beat := g.now-at, g.n.o.Config.Heartbeat; beat > 0 && late > beat {
				g.reportLateTimer(late)
			}
			g.step(process.Input{Kind: process.Timeout, Timer: process.Timer(t)})
		}
	}
}

// reportLateTimer calls Hooks.Late if this member is the leader.
func (g *Group) reportLateTimer(by time.Duration) {
	if hook := g.n.o.Hooks.Late; hook != nil && g.proc.Status().Leader == g.n.o.Self {
		hook(g.id, by)
	}
}

// tick is how often a group checks its unanswered requests.
const tick = 50 * time.Millisecond

func (g *Group) nextTimer() time.Duration {
	if g.quiescent() {
		return g.quiet.since + maxQuiescence
	}
	next := g.now + 20*tick
	if !g.req.idle() {
		next = g.now + tick
	}
	if r := &g.req; r.paced && len(r.unnumbered) > 0 {
		next = r.unnumbered[0].began + maxPacingDelay
	}
	for _, at := range g.timers {
		if at != 0 {
			next = min(next, at)
		}
	}
	return next
}

// publish makes the status of the process visible to other goroutines.
func (g *Group) publish() {
	is := g.proc.Status()
	s := &g.published
	s.Lock()
	was := s.status
	s.status = is
	changed := was.Role != is.Role || was.Epoch != is.Epoch || was.Leader != is.Leader || was.Electing != is.Electing
	if changed {
		close(s.changed)
		s.changed = make(chan struct{})
	}
	if changed || g.now-s.at >= tick {
		s.at = g.now
		s.progress = g.proc.Progress(s.progress[:0:0])
		if a, ok := g.proc.(process.Accuser); ok {
			s.proofs = a.Accusations()
		}
	}
	s.Unlock()
	if changed {
		g.req.leaderChanged = true
		if hook := g.n.o.Hooks.Status; hook != nil {
			hook(g.id, was, is)
		}
		g.wake() // Requests that waited for a leader can be sent now.
	}
}

func (g *Group) status() (process.Status, <-chan struct{}) {
	g.published.Lock()
	defer g.published.Unlock()
	return g.published.status, g.published.changed
}

func (g *Group) progress() []process.Progress {
	g.published.Lock()
	defer g.published.Unlock()
	return g.published.progress
}
