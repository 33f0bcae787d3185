package world

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"althing/process"
	"althing/process/logdamage"
	"althing/process/memrecords"
	"althing/trace"
)

// MaxReplicas bounds the replicas of a World over its whole life. Each has a copy of the group, so
// memory grows with the square of their number.
const MaxReplicas = 4096

// Config describes the initial World.
type Config struct {
	Replicas int            // voters of the first group, IDs 1 to Replicas; 1 to MaxReplicas
	Process  process.Config // for each replica; Self is filled in
	Seed     uint64         // decides what Choose returns
	// Wire makes every message pass through its bytes on delivery: slower, and
	// it shows what a codec forgets.
	Wire bool
	// Remember has replicas told, when they start again, of what they had committed.
	Remember bool
	// SlowReads makes it an event of its own, Fetch, that the records for an input of a
	// process.Keeper have been read. Without it they are there immediately.
	SlowReads bool
	// Uncertified leaves each Certify without an answer, as a host does that is stopped before.
	Uncertified bool
}

// A World is a group with its network, disks and clocks. The package comment lists the
// possible events. Only one goroutine may use it.
type World struct {
	// News is what happened since the hand last reset it.
	News News
	// Observe, if set, is told of each event when it is over. It must not keep
	// the event. Set it before anything happens or the numbers have a gap.
	Observe func(*trace.Event)
	// Choose, if set, answers the processes' Choose in the place of the seed.
	Choose func(n int) int

	protocol    process.Protocol
	config      process.Config
	wire        bool
	remember    bool
	slowReads   bool
	uncertified bool
	repairs     bool // the processes are Repairers
	seed        uint64
	first       process.Group
	now         time.Duration
	replicas    []*replica // by ID-1
	net         network
	twins       bool             // there are some
	certified   []*process.State // that the process is to be told next
	signed      signed
	forgery     forgery
	framed      bool   // messages are checked against the frame limit
	encoded     []byte // scratch space for that
	check       check

	in       process.Input // of the Step under way: here, so that none is allocated
	out      process.Output
	stepping *replica // whose Step it is
	ev       trace.Event
	events   uint64
	digest   uint64
}

// News has the results of the events since the last Reset.
type News struct {
	Sent    []FlightID   // now in flight, in the order sent
	Timers  []TimerSet   // now set, in order; the last of a timer counts
	Mines   []process.ID // replicas that have something new to seal; see Mining
	Answers []Answer     // what clients were told
}

// Reset empties n for reuse.
func (n *News) Reset() {
	clear(n.Answers)
	n.Sent, n.Timers, n.Mines, n.Answers = n.Sent[:0], n.Timers[:0], n.Mines[:0], n.Answers[:0]
}

// TimerSet is a timer that a replica has set.
type TimerSet struct {
	Node  process.ID
	Timer process.Timer
	Span  process.Span // on the replica's clock
}

// Outcome is the result of a request.
type Outcome uint8

const (
	Done    Outcome = iota + 1 // Result
	Refused                    // Why, Leader: this submission did and will do nothing; Result: more on why, or nil
	Expired                    // the session does not know: nothing was done now
	Unsure                     // it may have been done, or may still be; Result: why
)

// An Answer is a replica's answer to a client.
type Answer struct {
	Node    process.ID
	Outcome Outcome
	Why     process.Reason
	Leader  process.ID
	Req     process.Request
	Result  []byte
}

// A Cannot says why an event is not possible now. Nothing has changed.
type Cannot string

// Error returns the reason.
func (c Cannot) Error() string { return string(c) }

const (
	errDown     Cannot = "the replica is down"
	errUp       Cannot = "the replica is up"
	errGone     Cannot = "the replica's disk is gone"
	errCorrupt  Cannot = "the replica refuses to start: its log is corrupt"
	errPaused   Cannot = "the replica is paused"
	errNobody   Cannot = "there is no such replica"
	errNoFlight Cannot = "there is no such message"
	errOwn      Cannot = "a replica's messages to itself are not on the network"
	errLink     Cannot = "there is no such link, or it is so already"
	errTimer    Cannot = "the timer is not set"
	errRecords  Cannot = "the replica has fewer unsynced records"
	errNone     Cannot = "there is nothing to do"
	errFull     Cannot = "there is no room for another replica"
)

