package node

import (
	"slices"
	"time"

	"althing/process"
)

// A request costs time in proportion to the size of its record: on the event loop, on the connections and in the WAL,
// all of which serve their work in order. Admission control keeps the requests for large records in queues of their
// own, so that the others never find more than a few of them ahead.

const (
	// largeRecordBytes is the size from which a record costs more than the rest of a request.
	largeRecordBytes = 64 << 10
	// admittedBytes bounds the record sizes of the requests that run for one key, and of all that start in one turn of
	// the event loop. One request is always admitted.
	admittedBytes = 512 << 10
	// admissionTimeout is how long a running request holds back others. By then it waits for a member that is down.
	admissionTimeout = 500 * time.Millisecond
	// restFactor is how many times its duration a request keeps its slot after its end, if its key has a backlog and
	// requests for small records arrived meanwhile. Otherwise each of those would wait for a large one at every hop.
	restFactor = 2
	// maxQueued bounds the requests that wait in all lanes, so that they leave most of Options.Pending to other keys.
	maxQueued = 1024
	// maxQueueTime bounds the wait in a lane. A client may have given up by then, and its write must not take effect
	// after those that it sends later.
	maxQueueTime = 3 * time.Second
)

var errLaneFull = &RefusedError{Why: process.Busy,
	Text: "too many requests wait for large keys: try again, or spread " +
		"the data over smaller keys"}

// An admission decides when the requests for large records start. Keys take turns, and each is served in order.
type admission struct {
	lanes  map[string]*lane
	order  []*lane // whose turn comes first
	small  uint64  // counts the requests that were not queued
	queued int     // the requests that wait in all lanes
}

// A lane has the requests for one record.
type lane struct {
	key     string
	bytes   int // of the record, when the last request came
	waiting []waitingCall
	running []runningCall
}

type waitingCall struct {
	seq   uint64
	since time.Duration
}

type runningCall struct {
	seq          uint64 // 0 after its end
	began, until time.Duration
	small        uint64 // admission.small at its start
}

// add queues a request for a record of so many bytes, and reports whether there was room.
func (a *admission) add(seq uint64, key string, bytes int, now time.Duration) bool {
	if a.queued >= maxQueued {
		return false
	}
	a.queued++
	l := a.lanes[key]
	if l == nil {
		if a.lanes == nil {
			a.lanes = make(map[string]*lane)
		}
		l = &lane{key: key}
		a.lanes[key], a.order = l, append(a.order, l)
	}
	l.bytes, l.waiting = bytes, append(l.waiting, waitingCall{seq, now})
	return true
}

// shed removes the requests that have waited too long, and returns them.
func (a *admission) shed(now time.Duration) (late []uint64) {
	for _, l := range a.order {
		for ; len(l.waiting) > 0 && now-l.waiting[0].since >= maxQueueTime; l.waiting = l.waiting[1:] {
			late = append(late, l.waiting[0].seq)
		}
	}
	a.queued -= len(late)
	return late
}

// admit returns the requests that start in this turn. open reports whether a request is neither done nor abandoned.
func (a *admission) admit(now time.Duration, open func(seq uint64) bool) (start []uint64) {
	bytes, served := 0, 0
	for i, l := range a.order {
		l.release(now, a.small, open)
		for l.ready() && bytes < admittedBytes {
			seq := l.waiting[0].seq
			a.queued--
			if l.waiting = l.waiting[1:]; open(seq) {
				l.running = append(l.running, runningCall{seq, now, now + admissionTimeout, a.small})
				start, bytes, served = append(start, seq), bytes+l.bytes, i+1
			}
		}
	}
	a.order = slices.DeleteFunc(append(a.order[served:], a.order[:served]...), func(l *lane) bool {
		idle := len(l.waiting)+len(l.running) == 0
		if idle {
			delete(a.lanes, l.key)
		}
		return idle
	})
	return start
}

// release frees the slots of the requests that have ended and rested, or take too long.
func (l *lane) release(now time.Duration, small uint64, open func(seq uint64) bool) {
	for i := range l.running {
		switch c := &l.running[i]; {
		case c.seq == 0 || open(c.seq):
		case len(l.waiting) > 0 && small != c.small:
			c.seq, c.until = 0, min(c.until, now+restFactor*(now-c.began))
		default:
			c.until = now
		}
	}
	l.running = slices.DeleteFunc(l.running, func(c runningCall) bool { return c.until <= now })
}

func (l *lane) ready() bool { return len(l.waiting) > 0 && len(l.running)*l.bytes < admittedBytes }

// due returns when admit has to be called even if no request ends, unless that is after latest.
func (a *admission) due(latest time.Duration) time.Duration {
	for _, l := range a.order {
		if l.ready() {
			return 0
		}
		for _, c := range l.running {
			latest = min(latest, c.until)
		}
	}
	return latest
}

// postpone queues or refuses a request whose record is large, and reports whether it did.
func (s *LeaderlessReplica) postpone(in *process.Input) bool {
	if in.Kind != process.Submit {
		return false
	}
	if len(in.Records) != 1 || len(in.Records[0].Value) < largeRecordBytes {
		s.admission.small++
		return false
	}
	c := s.calls[in.Reqs[0].Seq]
	if c == nil || c.admitted {
		return false
	}
	if !s.admission.add(c.seq, in.Records[0].Key, len(in.Records[0].Value), s.now) {
		s.finish(&in.Reqs[0], nil, errLaneFull)
	}
	return true
}

// submitAdmitted submits the postponed requests whose turn has come.
func (s *LeaderlessReplica) submitAdmitted() {
	for _, seq := range s.admission.shed(s.now) {
		s.finish(&process.Request{Seq: seq}, nil, errLaneFull)
	}
	open := func(seq uint64) bool { return s.calls[seq] != nil }
	start := s.admission.admit(s.now, open)
	for _, seq := range start {
		c := s.calls[seq]
		c.admitted = true
		s.submit(c)
	}
	if slices.ContainsFunc(start, func(seq uint64) bool { return !open(seq) }) {
		s.wake() // A request has ended at once, so the next one can start.
	}
}
