package node

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"althing/process"
	"althing/server/node/transport"
)

// handleFrame decodes a frame and puts it into the inbox.
func (s *LeaderlessReplica) handleFrame(from process.ID, f *transport.Frame) error {
	switch f.Kind {
	case frameMessage:
		m, err := s.o.Protocol.Decode(f.Payload)
		if err != nil {
			return err
		}
		if s.keys != nil && !process.Authentic(m, from, s.keys) {
			return nil // The sender is Byzantine.
		}
		s.mu.Lock()
		for s.inboxFull(from) && !s.inboxClosed && !s.n.closing.Load() {
			s.room.Wait()
		}
		s.in.msgs = append(s.in.msgs, received{from: from, msg: m})
		if s.keys != nil {
			s.in.usage.add(from, len(f.Payload), leaderlessQuota)
		}
		s.mu.Unlock()
		s.wake()
		return nil
	case frameQuestion:
		return s.rpc.handleQuestion(from, f.Payload)
	case frameReply:
		return s.rpc.handleReply(from, f.Payload)
	}
	return nil // of a later release
}

// inboxFull reports whether a message of a member has to wait for the next turn. s.mu is held.
func (s *LeaderlessReplica) inboxFull(from process.ID) bool {
	return len(s.in.msgs) >= maxInbox || s.overloaded.Load() || s.in.usage.full(from, leaderlessQuota)
}

// start starts the goroutines of the store.
func (s *LeaderlessReplica) start() {
	s.records.start()
	s.n.done.Add(1)
	go s.run()
}

// unblockSenders wakes the connection readers that wait for room in the inbox.
func (s *LeaderlessReplica) unblockSenders() {
	s.mu.Lock()
	s.room.Broadcast()
	s.mu.Unlock()
}

// run steps the process until the node closes or fails.
func (s *LeaderlessReplica) run() {
	defer s.n.done.Done()
	defer s.end()
	defer s.failOnPanic()
	s.readClocks()
	s.input(process.Input{Kind: process.Start, State: &process.State{Group: s.o.Group}})
	s.wake()
	alarm := time.NewTimer(time.Hour)
	defer alarm.Stop()
	for {
		select {
		case <-s.wakeup:
		case <-alarm.C:
		case <-s.n.failed:
			return
		}
		runtime.Gosched() // Yielding lets producers add input first, which makes batches larger.
		if !s.processInbox() {
			return
		}
		alarm.Reset(max(0, s.nextTimer()-s.n.clock()))
	}
}

// readClocks reads the clocks.
func (s *LeaderlessReplica) readClocks() {
	s.now = s.n.clock()
	if date := s.dateSource.Load(); date != nil {
		s.date = (*date)()
		return
	}
	s.date = max(s.date, time.Duration(s.n.wallClock().UnixNano()))
}

// failOnPanic turns a broken invariant or a failed read into a failure of the node. It must be deferred.
func (s *LeaderlessReplica) failOnPanic() {
	if r := recover(); r != nil {
		s.n.fail(fmt.Errorf("store %d: %w", s.id, panicError(r)))
	}
}

// processInbox takes the inbox and steps the process with all its inputs. It returns false when the replica must stop.
func (s *LeaderlessReplica) processInbox() (on bool) {
	s.mu.Lock()
	s.in, s.spare = s.spare, s.in
	s.dirty.Store(s.cache.Unapplied())
	s.overloaded.Store(s.cache.Waiting() > maxWaiting || s.cache.Unapplied() > maxUnapplied)
	s.room.Broadcast()
	s.mu.Unlock()
	in := &s.spare
	if in.stop {
		return false
	}
	s.readClocks() // after the inbox is in hand: rule 7
	s.release()
	for _, r := range in.loaded {
		s.cache.Loaded(r.Key, r.Value)
	}
	for _, run := range in.runs {
		for _, r := range run {
			s.cache.LoadedOnce(r.Key, r.Value)
			s.stepReady()
		}
	}
	s.stepReady()
	for i := range in.msgs {
		s.input(process.Input{Kind: process.Receive, From: in.msgs[i].from, Msg: in.msgs[i].msg})
	}
	for i := range in.scanned {
		x := &in.scanned[i]
		s.input(process.Input{Kind: process.Scanned, Records: x.records, Range: &x.rest})
	}
	s.fireTimers()
	s.compact(in.synced, in.crowded)
	s.submitCalls(in)
	for _, look := range in.inspections {
		look(s.proc)
	}
	s.flush() // The disk works for the small requests while the large ones are stepped.
	s.submitAdmitted()
	s.flush()
	s.records.read(s.cache.Missing())
	s.waitForDisk()
	in.reset()
	return true
}