// signed is the last message that left, as its replica recorded it and as the host signed it.
type signed struct {
	asked, msg process.Msg
	by         process.ID
	forged     bool
	size       int // encoded, if the World checks frames
}

// replica is one process with all that surrounds it.
type replica struct {
	id      process.ID
	name    process.ID      // that others know it by: its own ID, but for a twin
	lies    bool            // see Twin and Compromise
	proc    process.Process // nil while down
	lived   bool            // it has started before
	paused  bool
	lost    bool
	corrupt bool
	cut     set // of IDs that its messages do not reach
	timers  [process.MaxTimer + 1]timer
	clock   clock
	disk    disk
	other   disk // of a twin: see Twin
	app     *Machine
	waits   []process.Request // whose clients wait for an answer from here
	reads   []read
	kept    []*Machine         // the last states that it certified
	data    memrecords.Records // of a Keeper: as its last Step left them
	fetches []fetch            // inputs that wait for records, in the order in which they came
	dice    *rand.PCG
	status  process.Status // after the last Step
	proofs  int            // of its Accusations that were checked
	mines   process.Sealed // what it has sealed; nil: nothing

	// Unless the order is total: what this replica committed by index, in any of
	// its lives, and where each is.
	delivered  []submission
	deliveries map[submission]uint64

	// If the order is total almost surely: the entries that it had last, in any of its lives.
	history []process.Entry

	// If commits may be undone: what it committed in any of its lives, and of what
	// it said that it is undone.
	did, said map[place]struct{}
}

type timer struct {
	set  bool
	span process.Span
}

// A read waits until the application is at index.
type read struct {
	index uint64
	reqs  []process.Request
}

// A clock runs at 1 + ppm/10⁶ of true time since base, when it showed local.
type clock struct {
	local, base time.Duration
	ppm         int64
}

const million = 1_000_000

func (c *clock) read(now time.Duration) time.Duration {
	d := now - c.base
	return c.local + d + d*time.Duration(c.ppm)/million
}

// New returns a World whose first group has not started yet: Restart starts
// each replica.
func New(p process.Protocol, c Config) *World {
	w := &World{protocol: p, config: c.Process, wire: c.Wire, remember: c.Remember,
		slowReads: c.SlowReads, uncertified: c.Uncertified, seed: c.Seed}
	w.check.total, w.check.loses = p.Facts.Order.One(), p.Facts.Loses
	w.framed = p.Facts.Faults == process.Byzantine || c.Process.FrameBytes != 0
	w.check.likely = p.Facts.Order == process.Probabilistic
	w.check.submitted, w.check.seen = map[submission]struct{}{}, map[submission]struct{}{}
	w.check.committed = map[place]submission{}
	w.out.Chooser = w.choose
	w.repairs = logdamage.Repairs(p)
	if p.Monitor != nil {
		w.check.monitor = p.Monitor()
		w.check.timed, _ = w.check.monitor.(TimedMonitor)
	}
	for i := range c.Replicas {
		w.first.Voters = append(w.first.Voters, process.ID(i+1))
	}
	for range c.Replicas {
		w.add(w.first)
	}
	return w
}

func (w *World) add(g process.Group) *replica {
	id := process.ID(len(w.replicas) + 1)
	r := &replica{id: id, name: id, dice: rand.NewPCG(w.seed, uint64(id)), deliveries: map[submission]uint64{},
		did: map[place]struct{}{}, said: map[place]struct{}{}}
	r.disk.kept = &Machine{state: process.State{Group: g.Clone()}}
	r.disk.data = memrecords.Records{}
	w.replicas = append(w.replicas, r)
	return r
}

func (w *World) choose(n int) int {
	var answer int
	if w.Choose != nil {
		answer = w.Choose(n)
	} else {
		answer = int(w.stepping.dice.Uint64() % uint64(n)) // n is tiny: the bias is nothing
	}
	if w.Observe != nil {
		w.ev.Chose = append(w.ev.Chose, answer)
	}
	return answer
}

// replica returns nil if there is none of that ID.
func (w *World) replica(id process.ID) *replica {
	if id == 0 || int(id) > len(w.replicas) {
		return nil
	}
	return w.replicas[id-1]
}

