package group

import (
	"althing/explore"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/process"
	"althing/process/logdamage"
	"althing/trace"
)

// Bounds say what may happen to a group, and how often over its whole life. A
// message may always be late, for ever: so a bound on losses says something of
// Ordered links only.
type Bounds struct {
	Replicas    int // voters, 1 to MaxReplicas
	Elections   int // timers that fire at replicas that do not lead
	Beats       int // timers that fire at a replica that leads
	Requests    int // commands, each to any replica
	Reads       int // reads past the log, each to any replica
	Crashes     int // each with a restart, which keeps any prefix of what was not durable yet
	Corruptions int // crashes that also damage the disk of a process.Repairer or Rebuilder; see world.Damage
	Compactions int // the application becomes durable and tells its replica so
	Duplicates  int // messages that come twice
	Drops       int // messages lost; Ordered only
	Seals       int // blocks that get their seal, each at any replica that mines; see process.Sealed

	// Liar is the replica that lies, or 0: it has a twin, see world.World.Twin. The twin is
	// replica Replicas+1.
	Liar int

	// Ordered links deliver in the order sent; others in any order.
	Ordered bool
	// SlowDisks makes it an event of its own that a record becomes durable;
	// without, every record is durable when its Step is over, and a replica
	// hears at once what it tells itself.
	SlowDisks bool
}

// MaxReplicas and MaxBound bound the Bounds: a space beyond them is not small.
const (
	MaxReplicas = 9
	MaxBound    = 255
)

// Kinds of actions. Those up to doSeal are bounded, and counted in the state.
const (
	doElection uint8 = iota
	doBeat
	doSubmit
	doRead
	doCrash
	doCompact
	doDuplicate
	doDrop
	doSeal
	doDeliver
	doSync
	doForget // no action: a disk becomes final; see emit
)

const counted = int(doSeal) + 1

var kinds = []string{"election", "beat", "submit", "read", "crash", "compact", "duplicate", "drop",
	"seal", "deliver", "sync"}

// A Model is a few replicas of a protocol: the processes that a node would run,
// with network, disks and timers as package process has them.
//
// Time stands still but for timers, any of which may fire whenever it is set: a
// replica's clock goes on by a nanosecond each time one of its own does, its
// heartbeat takes one, and its election timeout anything from nothing to one.
// So nothing is promised by clocks, and leases are off. All replicas have
// started, and what that saved is durable, in the initial state.
//
// A state is numbers: how often each bounded thing has happened, which replica,
// which past, which messages. What the numbers stand for is kept once, and so is
// what comes of each event at each replica: a process makes a step once, however
// many states it makes it in.
type Model struct {
	*shared
	known  map[moment][]*outcome // what comes of events
	judged map[trial]verdict     // what becomes of pasts
	view   state                 // that Next is asked about, or that it makes of it
	net    []uint32              // room for the messages of a state that is made
	next   []byte                // room for its packed form
	buf    []byte                // room for canonical forms
	out    process.Output
}

// shared is what all Forks have in common.
type shared struct {
	protocol  process.Protocol
	bounds    Bounds
	slots     int // replicas, with the twin
	most      [counted]int
	monitored bool
	narrowed  bool // a replica made a random choice at its first start
	replicas  pool[replica]
	envelopes pool[envelope]
	pasts     pool[past]
	first     []byte
	roots     [3]int // how many replicas, envelopes and pasts the beginning has
}

type moment struct {
	replica uint32
	event   event
}

type trial struct {
	past    uint32
	outcome *outcome
}

// state is a state of the group, taken apart.
type state struct {
	count    [counted]byte
	past     uint32
	replicas [MaxReplicas]uint32
	net      []uint32 // ascending; if Ordered, by link, and within a link as sent
}

