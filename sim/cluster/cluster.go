// Package cluster deterministically simulates a sharded cluster. Each member runs a ranges.Node, a process for each
// group, and real stores on an in-memory file system. One seed determines a run, as in package sim.
//
// Run adds clients and faults, and checks the clients' history. Measure runs without faults, and estimates latency and
// throughput.
package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
	"althing/server/zones"
	"althing/sim/eventqueue"
	"althing/sim/fault"
	"althing/sim/rng"
)

// MaxNodes bounds the members of a simulated cluster.
const MaxNodes = 64

// Shape says what cluster is simulated.
type Shape struct {
	Seed   uint64
	Nodes  int
	Ranges int
	Copies int // of each range; 0: 3
	// Delay is how long a message takes, about; 0: 100 µs.
	Delay time.Duration
	// Uncertainty, if it is not 0, has members take revisions from clocks that they believe to be within this of the
	// true time. Error is how far clocks really are from it at most; 0: as they believe.
	Uncertainty, Error time.Duration
	// Lost is a member that does not know the uncertainty of its clock; 0: none.
	Lost process.ID
	// Zones, if it is not 0, deals the members to so many zones in turn. Those of LeaderZone, from 1, have a higher
	// leader priority.
	Zones, LeaderZone int
}

func (s *Shape) check() error {
	switch {
	case s.Nodes < 1 || s.Nodes > MaxNodes:
		return fmt.Errorf("%d members: expected from 1 to %d", s.Nodes, MaxNodes)
	case s.Delay < 0 || s.Delay > time.Second || s.Uncertainty < 0 || s.Uncertainty > time.Second || s.Error < 0:
		return errors.New("expected a delay and an uncertainty from 0 to 1s")
	case s.Zones < 0 || s.Zones > s.Nodes || s.LeaderZone < 0 || s.LeaderZone > s.Zones:
		return fmt.Errorf("%d zones: expected at most one for each of the %d members, and the leaders' zone among them",
			s.Zones, s.Nodes)
	}
	return s.settings().Check()
}

func (s *Shape) settings() *ranges.Settings {
	settings := ranges.DefaultSettings(s.Ranges)
	settings.Copies, settings.Clock = cmp.Or(s.Copies, settings.Copies), s.Uncertainty > 0
	return &settings
}

// A world is members, and the network between them.
type world struct {
	Shape
	protocol process.Protocol
	config   process.Config
	costs    Costs
	faults   fault.Set // that happen now
	corrupts bool      // fault.Corrupt damages disks, and the protocol repairs them
	rate     int       // of each fault of a message, in a million

	zones      zones.Map
	priorities zones.Priorities

	now     time.Duration
	queue   eventqueue.Queue
	events  []func()
	free    []uint64 // places in events
	rand    rng.Source
	members []*member // by ID-1
	noRelay bool      // members do not relay packets, like those of release 0.2
	avoided []*member // clients do not ask these
	cut     map[[2]process.ID]bool
	arrival map[[2]process.ID]time.Duration // of the last message on each link
	serial  uint64                          // of the last request to a group
	err     error                           // the first violation
}

// flushTime is how long a disk takes to make records durable, about.
const flushTime = 300 * time.Microsecond

func newWorld(p process.Protocol, s Shape) *world {
	if s.Delay == 0 {
		s.Delay = 100 * time.Microsecond
	}
	if s.Error == 0 {
		s.Error = s.Uncertainty
	}
	beat := max(20*time.Millisecond, 2*s.Delay)
	w := &world{Shape: s, protocol: p, rand: rng.New(s.Seed, 0), cut: make(map[[2]process.ID]bool),
		arrival: make(map[[2]process.ID]time.Duration),
		config:  process.Config{Heartbeat: beat, Election: process.Span{Min: 5 * beat, Max: 10 * beat}, Trailing: 8}}
	w.zones, w.priorities = s.labels()
	for id := range process.ID(s.Nodes) {
		w.members = append(w.members, newMember(w, id+1))
	}
	return w
}

// electionTimeout is that of the nodes.
func (w *world) electionTimeout() time.Duration { return w.config.Election.Max + 2*w.Uncertainty }

