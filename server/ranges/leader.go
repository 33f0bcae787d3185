package ranges

import (
	"errors"
	"slices"

	"althing/process"
	"althing/server/kv"
)

const (
	// batchJobs and batchBytes bound one entry.
	batchJobs  = 1024
	batchBytes = 1 << 20
	// maxBatches bounds the batches of a group that are in progress. With more, each would be smaller.
	maxBatches = 3
	// maxJobs bounds the jobs that wait at a leader. Further ones are refused, and their senders try again.
	maxJobs = 1 << 14
)

// A leader orders the steps of one group during one leader epoch.
type leader struct {
	n           *Node
	group       uint32
	leaderEpoch uint64 // 0: its entry is not applied yet
	resigned    bool

	queue   []job
	batches []*batch // in progress, oldest first
	parked  []job    // refused by a lock: they are tried again when a transaction ends
	waiting int      // jobs that were parked and have no answer yet
	held    []job    // prepares that would overtake those, or a split

	reads      []job // wait until the range is closed
	locked     []job // reads that wait for a transaction
	ends       int   // counts the transactions that ended
	confirms   roundLimiter
	confirming int64 // like confirmed, for the last round that has begun
	confirmed  int64 // a number that had passed when the leader epoch was last confirmed

	sequencer sequencer
	maintenance
}

// A batch is the jobs of one entry.
type batch struct {
	jobs      []job
	above     int64 // its writes have higher numbers
	proposed  bool
	scheduled bool // it has writes
}

func (n *Node) leader(group uint32) *leader {
	if n.knownRoute(group) == nil {
		return nil
	}
	return n.leaders[group-SequencerGroup]
}

// lead starts or ends this member's leadership of a group, and runs the leader's maintenance.
func (n *Node) lead(r *Range, rep Replica, elected bool) {
	l, fit := n.leader(r.Group), n.placement.health != unavailable
	if l != nil && (!elected || !fit || l.leaderEpoch != 0 && l.leaderEpoch != rep.LeaderEpoch) {
		l.resign()
		l = nil
	}
	if elected && n.placement.health != healthy {
		n.transferLeadership(r.Group, rep)
	}
	switch {
	case !elected || !fit:
	case l == nil:
		n.becomeLeader(r.Group)
	case l.leaderEpoch != 0:
		l.maintain(r, rep)
	}
}

func (n *Node) becomeLeader(group uint32) {
	l := &leader{n: n, group: group}
	n.leaders[group-SequencerGroup], n.leading = l, append(n.leading, l)
	n.host.Propose(group, process.Command, kv.Encode(&kv.LeasePromote{}), func(r *kv.Result, err error) {
		if err != nil || r.Err != nil {
			l.resign()
			return
		}
		l.leaderEpoch = r.Index
		l.sequencer.last, l.sequencer.ceiling = r.Revision, r.Revision
		n.observe(r.Revision)
		n.refreshAt = n.now
	})
}

// resign ends the leader epoch locally. Steps in flight are applied before the next epoch starts, or never.
func (l *leader) resign() {
	if l.resigned {
		return
	}
	l.resigned = true
	n := l.n
	n.leaders[l.group-SequencerGroup] = nil
	n.leading = slices.DeleteFunc(slices.Clone(n.leading), func(x *leader) bool { return x == l })
	jobs := slices.Concat(l.queue, l.parked, l.held, l.reads, l.locked, l.sequencer.arrived, l.sequencer.confirmed)
	for _, b := range l.batches {
		jobs = append(jobs, b.jobs...)
		n.scheduler.end(b)
	}
	for _, x := range l.sequencer.listeners {
		jobs = append(jobs, x.job)
	}
	for i := range jobs {
		n.refuse(&jobs[i])
	}
}

func (l *leader) accept(j job) {
	s := &l.sequencer
	switch numbers := j.kind == askNumbers || j.kind == askPassed; {
	case len(l.queue)+len(l.parked)+len(l.held)+len(l.reads)+len(l.locked)+len(s.arrived) >= maxJobs,
		numbers && l.group != SequencerGroup:
		l.n.refuse(&j)
	case j.kind == askNumbers && l.witnessed(&j):
		s.confirmed = append(s.confirmed, j)
	case j.kind == askNumbers:
		s.arrived = append(s.arrived, j)
	case j.kind == askPassed:
		s.listeners = append(s.listeners, listener{j, l.n.now + l.n.ElectionTimeout/2})
	case j.kind == askStep && l.group == SequencerGroup && l.skip(j):
	case j.kind == askQuery:
		l.n.learn(j.query.At)
		l.measure(&j)
		l.reads = append(l.reads, j)
	case j.kind == askPrepare:
		if j.until = l.n.now + l.n.Timeout; l.isPrepared(&j) {
			l.queue = append(l.queue, j) // Its vote was lost, and the others may be waiting for its locks.
		} else {
			l.held = append(l.held, j)
		}
	default:
		l.measure(&j)
		l.queue = append(l.queue, j)
	}
}

// isPrepared reports whether a prepare repeats one that has its locks.
func (l *leader) isPrepared(j *job) bool {
	rep, running := l.n.host.Replica(l.group)
	if !running || len(rep.Prepared) == 0 {
		return false
	}
	c, _ := kv.Decode(j.command) // The store refuses a malformed one.
	p, ok := c.(*kv.Prepare)
	return ok && slices.ContainsFunc(rep.Prepared, func(t *kv.Prepared) bool { return t.ID == p.ID })
}

// queueOwnStep queues a step that the leader itself originates.
func (l *leader) queueOwnStep(c kv.Command, then func(*kv.Result)) {
	l.queue = append(l.queue, job{request: request{kind: askStep, group: l.group, command: kv.Encode(c)}, then: then})
}