// running returns the replica, or why it cannot step.
func (w *World) running(id process.ID) (*replica, error) {
	r := w.replica(id)
	switch {
	case r == nil:
		return nil, errNobody
	case r.proc == nil:
		return nil, errDown
	case r.paused:
		return nil, errPaused
	}
	return r, nil
}

// Replicas returns the number of replicas that ever existed: IDs run from 1 to it.
func (w *World) Replicas() int { return len(w.replicas) }

// Now returns the true time, which differs from the replicas' clocks.
func (w *World) Now() time.Duration { return w.now }

// Clock returns what a replica's clock shows.
func (w *World) Clock(id process.ID) time.Duration { return w.replica(id).clock.read(w.now) }

// Up reports whether the replica runs; a paused one does.
func (w *World) Up(id process.ID) bool { r := w.replica(id); return r != nil && r.proc != nil }

// Paused reports whether the replica is paused.
func (w *World) Paused(id process.ID) bool { r := w.replica(id); return r != nil && r.paused }

// Gone reports whether the replica can never start again.
func (w *World) Gone(id process.ID) bool {
	r := w.replica(id)
	return r != nil && r.proc == nil && (r.lost || r.corrupt)
}

// Status returns what the process showed after its last Step.
func (w *World) Status(id process.ID) process.Status { return w.replica(id).status }

// Explain says why the replica commits nothing; "" if it cannot, or if no request waits.
func (w *World) Explain(id process.ID) string {
	r := w.replica(id)
	if e, ok := r.proc.(process.Explainer); ok {
		return e.Explain(r.clock.read(w.now))
	}
	return ""
}

// Process returns the process, or nil while it is down. Do not change it.
func (w *World) Process(id process.ID) process.Process { return w.replica(id).proc }

// App returns the application of the replica. Do not change it.
func (w *World) App(id process.ID) *Machine { return w.replica(id).app }

// Unsynced returns how many records of the replica are not durable yet.
func (w *World) Unsynced(id process.ID) int { return w.replica(id).disk.unsynced() }

// Armed reports whether the timer is set, and to what.
func (w *World) Armed(id process.ID, t process.Timer) (process.Span, bool) {
	if t > process.MaxTimer {
		return process.Span{}, false
	}
	x := &w.replica(id).timers[t]
	return x.span, x.set
}

// TrueTime converts a duration on the replica's clock to true time, rounded up.
func (w *World) TrueTime(id process.ID, d time.Duration) time.Duration {
	ppm := time.Duration(w.replica(id).clock.ppm)
	if ppm == 0 {
		return d
	}
	return (d/(million+ppm))*million + ((d%(million+ppm))*million+million+ppm-1)/(million+ppm)
}

// Chosen returns all entries that any replica has committed, in order; without a total
// order, in the order of their first commit. If the order is total almost surely, they are
// those of the replica that has committed most. Do not change them.
func (w *World) Chosen() []process.Entry { return w.check.chosen }

// Undone returns the entries that were committed somewhere and then rolled back in a later epoch, which only a
// protocol that Loses may do, or one whose order is total almost surely. Their requests may have been committed
// again. Do not change the entries.
func (w *World) Undone() []process.Entry { return w.check.undone }

// Harmed returns the registers that an undone entry had changed or read.
func (w *World) Harmed() map[string]bool {
	keys := map[string]bool{}
	for i := range w.check.undone {
		q := &w.check.undone[i].Req
		if f := bytes.Fields(q.Cmd); q.Kind == process.Command && len(f) > 1 {
			keys[string(f[1])] = true
		}
	}
	return keys
}

// Fence checks the weaker promise of protocols that may undo answered requests: a leader
// does not answer a request that changes something after the leader of a later epoch has.
// It looks at the Answers in the News. Such leaders depend on their clocks, so do not use
// it if timers may fire too early.
func (w *World) Fence() *Violation {
	for i := range w.News.Answers {
		a := &w.News.Answers[i]
		r := w.replica(a.Node)
		if !w.check.loses || a.Outcome != Done || a.Req.Kind == process.Read || r.proc == nil ||
			r.status.Leader != a.Node {
			continue
		}
		if r.status.Epoch < w.check.wrote {
			return violation("One writer", "replica %d answers as the leader of epoch %d after one of epoch %d did",
				a.Node, r.status.Epoch, w.check.wrote)
		}
		w.check.wrote = r.status.Epoch
	}
	return nil
}