func (w *world) after(d time.Duration, f func()) {
	at := uint64(len(w.events))
	if n := len(w.free); n > 0 {
		at, w.free = w.free[n-1], w.free[:n-1]
		w.events[at] = f
	} else {
		w.events = append(w.events, f)
	}
	w.queue.Push(eventqueue.Event{At: w.now + max(d, 0), Arg: at})
}

// until lets events happen until done reports true, for a time at most. It returns whether done did.
func (w *world) until(limit time.Duration, done func() bool) bool {
	over := false
	w.after(limit, func() { over = true })
	for !over && w.err == nil {
		if done() {
			return true
		}
		e := w.queue.Pop()
		f := w.events[e.Arg]
		w.now, w.events[e.Arg], w.free = e.At, nil, append(w.free, e.Arg)
		f()
	}
	return false
}

func (w *world) pass(d time.Duration) { w.until(d, func() bool { return false }) }

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("at %v: "+format, append([]any{w.now}, args...)...)
	}
}

// must notes an error of a store.
func (w *world) must(err error) {
	if err != nil {
		w.fail("Storage: %w", err)
	}
}

func (w *world) strikes(f fault.Set) bool { return w.faults&f != 0 && w.rand.Chance(w.rate) }

// send carries a message. It leaves when its sender has done the work so far.
func (w *world) send(from *member, to process.ID, deliver func(*member)) {
	link := [2]process.ID{from.id, to}
	if from.spent += w.costs.Message / 2; w.cut[link] || w.strikes(fault.Loss) {
		return
	}
	at := w.now + from.spent + w.Delay + w.rand.Around(w.Delay/10)
	switch {
	case w.strikes(fault.Delay):
		at += w.rand.Span(w.Delay, 10*w.electionTimeout())
	case w.strikes(fault.Reorder):
		at += w.rand.Around(5 * w.Delay)
	default:
		at = max(at, w.arrival[link])
		w.arrival[link] = at
	}
	m := w.members[to-1]
	arrive := func() { m.post(func() { m.spent += w.costs.Message / 2; deliver(m) }) }
	if w.after(at-w.now, arrive); w.strikes(fault.Duplicate) {
		w.after(at-w.now+w.rand.Span(w.Delay, 10*w.electionTimeout()), arrive)
	}
}

// bootstrap starts the members, divides their store, and waits until every range has a leader.
func (w *world) bootstrap() {
	for _, m := range w.members {
		m.start()
	}
	c, err := ranges.Shard(*w.settings(), w.ids(), true)
	w.must(err)
	w.repeat(func() (*member, kv.Command) { return w.members[0], c }, func() bool { return w.members[0].node != nil })
	shrunk := func() bool {
		return w.settled() && !slices.ContainsFunc(w.members[0].directory.Groups, func(r ranges.Range) bool {
			return len(r.Replicas) > w.settings().Copies
		})
	}
	if !w.until(100*w.electionTimeout(), shrunk) {
		w.fail("Liveness: the ranges have no leaders")
	}
}

// repeat proposes a command to the meta group now and then, until it has had its effect.
func (w *world) repeat(next func() (*member, kv.Command), done func() bool) {
	if done() {
		return
	}
	if m, c := next(); c != nil {
		m.post(func() { m.Propose(kv.MetaGroup, process.Command, kv.Encode(c), func(*kv.Result, error) {}) })
	}
	w.after(w.electionTimeout(), func() { w.repeat(next, done) })
}

func (w *world) ids() (ids []process.ID) {
	for _, m := range w.members {
		ids = append(ids, m.id)
	}
	return ids
}

// settled reports whether all members that run have heard of a leader of each group, and no change is in progress.
func (w *world) settled() bool {
	for _, m := range w.members {
		if !m.up {
			continue
		}
		if m.node == nil || len(m.directory.Cuts) > 0 || m.surveyed < len(m.directory.Groups) {
			return false
		}
		for _, r := range m.directory.Groups {
			if r.Moving || r.SplitTo != 0 {
				return false
			}
		}
	}
	return true
}

func (w *world) close() {
	for _, m := range w.members {
		m.crash()
	}
}
