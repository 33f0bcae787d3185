package kv

import (
	"bytes"
	"slices"

	"althing/internal/session"
	"althing/internal/wire"
	"althing/process"
	"althing/server/telemetry"
)

// onRangeCommand executes a rangeCommand that is an entry of its own.
func (w *applyBatch) onRangeCommand(c rangeCommand) (Reply, error) {
	m := &w.s.meta
	if w.s.opts.Byzantine {
		return nil, ErrCommand
	}
	if c, ok := c.(*Split); ok {
		err := m.checkSplit(c)
		assert(err != nil, "Apply handles a valid Split itself")
		return nil, err
	}
	if m.desc == nil {
		return nil, ErrCommand
	}
	if c, ok := c.(*Steps); ok {
		return w.onSteps(c)
	}
	if m.desc.Group != MetaGroup {
		return nil, ErrCommand
	}
	switch c := c.(type) {
	case *SetDirectory:
		return nil, w.onSetDirectory(c)
	case *Trim:
		if c.Revision <= m.compacted {
			return nil, ErrCompacted
		}
		return nil, w.onTrim(c)
	case *RegisterLeaseSpan:
		return w.onRegisterLeaseSpan(c), nil
	case *LeaseGone:
		w.onLeaseGone(c)
		return nil, nil
	}
	return nil, ErrCommand
}

// mutableDescriptor replaces the descriptor with a copy and returns it, because readers may hold the old one.
func (w *applyBatch) mutableDescriptor() *RangeDescriptor {
	p := *w.s.meta.desc
	w.s.meta.desc = &p
	return &p
}

func (w *applyBatch) onSetDirectory(c *SetDirectory) error {
	if c.Version != w.s.meta.desc.Version+1 {
		return ErrStale
	}
	p := w.mutableDescriptor()
	p.Version, p.Directory = c.Version, bytes.Clone(c.Directory)
	w.replace(keyDirectory, directoryRecord(p.Version, p.Directory))
	return nil
}

// A stepSlot is the result of a step, with the IDs by which a retry finds it.
type stepSlot struct {
	resultSlot
	client, seq uint64 // of a Write that was done
	txn         *TxnID // of a Finish that was done
}

func (w *applyBatch) onSteps(c *Steps) (Reply, error) {
	if c.LeaderEpoch != w.s.meta.leaderEpoch {
		return nil, ErrStale
	}
	slots := make([]stepSlot, len(c.Steps))
	reply := &BatchReply{Results: make([]*Result, len(slots))}
	w.s.stepResults.add(slots)
	for i := range slots {
		r := &slots[i]
		r.Reply, r.Err = w.step(&c.Steps[i], r)
		if r.Revision == 0 {
			r.Revision = w.s.meta.rev
		}
		r.Index, reply.Results[i] = w.index, &r.Result
	}
	w.s.stepResults.trim(w.replies.entry)
	return reply, nil
}

func (w *applyBatch) step(s *Step, r *stepSlot) (Reply, error) {
	if b := s.Command; len(b) > 2 && b[0] == codecVersion && b[1] == tagWrite { // nearly always
		d := wire.Decoder{B: b[2:]}
		if cutWrite(&d, &w.write, &w.writePut); d.Done() {
			return w.onWrite(&w.write, s.Number, r)
		}
	}
	c, err := Decode(s.Command)
	panicIfNewer(err)
	switch c := c.(type) {
	case *Prepare:
		return w.onPrepare(c, s.Number, r)
	case *Finish:
		return w.onFinish(c, r)
	case *Trim:
		return nil, w.onTrim(c)
	case *Reserve:
		w.s.meta.rev = max(w.s.meta.rev, c.Revision)
	case *Assign:
		if c.Epoch > w.s.meta.desc.Epoch {
			p := w.mutableDescriptor()
			p.Epoch, p.Wanted = c.Epoch, c.Wanted
		}
	default:
		return nil, ErrCommand
	}
	return nil, nil
}

// onWrite executes a write at revision number. It checks the session first, so ErrMoved proves that this group has not
// executed the write and never will. The sender may then safely route it to another group.
func (w *applyBatch) onWrite(c *Write, number int64, r *stepSlot) (Reply, error) {
	m, sessions := &w.s.meta, &w.s.sessions
	if !sessions.Has(c.Client) {
		w.markSessionDirty(c.Client)
		if closed := sessions.Open(c.Client); closed != 0 {
			w.markSessionDirty(closed)
		}
	}
	once := &process.Request{Client: c.Client, Seq: c.Seq}
	if v, _ := sessions.Check(once); v != session.New {
		was := w.s.stepResults.find(func(s *stepSlot) bool { return s.client == c.Client && s.seq == c.Seq })
		if was != nil {
			r.Revision = was.Revision
			return was.Reply, was.Err
		}
		return nil, ErrDuplicate
	}
	if err := m.desc.admits(c.Command); err != nil {
		return nil, err
	}
	if number <= m.rev { // a transaction or a compaction with a higher one came first
		return nil, ErrStale
	}
	sessions.Forget(c.Client, c.Done)
	sessions.Done(once, nil)
	w.markSessionDirty(c.Client)
	r.client, r.seq = c.Client, c.Seq
	w.admitLeases(c.Leases)
	m.rev = number - 1
	reply, err := w.applyWriteCommand(c.Command, &r.resultSlot)
	m.rev = number
	if op, ok := opOf(c.Command); ok {
		w.stats.Done(op, err)
	}
	return withRevision(reply, number), err
}