// New returns a Model of p within b. If p has a Monitor, it must be a Historian. If the start of the replicas
// violates a property, the error wraps a *world.Violation, and the Model is good only to Replay an empty trace.
func New(p process.Protocol, b Bounds) (*Model, error) {
	s := &shared{protocol: p, bounds: b, most: [counted]int{b.Elections, b.Beats, b.Requests, b.Reads, b.Crashes,
		b.Compactions, b.Duplicates, b.Drops, b.Seals}}
	if b.Replicas < 1 || b.Replicas > MaxReplicas {
		return nil, fmt.Errorf("group: %d replicas: expected 1 to %d", b.Replicas, MaxReplicas)
	}
	for k, n := range s.most {
		if n < 0 || n > MaxBound {
			return nil, fmt.Errorf("group: %d of %q: expected 0 to %d", n, kinds[k], MaxBound)
		}
	}
	switch {
	case b.Corruptions < 0 || b.Corruptions > b.Crashes:
		return nil, fmt.Errorf("group: %d corruptions: expected 0 to %d, the number of crashes",
			b.Corruptions, b.Crashes)
	case b.Corruptions > 0 && !logdamage.Repairs(p) && !process.Rebuilds(p):
		return nil, fmt.Errorf("group: a bound on corruptions, but %s does not repair its disk", p.Name)
	}
	if b.Drops > 0 && !b.Ordered {
		return nil, fmt.Errorf("group: a bound on losses where links are not ordered: " +
			"a message that never comes is lost already")
	}
	s.slots = b.Replicas + min(b.Liar, 1)
	if b.Liar < 0 || b.Liar > b.Replicas || s.slots > MaxReplicas {
		return nil, fmt.Errorf("group: replica %d lies: expected one of %d, or 0, and with its twin at most %d",
			b.Liar, b.Replicas, MaxReplicas)
	}
	monitor, err := historian(&p)
	if err != nil {
		return nil, err
	}
	first := past{monitor: monitor}
	s.monitored = monitor != nil
	if m, ok := first.monitor.(interface{ Lies(process.ID) }); ok && b.Liar > 0 {
		m.Lies(process.ID(b.Liar))
	}
	s.pasts.number(first.appendState(nil), &first, origin{})
	g := s.fork()
	return g, g.begin()
}

func (s *shared) fork() *Model {
	return &Model{shared: s, known: map[moment][]*outcome{}, judged: map[trial]verdict{}}
}

func (g *Model) Fork() explore.Model { return g.shared.fork() }

// Parts returns how many replicas, messages and pasts the states seen so far
// are made of.
func (g *Model) Parts() (replicas, messages, pasts int) {
	return g.replicas.len(), g.envelopes.len(), g.pasts.len()
}

func (s *shared) config(id process.ID) process.Config {
	c := process.Config{Self: s.name(id), Heartbeat: 1, Election: process.Span{Max: 1}}
	if s.protocol.Facts.Seals { // a block is committed as soon as it is in the chain, so that few are enough for a fork
		c.Interval, c.Effort, c.Depth = time.Second, 2, 1
	}
	return c
}

// name returns the ID that the others know a replica by.
func (s *shared) name(id process.ID) process.ID {
	if int(id) > s.bounds.Replicas {
		return process.ID(s.bounds.Liar)
	}
	return id
}

// lies reports whether nothing that a replica does is checked.
func (s *shared) lies(id process.ID) bool {
	return s.bounds.Liar > 0 && int(s.name(id)) == s.bounds.Liar
}

// begin starts all replicas.
func (g *Model) begin() error {
	var founders process.Group
	for i := range g.bounds.Replicas {
		founders.Voters = append(founders.Voters, process.ID(i+1))
	}
	v := &g.view
	var first []record // of the replica that lies: its twin starts with them
	for i := range g.slots {
		id := process.ID(i + 1)
		r := replica{id: id, proc: g.protocol.New(g.config(id)), kept: process.State{Group: founders}}
		if i >= g.bounds.Replicas {
			r.durable = first
		}
		g.buf = r.appendState(g.buf[:0])
		blank := g.replicas.number(g.buf, &r, origin{})
		for e := (event{kind: doCrash}); ; e = (event{doSync, 0, g.disk(0)}) {
			all := g.outcomes(blank, e)
			o := all[0] // There is one initial state; Unchecked reports the others.
			g.narrowed = g.narrowed || len(all) > 1
			if o.err != nil {
				return fmt.Errorf("group: replica %d does not start: %w", id, o.err)
			}
			if ver := g.judge(v.past, id, o, 0); ver.err != nil {
				return fmt.Errorf("group: replica %d does not start: %w", id, ver.err)
			} else if !g.lies(id) {
				v.past = ver.past
			}
			v.replicas[i] = o.replica
			if i+1 == g.bounds.Liar && e.kind == doCrash {
				first = g.replicas.at(o.replica).records()
			}
			v.net = append(v.net, o.sent...)
			if blank = o.replica; g.replicas.at(blank).unsynced() == 0 && e.kind == doSync {
				break
			}
		}
	}
	g.sort(v.net)
	g.first = v.append(nil, g.slots)
	g.roots = [3]int{g.replicas.len(), g.envelopes.len(), g.pasts.len()}
	return nil
}

