package node

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"althing/process"
	"althing/server/node/transport"
)

// take decodes a frame and puts it into the inbox.
func (s *LeaderlessReplica) take(from process.ID, f *transport.Frame) error {
	switch f.Kind {
	case frameMessage:
		m, err := s.o.Protocol.Decode(f.Payload)
		if err != nil {
			return err
		}
		if s.keys != nil && !process.Authentic(m, from, s.keys) {
			return nil // whoever sent it lies
		}
		s.mu.Lock()
		for s.crowded(from) && !s.over && !s.n.closing.Load() {
			s.room.Wait()
		}
		s.in.msgs = append(s.in.msgs, received{from: from, msg: m})
		if s.keys != nil {
			s.in.backlog.add(from, len(f.Payload), storeQuota)
		}
		s.mu.Unlock()
		s.rouse()
		return nil
	case frameQuestion:
		return s.inquiries.takeQuestion(from, f.Payload)
	case frameReply:
		return s.inquiries.takeReply(from, f.Payload)
	}
	return nil // of a later release
}

// crowded reports whether a message of a member has to wait for the next turn. s.mu is held.
func (s *LeaderlessReplica) crowded(from process.ID) bool {
	return len(s.in.msgs) >= maxInbox || s.full.Load() || s.in.backlog.full(from, storeQuota)
}

// begin starts the goroutines of the store.
func (s *LeaderlessReplica) begin() {
	s.shelf.start()
	s.n.done.Add(1)
	go s.run()
}

// leave lets those go on that wait for room.
func (s *LeaderlessReplica) leave() {
	s.mu.Lock()
	s.room.Broadcast()
	s.mu.Unlock()
}

// run steps the process until the node closes or fails.
func (s *LeaderlessReplica) run() {
	defer s.n.done.Done()
	defer s.end()
	defer s.rescue()
	s.look()
	s.input(process.Input{Kind: process.Start, State: &process.State{Group: s.o.Group}})
	s.rouse()
	alarm := time.NewTimer(time.Hour)
	defer alarm.Stop()
	for {
		select {
		case <-s.wake:
		case <-alarm.C:
		case <-s.n.failed:
			return
		}
		runtime.Gosched() // whoever else can run brings more first: fewer, larger batches
		if !s.turn() {
			return
		}
		alarm.Reset(max(0, s.nextTimer()-s.n.clock()))
	}
}

// look reads the clocks.
func (s *LeaderlessReplica) look() {
	s.now = s.n.clock()
	if date := s.dateSource.Load(); date != nil {
		s.date = (*date)()
		return
	}
	s.date = max(s.date, time.Duration(s.n.wallClock().UnixNano()))
}

// rescue turns a broken invariant of the process, or records that cannot be read, into the end of the node.
func (s *LeaderlessReplica) rescue() {
	if r := recover(); r != nil {
		s.n.fail(fmt.Errorf("store %d: %w", s.id, broken(r)))
	}
}

// turn takes the inbox and steps all that is in it. It returns false when the store is to stop.
func (s *LeaderlessReplica) turn() (on bool) {
	s.mu.Lock()
	s.in, s.spare = s.spare, s.in
	s.dirty.Store(s.desk.Unapplied())
	s.full.Store(s.desk.Waiting() > maxWaiting || s.desk.Unapplied() > maxUnapplied)
	s.room.Broadcast()
	s.mu.Unlock()
	in := &s.spare
	if in.stop {
		return false
	}
	s.look() // after the inbox is in hand: rule 7
	s.release()
	for _, r := range in.loaded {
		s.desk.Loaded(r.Key, r.Value)
	}
	for _, run := range in.runs {
		for _, r := range run {
			s.desk.LoadedOnce(r.Key, r.Value)
			s.settle()
		}
	}
	s.settle()
	for i := range in.msgs {
		s.input(process.Input{Kind: process.Receive, From: in.msgs[i].from, Msg: in.msgs[i].msg})
	}
	for i := range in.scanned {
		x := &in.scanned[i]
		s.input(process.Input{Kind: process.Scanned, Records: x.records, Range: &x.rest})
	}
	s.fireTimers()
	s.compact(in.synced)
	s.takeCalls(in)
	for _, look := range in.looks {
		look(s.proc)
	}
	if s.saved {
		s.saved = false
		s.n.log.Flush()
	}
	s.shelf.read(s.desk.Missing())
	s.waitForDisk()
	in.reset()
	return true
}

func (i *storeInbox) reset() {
	clear(i.msgs)
	clear(i.calls)
	clear(i.given)
	clear(i.loaded)
	clear(i.scanned)
	clear(i.looks)
	*i = storeInbox{msgs: i.msgs[:0], calls: i.calls[:0], given: i.given[:0], loaded: i.loaded[:0],
		scanned: i.scanned[:0], looks: i.looks[:0]}
}

// takeCalls submits the requests of this node, one by one: each needs other records.
func (s *LeaderlessReplica) takeCalls(in *storeInbox) {
	for _, c := range in.calls {
		s.seq++
		c.seq = s.seq
		s.calls[c.seq] = c
		q := process.Request{Kind: c.kind, Client: uint64(s.n.o.Self), Seq: c.seq, Cmd: c.cmd}
		s.input(process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
	}
	for _, c := range in.given {
		delete(s.calls, c.seq)
	}
}

// finish tells the caller of a request.
func (s *LeaderlessReplica) finish(q *process.Request, data []byte, err error) {
	if c := s.calls[q.Seq]; c != nil {
		delete(s.calls, q.Seq)
		c.done <- outcome{data, err}
	}
}

// storeCompactBytes of records may be in the log before a checkpoint takes their place.
const storeCompactBytes = 64 << 20

// compact has the process draw a checkpoint when there is much in the log. synced is up to where the records have
// become durable since the last turn, or 0: then the checkpoint before counts.
func (s *LeaderlessReplica) compact(synced uint64) {
	if synced != 0 && synced == s.marked {
		s.n.log.Release(s.id, s.marked)
		s.marked, s.saved = 0, true
	}
	if s.marked == 0 && s.logged > storeCompactBytes {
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
	next := s.now + time.Hour
	for _, at := range s.timers {
		if at != 0 {
			next = min(next, at)
		}
	}
	return next
}

// waitForDisk lets the log's writer wake the loop for what waits for it.
func (s *LeaderlessReplica) waitForDisk() {
	lsn := s.held.awaitedLSN()
	if next := s.shelf.early.awaitedLSN(); next != 0 && (lsn == 0 || next < lsn) {
		lsn = next
	}
	s.waits.Store(lsn)
	if lsn != 0 && lsn <= s.n.durable.Load() { // it became durable before waits was set
		s.rouse()
	}
}

// end fails what waits.
func (s *LeaderlessReplica) end() {
	s.mu.Lock()
	s.over = true
	s.room.Broadcast()
	s.mu.Unlock()
	for _, in := range []*storeInbox{&s.in, &s.spare} {
		for _, c := range in.calls {
			if c != nil && c.seq == 0 {
				c.done <- outcome{err: ErrClosed}
			}
		}
	}
	for _, c := range s.calls {
		c.done <- outcome{err: errors.Join(ErrClosed, ErrLost)}
	}
	s.shelf.close()
}