// begin starts all work that is ready. Writes start only if the batchScheduler allows it.
func (l *leader) begin(startWrites bool) {
	if l.leaderEpoch == 0 || l.resigned {
		return
	}
	if l.group == SequencerGroup {
		l.sequence()
	}
	// A prepare that is held waits for transactions that are prepared here, and these wait for later ranges only.
	if len(l.held) > 0 && l.waiting == 0 && !l.splitting {
		l.queue, l.held = append(l.queue, l.held...), nil
	}
	l.beginBatch(startWrites)
	l.serveReads()
}

func (l *leader) beginBatch(startWrites bool) {
	if n := len(l.batches); len(l.queue) == 0 || n >= maxBatches || n > 0 && !l.batches[n-1].proposed {
		return
	}
	size, bytes, writes := 0, 0, int64(0)
	for size < len(l.queue) && size < batchJobs && bytes < batchBytes {
		if bytes += len(l.queue[size].command); l.queue[size].kind == askWrite {
			writes++
		}
		size++
	}
	if writes > 0 && !startWrites {
		return
	}
	b := &batch{jobs: l.queue[:size:size], above: l.n.timestamps.known}
	l.batches, l.queue = append(l.batches, b), append(make([]job, 0, size), l.queue[size:]...)
	if writes == 0 {
		b.above = kv.NoLimit
		l.propose(b, 0, 0)
		return
	}
	l.n.scheduler.begin(l.n, b)
	l.n.requestTimestamps(writes, never, func(first, step int64, err error) {
		if err != nil {
			l.resign()
		}
		if !l.resigned {
			b.above = first - 1
			l.propose(b, first, step)
		}
	})
}

func (l *leader) propose(b *batch, next, step int64) {
	b.proposed = true
	c := &kv.Steps{LeaderEpoch: l.leaderEpoch, Steps: make([]kv.Step, len(b.jobs))}
	for i := range b.jobs {
		s := &c.Steps[i]
		switch s.Command = b.jobs[i].command; b.jobs[i].kind {
		case askWrite:
			s.Number, next = next, next+step
		case askPrepare:
			s.Number = l.n.timestamps.known
		}
	}
	l.n.host.Propose(l.group, process.Command, kv.Encode(c), func(r *kv.Result, err error) {
		if err != nil || r.Err != nil { // it may still be applied, and only a new leader epoch rules that out
			l.resign()
		}
		if !l.resigned {
			l.applied(b, r.Reply.(*kv.BatchReply).Results)
		}
	})
}

// applied answers the jobs of a batch, or tries them again.
func (l *leader) applied(b *batch, results []*kv.Result) {
	l.batches = slices.DeleteFunc(l.batches, func(x *batch) bool { return x == b })
	l.n.scheduler.end(b)
	ended := false
	for i, r := range results {
		j := &b.jobs[i]
		l.n.observe(r.Revision)
		switch {
		case r.Err != nil && errors.Is(r.Err, kv.ErrLocked):
			if !j.waited {
				j.waited = true
				l.waiting++
			}
			l.parked = append(l.parked, *j)
		case r.Err != nil && errors.Is(r.Err, kv.ErrStale):
			l.queue = append(l.queue, *j)
		default:
			if j.waited {
				l.waiting--
			}
			_, finished := r.Reply.(*kv.Finished)
			ended = ended || finished
			l.n.answer(j, r)
		}
	}
	if ended {
		l.ends++
		l.queue, l.reads = append(l.parked, l.queue...), append(l.locked, l.reads...)
		l.parked, l.locked = nil, nil
		if l.splitting {
			l.n.refreshAt = l.n.now
		}
	}
}

// closed returns the closed timestamp of the range.
func (l *leader) closed() int64 {
	closed := l.confirmed
	for _, b := range l.batches {
		closed = min(closed, b.above)
	}
	return closed
}

func (l *leader) serveReads() {
	if len(l.reads) == 0 {
		return
	}
	closed, unconfirmed := l.closed(), false
	rep, _ := l.n.host.Replica(l.group)
	l.reads = slices.DeleteFunc(l.reads, func(j job) bool {
		if j.query.At > closed {
			unconfirmed = unconfirmed || j.query.At > l.confirming
			return false
		}
		l.read(j, rep.Index)
		return true
	})
	if unconfirmed && l.confirms.ready(l.n) {
		passed := l.n.timestamps.known
		l.confirming = passed
		l.confirm(nil, func() { l.confirmed = max(l.confirmed, passed) })
	}
}

// confirm calls then if no later leader epoch had started at the time of the call. Otherwise it refuses jobs.
func (l *leader) confirm(jobs []job, then func()) {
	l.confirms.begin(l.n)
	l.n.host.ReadIndex(l.group, func(err error) {
		l.confirms.end()
		if rep, ok := l.n.host.Replica(l.group); err != nil || !ok || rep.LeaderEpoch != l.leaderEpoch {
			l.resign()
		}
		if !l.resigned {
			then()
			return
		}
		for i := range jobs {
			l.n.refuse(&jobs[i])
		}
	})
}

// read answers a query. A replica that has applied index is closed up to the query's revision.
func (l *leader) read(j job, index uint64) {
	ends := l.ends
	l.n.host.Query(l.group, j.query, func(a *kv.Answer, err error) {
		switch locked := errors.Is(err, kv.ErrLocked); {
		case err == nil:
			l.n.answer(&j, &kv.Result{Reply: a, Index: index})
		case locked && l.resigned || errors.Is(err, kv.ErrClosed):
			l.n.refuse(&j)
		case locked && ends == l.ends:
			l.locked = append(l.locked, j)
		case locked: // a transaction has ended meanwhile
			l.reads = append(l.reads, j)
		default:
			l.n.answer(&j, &kv.Result{Err: err})
		}
	})
}