func (g *Model) Initial(s *explore.Steps) { s.Add(0, g.first) }

// append appends the packed form: numbers are small, and take a byte or two.
func (v *state) append(b []byte, replicas int) []byte {
	b = append(b, v.count[:]...)
	b = binary.AppendUvarint(b, uint64(v.past))
	for _, r := range v.replicas[:replicas] {
		b = binary.AppendUvarint(b, uint64(r))
	}
	for _, m := range v.net {
		b = binary.AppendUvarint(b, uint64(m))
	}
	return b
}

// load takes a state apart.
func (v *state) load(b []byte, replicas int) {
	copy(v.count[:], b)
	b = b[counted:]
	v.past, b = cut(b)
	for i := range replicas {
		v.replicas[i], b = cut(b)
	}
	v.net = v.net[:0]
	for len(b) > 0 {
		var m uint32
		m, b = cut(b)
		v.net = append(v.net, m)
	}
}

// cut takes a number off; b is of the engine's own, so it has one.
func cut(b []byte) (uint32, []byte) {
	if b[0] < 0x80 {
		return uint32(b[0]), b[1:]
	}
	x, n := binary.Uvarint(b)
	return uint32(x), b[n:]
}

// sort brings messages into their canonical order.
func (g *Model) sort(net []uint32) {
	if !g.bounds.Ordered {
		slices.Sort(net)
		return
	}
	slices.SortStableFunc(net, func(a, b uint32) int { return g.link(a) - g.link(b) })
}

func (g *Model) link(m uint32) int {
	e := g.envelopes.at(m)
	return int(e.from)<<8 | int(e.to)
}

// left reports whether one more of a kind may happen.
func (g *Model) left(kind uint8) bool { return int(g.view.count[kind]) < g.most[kind] }

// disk returns how disks behave after so many crashes.
func (g *Model) disk(crashes int) disk {
	return disk{quick: !g.bounds.SlowDisks, final: crashes == g.bounds.Crashes}
}

func (g *Model) Next(packed []byte, s *explore.Steps) {
	v := &g.view
	v.load(packed, g.slots)
	d := g.disk(int(v.count[doCrash]))
	for i, m := range v.net {
		if i > 0 && (g.bounds.Ordered && g.link(m) == g.link(v.net[i-1]) || m == v.net[i-1]) {
			continue
		}
		g.happen(s, int(g.envelopes.at(m).to)-1, event{doDeliver, m, d}, i)
		if g.left(doDuplicate) {
			twice := change{at: -1, gone: -1, sent: []uint32{m}, past: v.past}
			g.emit(s, explore.NewAction(doDuplicate, uint64(m)), twice)
		}
		if g.left(doDrop) {
			g.emit(s, explore.NewAction(doDrop, uint64(m)), change{at: -1, gone: i, past: v.past})
		}
	}
	for i := range g.slots {
		g.local(s, i, d)
	}
}

// local adds what may happen at replica i without a message.
func (g *Model) local(s *explore.Steps, i int, d disk) {
	r := g.replicas.at(g.view.replicas[i])
	unsynced := r.unsynced()
	if unsynced > 0 {
		g.happen(s, i, event{doSync, 0, d}, -1)
	}
	kind := doElection
	if r.proc.Status().Leader == r.id {
		kind = doBeat
	}
	for t := process.Timer(1); t <= process.MaxTimer && g.left(kind); t++ {
		if r.timers>>t&1 == 1 {
			g.happen(s, i, event{kind, uint32(t), d}, -1)
		}
	}
	for _, kind := range []uint8{doSubmit, doRead} {
		if g.left(kind) {
			g.happen(s, i, event{kind, uint32(g.view.count[kind]) + 1, d}, -1)
		}
	}
	if r.mines != nil && g.left(doSeal) {
		g.happen(s, i, event{doSeal, 0, d}, -1)
	}
	if g.left(doCrash) {
		after := g.disk(int(g.view.count[doCrash]) + 1)
		for keep := 0; keep <= unsynced; keep++ {
			for c := range g.corruptions(r, keep) {
				g.happen(s, i, event{doCrash, uint32(c<<keepBits | keep), after}, -1)
			}
		}
	}
	if g.left(doCompact) && r.kept.Index < r.app.Index {
		g.happen(s, i, event{doCompact, 0, d}, -1)
	}
}