// applyWriteCommand executes the command of a Write.
func (w *applyBatch) applyWriteCommand(c Command, r *resultSlot) (Reply, error) {
	if p, ok := c.(*Put); ok {
		return w.onPut(p, r)
	}
	if err := Validate(c, 0); err != nil {
		return nil, err
	}
	if t, ok := c.(*Txn); ok {
		return w.onTxn(t)
	}
	defer w.finishRevision()
	w.replies.begin()
	return w.replies.end(w.perform(c), ErrReplyDropped)
}

// perform does one operation that cannot fail, in the open revision.
func (w *applyBatch) perform(c Command) Reply {
	switch c := c.(type) {
	case *Put:
		p := new(PutReply)
		if w.put(c, p); p.Prev != nil {
			if w.replies.charge(PairsSize(*p.Prev)); w.replies.exceeded() {
				p.Prev = nil
			}
		}
		return p
	case *DeleteRange:
		return w.deleteRange(c)
	case *Range:
		w.stats.Ranges++
		return w.read(c)
	case *EndLease:
		w.endLease(c)
	}
	return nil
}

// withRevision sets the revision of a reply and of all nested replies. The preceding revision means nothing to the
// cluster, because another range may not have reached it yet.
func withRevision(r Reply, rev int64) Reply {
	switch r := r.(type) {
	case *DeleteReply:
		r.Revision = rev
	case *RangeReply:
		r.Revision = rev
	case *TxnReply:
		r.Revision = rev
		for _, in := range r.Replies {
			withRevision(in, rev)
		}
	}
	return r
}

// onTrim compacts the range, and deletes the transaction and lease outcomes that can no longer be asked for.
func (w *applyBatch) onTrim(c *Trim) error {
	m := &w.s.meta
	if len(m.desc.Prepared) > 0 { // it may read an old revision, and its own may be a lower one
		return ErrLocked
	}
	m.rev, m.compacted = max(m.rev, c.Revision), max(m.compacted, c.Revision)
	if c.Forget <= m.desc.Forgotten {
		return nil
	}
	w.mutableDescriptor().Forgotten = c.Forget
	var old [][]byte
	for _, kind := range []byte{recordLeaseEnded, recordDecision} {
		must(eachRangeRecord(w.reader(), kind, func(k, v []byte) error {
			if d := (wire.Decoder{B: v}); d.Int() < c.Forget {
				old = append(old, bytes.Clone(k))
			}
			return nil
		}))
	}
	for _, k := range old {
		w.replace(k, nil)
	}
	w.stats.Done(telemetry.OpCompaction, nil)
	return nil
}

const (
	// resultCacheEntries is the number of entries whose results are cached. A leader has fewer in flight.
	resultCacheEntries = 16
	// resultCacheBytes bounds the keys and values cached for one leader epoch, because every replica holds them.
	resultCacheBytes = 16 << 20
)

// A resultCache holds the results of the latest steps in memory. A sender that lost its answer in a leader failure asks
// the next leader, which has applied the same steps.
type resultCache struct {
	current, previous []stepResults // of this leader epoch, and of those before
}

// stepResults are those of one entry.
type stepResults struct {
	slots []stepSlot
	bytes int64
}

// add begins an entry, and trim ends it.
func (l *resultCache) add(slots []stepSlot) { l.current = append(l.current, stepResults{slots: slots}) }

// trim notes the size of the last entry's replies, and drops what exceeds the limits.
func (l *resultCache) trim(bytes int64) {
	last := len(l.current) - 1
	if l.current[last].bytes = bytes; bytes > resultCacheBytes {
		l.current = slices.Delete(l.current, last, last+1)
	}
	l.current = lastOf(l.current)
}

// rotate starts a leader epoch. The previous results are kept apart, because the new leader may apply many entries
// before a sender finds it.
func (l *resultCache) rotate() { l.previous, l.current = lastOf(append(l.previous, l.current...)), nil }

func lastOf(all []stepResults) []stepResults {
	first, bytes := len(all), int64(0)
	for first > 0 && len(all)-first < resultCacheEntries && bytes+all[first-1].bytes <= resultCacheBytes {
		first--
		bytes += all[first].bytes
	}
	return slices.Delete(all, 0, first)
}

func (l *resultCache) find(is func(*stepSlot) bool) *stepSlot {
	for _, entry := range slices.Concat(l.previous, l.current) {
		for i := range entry.slots {
			if is(&entry.slots[i]) {
				return &entry.slots[i]
			}
		}
	}
	return nil
}