func (s *LeaderlessReplica) flush() {
	if s.needsFlush {
		s.needsFlush = false
		s.n.log.Flush()
	}
}

func (i *leaderlessInbox) reset() {
	clear(i.msgs)
	clear(i.calls)
	clear(i.abandoned)
	clear(i.loaded)
	clear(i.scanned)
	clear(i.inspections)
	*i = leaderlessInbox{msgs: i.msgs[:0], calls: i.calls[:0], abandoned: i.abandoned[:0], loaded: i.loaded[:0],
		scanned: i.scanned[:0], inspections: i.inspections[:0]}
}

// submitCalls submits the requests of this node, one by one: each needs other records.
func (s *LeaderlessReplica) submitCalls(in *leaderlessInbox) {
	for _, c := range in.calls {
		s.seq++
		c.seq = s.seq
		s.calls[c.seq] = c
		s.submit(c)
	}
	for _, c := range in.abandoned {
		delete(s.calls, c.seq)
	}
}

func (s *LeaderlessReplica) submit(c *leaderlessCall) {
	q := process.Request{Kind: c.kind, Client: uint64(s.n.o.Self), Seq: c.seq, Cmd: c.cmd}
	s.input(process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
}

// finish completes a request.
func (s *LeaderlessReplica) finish(q *process.Request, data []byte, err error) {
	if c := s.calls[q.Seq]; c != nil {
		delete(s.calls, q.Seq)
		c.done <- outcome{data, err}
	}
}

// leaderlessCompactBytes of records in the WAL trigger a checkpoint.
const leaderlessCompactBytes = 64 << 20

// compact asks the process for a checkpoint once the WAL is large enough. synced is the LSN up to which the database
// became durable since the last turn, or 0. If it reaches the pending checkpoint, the WAL may drop what precedes that.
// The WAL is shared, so even a store that writes little must checkpoint when the WAL is crowded.
func (s *LeaderlessReplica) compact(synced uint64, crowded bool) {
	if synced != 0 && synced == s.marked {
		s.n.log.Release(s.id, s.marked)
		s.marked, s.needsFlush = 0, true
	}
	if s.marked == 0 && (crowded || s.logged > leaderlessCompactBytes) {
		s.logged = 0
		s.input(process.Input{Kind: process.Compact, State: &process.State{}})
	}
}

func (s *LeaderlessReplica) fireTimers() {
	for t := range s.timers {
		if at := s.timers[t]; at != 0 && at <= s.now {
			s.timers[t] = 0
			s.input(process.Input{Kind: process.Timeout, Timer: process.Timer(t)})
		}
	}
}

func (s *LeaderlessReplica) nextTimer() time.Duration {
	next := s.admission.due(s.now + time.Hour)
	for _, at := range s.timers {
		if at != 0 {
			next = min(next, at)
		}
	}
	return next
}

// waitForDisk tells the WAL writer at which LSN to wake the loop.
func (s *LeaderlessReplica) waitForDisk() {
	lsn := s.held.awaitedLSN()
	if next := s.records.gate.awaitedLSN(); next != 0 && (lsn == 0 || next < lsn) {
		lsn = next
	}
	s.awaitedLSN.Store(lsn)
	if lsn != 0 && lsn <= s.n.durable.Load() { // It became durable before the store above.
		s.wake()
	}
}

// end fails all pending requests and stops the record I/O.
func (s *LeaderlessReplica) end() {
	s.mu.Lock()
	s.inboxClosed = true
	s.room.Broadcast()
	s.mu.Unlock()
	for _, in := range []*leaderlessInbox{&s.in, &s.spare} {
		for _, c := range in.calls {
			if c != nil && c.seq == 0 {
				c.done <- outcome{err: ErrClosed}
			}
		}
	}
	for _, c := range s.calls {
		c.done <- outcome{err: errors.Join(ErrClosed, ErrLost)}
	}
	s.records.close()
}