// happen adds all that may come of an event at replica i; gone is the place of
// the message that it takes from the network, or -1.
func (g *Model) happen(s *explore.Steps, i int, e event, gone int) {
	v := &g.view
	id := process.ID(i + 1)
	for n, o := range g.outcomes(v.replicas[i], e) {
		a := explore.NewAction(e.kind, uint64(i)<<40|uint64(n)<<48|uint64(e.arg))
		if o.still && e.kind != doCrash && !(gone >= 0 && g.bounds.Ordered) {
			continue // a message that changes nothing may as well come later
		}
		if o.err != nil {
			s.Fail(a, o.err)
			continue
		}
		if g.lies(id) {
			g.emit(s, a, change{at: i, replica: o.replica, gone: gone, sent: o.sent, past: v.past, crashed: o.crashed})
			continue
		}
		if o.highest > uint64(v.count[doSubmit]) && e.kind != doSubmit {
			s.Fail(a, violation("Validity", "replica %d commits request %d, which nobody submitted", id, o.highest))
			continue
		}
		var asked uint64
		if e.kind == doRead {
			asked = uint64(e.arg)
		}
		ver := g.judge(v.past, id, o, asked)
		if ver.err != nil {
			s.Fail(a, ver.err)
			continue
		}
		g.emit(s, a, change{at: i, replica: o.replica, gone: gone, sent: o.sent, past: ver.past, crashed: o.crashed})
	}
}

// A change is how a state differs from the one before it.
type change struct {
	at      int    // replica that changed, -1: none
	replica uint32 // what it is now
	gone    int    // place of the message that is gone, -1: none
	sent    []uint32
	past    uint32
	crashed bool
}

// emit adds the state after a change.
func (g *Model) emit(s *explore.Steps, a explore.Action, c change) {
	before := g.view
	v := &g.view
	v.net = g.net[:0]
	for i, m := range before.net {
		if i != c.gone {
			v.net = append(v.net, m)
		}
	}
	v.net = append(v.net, c.sent...)
	v.past = c.past
	if c.at >= 0 {
		v.replicas[c.at] = c.replica
	}
	if int(a.Kind()) < counted {
		v.count[a.Kind()]++
	}
	if d := g.disk(int(v.count[doCrash])); c.crashed && d.final {
		for i, r := range v.replicas[:g.slots] {
			v.replicas[i] = g.outcomes(r, event{doForget, 0, d})[0].replica // it makes no step
		}
	}
	g.sort(v.net)
	g.next = v.append(g.next[:0], g.slots)
	s.Add(a, g.next)
	g.net, g.view = v.net[:0], before
}

// Properties implements explore.Model: what must hold is asked at each step.
func (g *Model) Properties() []explore.Property { return nil }

func (g *Model) Kinds() []string { return kinds }

func (g *Model) Describe(_ []byte, a explore.Action) string {
	arg, id := uint32(a.Arg()), process.ID(a.Arg()>>40&255)+1
	switch a.Kind() {
	case doDeliver, doDuplicate, doDrop:
		e := g.envelopes.at(arg)
		text := fmt.Sprintf("%d→%d %s %s", e.from, e.to, e.msg.Kind(), trace.Fields(e.msg))
		if a.Kind() != doDeliver {
			text = kinds[a.Kind()] + " " + text
		}
		return strings.TrimSpace(text)
	case doElection, doBeat:
		return fmt.Sprintf("timer %d of %d fires", arg, id)
	case doSubmit:
		return fmt.Sprintf("%d is asked to %s", id, request(uint64(arg)).Cmd)
	case doRead:
		return fmt.Sprintf("%d is asked for read %d", id, arg)
	case doSeal:
		return fmt.Sprintf("%d seals a block", id)
	case doSync:
		return fmt.Sprintf("a record of %d is durable", id)
	case doCrash:
		return describeCrash(id, arg)
	}
	return fmt.Sprintf("%d compacts", id)
}

func (g *Model) Show(packed []byte) string {
	var v state
	v.load(packed, g.slots)
	var parts []string
	for i := range g.slots {
		s := g.replicas.at(v.replicas[i]).proc.Status()
		parts = append(parts, fmt.Sprintf("%d is %s@%d last=%d commit=%d", i+1, s.Role, s.Epoch, s.Last, s.Commit))
	}
	return strings.Join(parts, "; ") + fmt.Sprintf("; %d messages", len(v.net))
}
