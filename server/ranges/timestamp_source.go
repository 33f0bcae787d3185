package ranges

import (
	"slices"
	"time"

	"althing/server/kv"
)

// A timestampSource is a node's source of revisions: the sequencer or its own clock.
type timestampSource struct {
	known    int64 // the highest number that is known to have passed
	floor    int64 // numbers of the clock are above this one
	fetches  roundLimiter
	requests []timestampRequest
	awaiting bool     // an askPassed is in progress
	awaiters []func() // wait for its answer
}

// A timestampRequest waits for numbers that are fetched after it was made.
type timestampRequest struct {
	count int64
	until time.Duration
	// then gets the first number and the distance between two. Without a count it gets a number that has passed, and
	// is at least the revision of every answered write.
	then func(first, step int64, err error)
}

const (
	// maxNumbers bounds one request to the sequencer: a full batch for each range, and as many transactions.
	maxNumbers = 2 * MaxRanges * batchJobs
	// clockStep is the distance between two numbers of one clock: a number is a microsecond and a member.
	clockStep = incarnationStep
	// never is the deadline of what is tried forever.
	never = time.Duration(1<<63 - 1)
)

func (n *Node) byClock() bool { return n.meta.Directory.Clock }

// Known returns a revision that has passed, and is at least that of every answer of this node.
func (n *Node) Known() int64 { return n.timestamps.known }

// learn notes that a number has passed.
func (n *Node) learn(passed int64) {
	n.timestamps.known = max(n.timestamps.known, passed)
	n.observe(passed)
}

// observe notes a revision that was given to something. With clocks it may lie ahead, and this node's numbers go on
// above it: hybrid time.
func (n *Node) observe(revision int64) { n.timestamps.floor = max(n.timestamps.floor, revision) }

// CurrentRevision calls done with a revision that has passed, and is at least that of every write that was answered
// anywhere.
func (n *Node) CurrentRevision(done func(revision int64, err error)) {
	n.requestTimestamps(0, n.now+n.Timeout, func(last, _ int64, err error) { done(last, err) })
}

func (n *Node) requestTimestamps(count int64, until time.Duration, then func(first, step int64, err error)) {
	n.timestamps.requests = append(n.timestamps.requests, timestampRequest{count, until, then})
}

// fetch asks for the numbers of all waiting requests, unless an earlier fetch has just been sent. It reports whether it
// did.
func (n *Node) fetch() bool {
	o := &n.timestamps
	if len(o.requests) == 0 || !o.fetches.ready(n) {
		return false
	}
	requests, total := o.requests, int64(0)
	o.requests = nil
	if n.byClock() {
		n.readClock(requests)
		return true
	}
	for i, w := range requests {
		if total+w.count > maxNumbers {
			requests, o.requests = requests[:i:i], requests[i:]
			break
		}
		total += w.count
	}
	o.fetches.begin(n)
	q := request{kind: askNumbers, group: SequencerGroup, number: total, command: n.witnessClaim()}
	n.ask(q, n.now+2*n.ElectionTimeout, func(r *kv.Result) {
		o.fetches.end()
		if r.Err != nil {
			n.fetchAgain(requests)
			return
		}
		n.learn(r.Revision)
		before := r.Revision - total
		next := before + 1
		for _, w := range requests {
			if w.count == 0 {
				w.then(before, 0, nil)
			} else {
				w.then(next, 1, nil)
			}
			next += w.count
		}
	})
	return true
}

// fetchAgain fails the requests that have timed out. The others join the next fetch.
func (n *Node) fetchAgain(requests []timestampRequest) {
	all := slices.Concat(requests, n.timestamps.requests)
	expired := func(w timestampRequest) bool { return w.until <= n.now }
	n.timestamps.requests = slices.DeleteFunc(slices.Clone(all), expired)
	for _, w := range all {
		if expired(w) {
			w.then(0, 0, ErrTimeout)
		}
	}
}

// clock returns the highest number that has passed by the clock, and the lowest that may not have.
func (n *Node) clock() (passed, ahead int64, ok bool) {
	earliest, latest, ok := n.host.Time()
	offset := n.meta.Directory.ClockOffset
	if ok {
		n.learn((earliest.Microseconds()+offset)*clockStep - 1)
	}
	return n.timestamps.known, (latest.Microseconds() + offset + 1) * clockStep, ok
}

// readClock serves requests with numbers that are above the true time.
func (n *Node) readClock(requests []timestampRequest) {
	_, ahead, ok := n.clock()
	for _, w := range requests {
		switch {
		case !ok:
			w.then(0, 0, ErrClock)
		case w.count == 0:
			n.commitWait(ahead, w.until, func(err error) { w.then(ahead, 0, err) })
		default:
			first := max(ahead, (n.timestamps.floor/clockStep+1)*clockStep) + int64(NodeOf(n.Self))
			n.observe(first + (w.count-1)*clockStep)
			w.then(first, clockStep, nil)
		}
	}
}

// commitWait waits until a number that was handed out has passed. The sequencer's numbers always have.
func (n *Node) commitWait(number int64, until time.Duration, then func(error)) {
	if !n.byClock() {
		n.learn(number)
		then(nil)
		return
	}
	passed, _, ok := n.clock()
	wait := time.Duration((number-passed)/clockStep+1) * time.Microsecond
	switch {
	case number <= passed:
		then(nil)
	case !ok || wait > until-n.now:
		then(ErrTimeout)
	default:
		n.after(wait, func() { n.commitWait(number, until, then) })
	}
}

// clockPoll is how often a watch looks for events when numbers come from clocks.
const clockPoll = 10 * time.Millisecond

// Await calls then when a number above some other is known to have passed, or after a while.
func (n *Node) Await(above int64, then func()) {
	o := &n.timestamps
	if o.known > above {
		then()
		return
	}
	if n.byClock() {
		n.after(clockPoll, func() { n.clock(); then() })
		return
	}
	if o.awaiters = append(o.awaiters, then); o.awaiting {
		return
	}
	o.awaiting = true
	deadline := n.now + 2*n.ElectionTimeout
	n.ask(request{kind: askPassed, group: SequencerGroup, number: o.known}, deadline, func(r *kv.Result) {
		n.learn(r.Revision)
		all := o.awaiters
		o.awaiting, o.awaiters = false, nil
		for _, then := range all {
			then()
		}
	})
}