// Members returns the group in force after the last entry chosen; of stores, as
// the one that runs and knows of the most changes knows it.
func (w *World) Members() process.Group {
	if w.protocol.Facts.Stores {
		return w.storeGroup()
	}
	for i := len(w.check.chosen) - 1; i >= 0; i-- {
		if e := &w.check.chosen[i]; e.Req.Kind == process.Members {
			g, _, _ := process.CutGroup(e.Req.Cmd) // it was applied, so it is one
			return g
		}
	}
	return w.first.Clone()
}

// Events returns how many events there were.
func (w *World) Events() uint64 { return w.events }

// Digest returns a hash of all events so far: worlds with equal histories have equal
// digests.
func (w *World) Digest() uint64 { return w.digest }

// Converged reports whether the applications of all ids are up, have applied
// everything chosen, and are equal. Unless the order is total, they need only
// have applied the same; stores must have equal contents.
func (w *World) Converged(ids []process.ID) bool {
	if w.protocol.Facts.Stores {
		return w.sameContents(ids)
	}
	if w.check.likely {
		return w.sameStates(ids)
	}
	if !w.check.total {
		return w.sameDelivered(ids)
	}
	var first []byte
	for i, id := range ids {
		r := w.replica(id)
		if r == nil || r.proc == nil || r.app.state.Index != uint64(len(w.check.chosen)) {
			return false
		}
		b := r.app.AppendState(nil)
		if i == 0 {
			first = b
		} else if !bytes.Equal(b, first) {
			return false
		}
	}
	return true
}

func (w *World) sameDelivered(ids []process.ID) bool {
	for _, id := range ids {
		r, first := w.replica(id), w.replica(ids[0])
		if r == nil || r.proc == nil || r.app.state.Index != uint64(len(r.delivered)) ||
			len(r.delivered) != len(first.delivered) {
			return false
		}
		for q := range first.deliveries {
			if _, ok := r.deliveries[q]; !ok {
				return false
			}
		}
	}
	return true
}

// Clone returns an independent copy, without News, Observe and Choose. A Monitor that
// has a method Clone() process.Monitor is copied; without one the copy has
// none, which Monitored reports.
func (w *World) Clone() *World {
	c := *w
	c.Choose, c.encoded = nil, nil
	c.News, c.Observe, c.in, c.out, c.stepping = News{}, nil, process.Input{}, process.Output{}, nil
	c.out.Chooser = c.choose
	c.net.slots, c.net.free = slices.Clone(w.net.slots), slices.Clone(w.net.free)
	c.replicas = make([]*replica, len(w.replicas))
	for i, r := range w.replicas {
		c.replicas[i] = r.clone()
	}
	c.check.chosen, c.check.undone = slices.Clip(w.check.chosen), slices.Clip(w.check.undone)
	c.check.accused = slices.Clip(w.check.accused)
	c.check.submitted, c.check.seen = maps.Clone(w.check.submitted), maps.Clone(w.check.seen)
	c.check.committed = maps.Clone(w.check.committed)
	c.check.monitor = nil
	if m, ok := w.check.monitor.(interface{ Clone() process.Monitor }); ok {
		c.check.monitor = m.Clone()
	}
	c.check.timed, _ = c.check.monitor.(TimedMonitor)
	return &c
}

func (r *replica) clone() *replica {
	c := *r
	dice := *r.dice
	c.dice, c.disk, c.other = &dice, r.disk.clone(), r.other.clone()
	c.waits, c.reads = slices.Clone(r.waits), slices.Clone(r.reads)
	c.data, c.fetches = maps.Clone(r.data), slices.Clone(r.fetches)
	c.delivered, c.deliveries = slices.Clip(r.delivered), maps.Clone(r.deliveries)
	c.history = slices.Clip(r.history)
	c.did, c.said = maps.Clone(r.did), maps.Clone(r.said)
	if r.proc != nil {
		c.proc = r.proc.Clone()
	}
	if r.app != nil {
		c.app = r.app.clone()
	}
	return &c
}

// Corrupted reports whether the replica will not start again once it stops.
func (w *World) Corrupted(id process.ID) bool { return w.replica(id).corrupt }
