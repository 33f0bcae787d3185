package node

import (
	"encoding/binary"
	"fmt"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// input steps the process with an input, or queues it until its records are loaded, and then runs stepReady.
func (s *LeaderlessReplica) input(in process.Input) {
	s.stepOrWait(in)
	s.stepReady()
}

// stepReady steps the process with the messages that it sent to itself, and with the inputs whose records have been
// loaded.
func (s *LeaderlessReplica) stepReady() {
	for {
		if s.loopback.len() > 0 {
			s.stepOrWait(process.Input{Kind: process.Receive, From: s.n.o.Self, Msg: s.loopback.pop()})
			continue
		}
		it := s.cache.Next()
		if it == nil {
			return
		}
		s.step(it.In)
		s.cache.Done(it)
	}
}

func (s *LeaderlessReplica) stepOrWait(in process.Input) {
	if s.keeper != nil && (in.Kind == process.Receive || in.Kind == process.Submit) {
		s.scratchInput = in
		if s.needed = s.keeper.Needs(&s.scratchInput, s.needed[:0]); len(s.needed) > 0 {
			records, now := s.cache.Enter(in, s.needed)
			if !now {
				s.readInline()
				return
			}
			in.Records = records
		}
	}
	s.step(in)
}

// readInline reads the missing records on the event loop, if that is cheaper than a handoff to a reader.
func (s *LeaderlessReplica) readInline() {
	if !s.o.Records.Quick() {
		return
	}
	for _, key := range s.cache.Missing() {
		value, err := s.o.Records.Read(key)
		if err != nil {
			panic(fmt.Errorf("read the record %q: %w", key, err))
		}
		s.cache.Loaded(key, value)
	}
}

func (s *LeaderlessReplica) step(in process.Input) {
	if s.postpone(&in) {
		return
	}
	in.Now = s.date
	s.proc.Step(in, &s.out)
	if s.o.Stepped != nil {
		s.o.Stepped(s.proc, s.out.Effects)
	}
	for i := range s.out.Effects {
		s.countFreed(in.Records, s.out.Effects[i].Records)
		s.effect(&s.out.Effects[i])
	}
	s.out.Reset()
}

// countFreed adds the bytes by which written records are smaller than those that their step was given.
func (s *LeaderlessReplica) countFreed(given, written []process.Record) {
	for _, w := range written {
		for _, g := range given {
			if freed := len(g.Value) - len(w.Value); freed > 0 && g.Key == w.Key {
				s.freed.Add(int64(freed))
			}
		}
	}
}

// effect carries out what the process asks.
func (s *LeaderlessReplica) effect(e *process.Effect) {
	switch e.Kind {
	case process.Save, process.Checkpoint, process.Write, process.Erase:
		s.save(e)
	case process.SendNow:
		s.send(e.To, e.Msg)
	case process.Send:
		if s.held.pass(outgoing{kind: e.Kind, to: e.To, msg: e.Msg}, s.lsn, s.n.durable.Load()) {
			s.send(e.To, e.Msg)
		}
	case process.Scan:
		s.scan(*e.Range, func(x scanResult) {
			s.enqueue(func(in *leaderlessInbox) { in.scanned = append(in.scanned, x) })
		})
	case process.SetTimer:
		s.timers[e.Timer] = s.now + randomDuration(e.Span)
	case process.StopTimer:
		s.timers[e.Timer] = 0
	case process.Reply:
		s.finish(&e.Reqs[0], e.Data, nil)
	case process.Unsure:
		s.finish(&e.Reqs[0], nil, &UnsureError{string(e.Data)})
	case process.Refuse:
		for i := range e.Reqs {
			s.finish(&e.Reqs[i], nil, &RefusedError{Why: e.Why, Leader: e.To, Text: string(e.Data)})
		}
	default:
		panic(fmt.Errorf("a store cannot %v", e.Kind))
	}
}

func (s *LeaderlessReplica) send(to process.ID, m process.Msg) {
	m = s.sign(m)
	if to == s.n.o.Self {
		s.loopback.push(m)
		return
	}
	s.n.transport.Send(to, frameMessage, s.id, m)
}

// sign signs a message. Copies of a broadcast are adjacent, so remembering the last one signs each only once.
func (s *LeaderlessReplica) sign(m process.Msg) process.Msg {
	x, ok := m.(process.Signed)
	if s.keys == nil || !ok {
		return m
	}
	if m != s.lastUnsigned {
		signer, done := s.keys.Together(1)
		s.lastUnsigned, s.lastSigned = m, x.Sign(signer)
		done()
	}
	return s.lastSigned
}

// release delivers the messages and record changes whose saves are now durable.
func (s *LeaderlessReplica) release() {
	durable := s.n.durable.Load()
	for s.held.ready(durable) {
		h := s.held.release()
		s.send(h.to, h.msg)
	}
	s.records.release(durable)
	s.cache.Applied(s.records.applied.Load())
	s.stepReady()
}

// save appends a record to the log.
func (s *LeaderlessReplica) save(e *process.Effect) {
	r := &s.record
	*r = leaderlessRecord{e.Msg, Change{slices.Clone(e.Records), e.Range}}
	s.needsFlush = true
	switch {
	case e.Kind == process.Checkpoint && s.keeper == nil:
		s.lsn = s.n.log.Append(s.id, true, r)
		return
	case e.Kind == process.Checkpoint && s.marked == 0:
		r.Change = s.checkpointStamp()
		s.lsn = s.n.log.Mark(s.id, r)
		s.marked, s.logged = s.lsn, 0
		s.records.submit(ioTask{lsn: s.lsn, change: r.Change})
		s.records.submit(ioTask{lsn: s.lsn, sync: true})
		return
	}
	s.lsn = s.n.log.Append(s.id, false, r)
	for _, x := range r.Records {
		s.cache.Write(x, s.lsn)
		s.logged += int64(len(x.Key) + len(x.Value))
	}
	if e.Kind == process.Erase {
		s.cache.Erase(*e.Range, s.lsn)
	}
	if e.Kind == process.Write || e.Kind == process.Erase {
		s.records.submit(ioTask{lsn: s.lsn, change: r.Change})
	}
}

// A leaderlessRecord is the WAL record of a save: its message and its changes to the database.
type leaderlessRecord struct {
	msg process.Msg
	Change
}

// AppendBinary appends the records, the range if there is one, and the message.
func (r *leaderlessRecord) AppendBinary(b []byte) ([]byte, error) {
	b = binary.AppendUvarint(b, uint64(len(r.Records)))
	for i := range r.Records {
		b = wire.AppendBytes(wire.AppendString(b, r.Records[i].Key), r.Records[i].Value)
	}
	b = append(b, wire.Flag(r.Erase != nil, 1))
	if r.Erase != nil {
		b = wire.AppendString(wire.AppendString(b, r.Erase.From), r.Erase.To)
	}
	return r.msg.AppendBinary(b)
}

// cutLeaderlessRecord reads what AppendBinary wrote, and returns the message undecoded. Both share b.
func cutLeaderlessRecord(b []byte) (c Change, msg []byte, err error) {
	d := wire.Decoder{B: b}
	for range d.Count(2) {
		c.Records = append(c.Records, process.Record{Key: string(d.Bytes()), Value: d.Bytes()})
	}
	if d.Flags(1) != 0 {
		c.Erase = &process.Range{From: string(d.Bytes()), To: string(d.Bytes())}
	}
	if d.Bad {
		return c, nil, errFrame
	}
	return c, d.B, nil
}

// recover replays one record of the log.
func (s *LeaderlessReplica) recover(rec []byte) error {
	c, b, err := cutLeaderlessRecord(slices.Clone(rec))
	if err == nil {
		err = s.checkStamp(&c)
	}
	if err != nil {
		return err
	}
	if len(c.Records) > 0 || c.Erase != nil {
		s.replay, s.replayBytes = append(s.replay, c), s.replayBytes+len(rec)
	}
	if s.replayBytes >= maxReplayBytes {
		if err := s.writeReplayed(); err != nil {
			return err
		}
	}
	m, err := s.o.Protocol.Decode(b)
	if err != nil {
		return err
	}
	s.proc.Step(process.Input{Kind: process.Recover, Msg: m}, &s.out)
	if s.o.Stepped != nil {
		s.o.Stepped(s.proc, nil)
	}
	s.out.Reset()
	return nil
}

// maxReplayBytes of the log are written to the database together.
const maxReplayBytes = 256 << 10

// writeReplayed writes the changes that recover has collected.
func (s *LeaderlessReplica) writeReplayed() error {
	changes := s.replay
	if s.replay, s.replayBytes = nil, 0; len(changes) == 0 {
		return nil
	}
	return s.o.Records.Apply(changes)
}
