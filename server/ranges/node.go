package ranges

import (
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/zones"
)

// Errors of operations, beside those of package kv.
var (
	// ErrTimeout means that an operation was not answered in time. A write may have taken effect, or still may.
	ErrTimeout = errors.New("the ranges did not answer in time")
	// ErrClock means that an operation was refused, and had no effect.
	ErrClock = errors.New("the uncertainty of this member's clock is unknown")
)

// A Host connects a Node to its member. No method may block or call the node. The host calls each done function once,
// later, as an input of the node. For the proposals of one group, it does so in the order in which they were applied.
type Host interface {
	// Send passes a packet to another member. It does not keep the packet.
	Send(to process.ID, p *Packet)
	// Connected reports whether a packet could reach another member now.
	Connected(node process.ID) bool
	// Relays reports whether another member is known to understand link reports and relayed packets.
	Relays(node process.ID) bool
	// Full reports whether the disk of a member, this one included, is known to be nearly full.
	Full(node process.ID) bool
	// Slow reports whether this member's disk hangs, or is much slower than those of the others.
	Slow() bool

	// Home returns the meta group as this member has applied it.
	Home() MetaGroup
	// Replica returns this member's replica of another group, if it has one with a state.
	Replica(group uint32) (r Replica, ok bool)
	// RaftStatus returns the status of such a replica, which accounts for every message that it has sent. Without a
	// replica it is NoStanding.
	RaftStatus(group uint32) process.Status
	// LeaseSpans returns the meta group's record of a lease. It is at least as recent as the last Home.
	LeaseSpans(lease int64) (t kv.LeaseSpans, ok bool)
	// Progress returns what the replica knows of the others, if it leads.
	Progress(group uint32) []process.Progress

	// Propose submits a request and waits for this member to apply it. After an error, its outcome is unknown.
	Propose(group uint32, kind process.Kind, cmd []byte, done func(*kv.Result, error))
	// ReadIndex waits until the replica has applied all that was committed before the call.
	ReadIndex(group uint32, done func(error))
	// ReadCached reads the replica's store if that needs no disk, and has no error.
	ReadCached(group uint32, q *kv.Query) (a *kv.Answer, ok bool)
	// Query reads the replica's store.
	Query(group uint32, q *kv.Query, done func(*kv.Answer, error))

	// Time returns bounds of the true time since 1970; ok is false if there are none. See Settings.Clock.
	Time() (earliest, latest time.Duration, ok bool)
}

// MetaGroup is the state of the meta group.
type MetaGroup struct {
	Directory *Directory
	Compacted int64
	Leader    process.ID      // 0: unknown
	Members   []process.ID    // that vote, ascending
	Ending    []kv.LeaseSpans // only if this member is the leader

	Zones      zones.Map
	Priorities zones.Priorities
}

// A Replica is the state of a replica.
type Replica struct {
	kv.RangeState
	ID     process.ID
	Leader process.ID // a member; 0: unknown
	Bytes  int64      // less than 0: not measured yet
}

// NoStatus is the status of a replica that does not run. It may have voted in any term.
var NoStatus = process.Status{Epoch: math.MaxUint64}

// Config has the settings of a Node.
type Config struct {
	Self process.ID
	// Incarnation is a random number for each start, which distinguishes its requests from those of other starts.
	Incarnation uint64
	// ElectionTimeout is the longest election timeout. A request is sent again when it has no answer for so long.
	ElectionTimeout time.Duration
	// Timeout is how long an operation is tried.
	Timeout time.Duration
	// Log is told how the node works around a fault, with keys and values as in package log/slog. It may be nil.
	Log func(message string, attrs ...any)
}

func (c *Config) log(message string, attrs ...any) {
	if c.Log != nil {
		c.Log(message, attrs...)
	}
}

// A Node is one member's part of a sharded cluster. One goroutine drives it: first Advance, then any of Look, Receive,
// the operations and the done functions of its Host, and then Flush.
type Node struct {
	Config
	host Host
	now  time.Duration
	meta MetaGroup

	timers    []timer       // by time
	outbox    []outgoing    // by member; that of this one too
	refreshAt time.Duration // when an event has asked for a Refresh; never: none has
	pollAt    time.Duration
	busyUntil time.Duration // see markBusy

	routes             []*route // by group, from SequencerGroup on
	queried            []*route // those that have queries
	retryScheduled     bool     // a timer for the calls is set
	lazyRetryScheduled bool
	awaitingDirectory  []timer // operations that wait for the next directory
	serial             uint64  // of the last transaction
	timestamps         timestampSource

	leaders   []*leader // by group, like routes; nil: this member does not lead it
	leading   []*leader // those that are not nil
	scheduler batchScheduler
	placement placementDriver
	links     links
}

type timer struct {
	at time.Duration
	do func()
}

type outgoing struct {
	to process.ID
	Packet
}

// New returns the node of a member whose cluster is sharded.
func New(c Config, h Host, now time.Duration) *Node {
	n := &Node{Config: c, host: h, now: now, serial: c.Incarnation >> 1}
	n.placement.begin(c.ElectionTimeout)
	n.links.metaLeaderSeenAt = now
	n.Refresh()
	return n
}

// Advance sets the clock, which never runs back, and does what is due.
func (n *Node) Advance(now time.Duration) {
	n.now = now
	for len(n.timers) > 0 && n.timers[0].at <= now {
		do := n.timers[0].do
		n.timers[0], n.timers = timer{}, n.timers[1:]
		do()
	}
	if now >= n.refreshAt {
		n.Refresh()
	} else if now >= n.pollAt {
		n.poll()
	}
}

// Due returns when the node needs an Advance at the latest.
func (n *Node) Due() time.Duration {
	if len(n.timers) > 0 {
		return min(n.refreshAt, n.pollAt, n.timers[0].at)
	}
	return min(n.refreshAt, n.pollAt)
}

func (n *Node) after(d time.Duration, do func()) {
	at := n.now + max(d, 1)
	i := sort.Search(len(n.timers), func(i int) bool { return n.timers[i].at > at })
	n.timers = slices.Insert(n.timers, i, timer{at, do})
}

// onNewDirectory calls do once the directory differs from d, or after a timeout.
func (n *Node) onNewDirectory(d *Directory, do func()) {
	if n.meta.Directory != d {
		n.after(0, do)
	} else {
		n.markBusy()
		n.awaitingDirectory = append(n.awaitingDirectory, timer{n.now + n.ElectionTimeout/2, do})
	}
}

// Receive takes a packet of another member.
func (n *Node) Receive(from process.ID, p *Packet) {
	if from != n.Self {
		n.noteLink(from, p.links)
	}
	if p.target != 0 {
		if p.target != n.Self {
			n.relay(p)
			return
		}
		n.noteRelayed(p.origin, from)
		from = p.origin
	}
	for i := range p.requests {
		j := job{request: p.requests[i], from: from}
		if l := n.leader(j.group); l != nil {
			if j.group != SequencerGroup { // Even idle members ask the sequencer.
				n.markBusy()
			}
			l.accept(j)
		} else {
			n.refuse(&j)
		}
	}
	for i := range p.replies {
		n.onReply(from, &p.replies[i])
	}
	if from != n.Self || len(p.reports) > 0 {
		n.receiveReports(from, p)
	}
}

// Flush starts all work that the inputs so far have made possible, and sends the packets.
func (n *Node) Flush() {
	for {
		startWrites := n.scheduler.ready(n)
		for _, l := range n.leading {
			l.begin(startWrites)
		}
		progress := n.beginQueries()
		progress = n.fetch() || progress
		own := n.packet(n.Self)
		if own.empty() && !progress {
			break
		}
		p := *own
		*own = Packet{}
		n.Receive(n.Self, &p)
	}
	for i := range n.outbox {
		if o := &n.outbox[i]; !o.empty() {
			n.post(o.to, &o.Packet)
		}
	}
}

func (p *Packet) empty() bool { return p.Items()+len(p.reports) == 0 }

// packetBytes is the size at which a packet is sent without waiting for Flush.
const packetBytes = 1 << 20

// packet returns the packet for a member, until the next call.
func (n *Node) packet(to process.ID) *Packet {
	i := slices.IndexFunc(n.outbox, func(o outgoing) bool { return o.to == to })
	if i < 0 {
		i, n.outbox = len(n.outbox), append(n.outbox, outgoing{to: to})
	}
	p := &n.outbox[i].Packet
	if p.bytes >= packetBytes && to != n.Self {
		n.post(to, p)
	}
	return p
}

func (n *Node) post(to process.ID, p *Packet) {
	if p.health = n.placement.health; p.health != healthy && !n.host.Relays(to) {
		p.health = unavailable // Release 0.2 knows no other, and would hand the groups back without it.
	}
	n.transmit(to, p)
	clear(p.requests)
	clear(p.replies)
	*p = Packet{requests: p.requests[:0], replies: p.replies[:0]}
}

// A job is a request at the leader.
type job struct {
	request
	from   process.ID
	waited bool             // for a lock
	until  time.Duration    // of a prepare: by then its gateway has given up
	then   func(*kv.Result) // of the leader's own job, which has no sender
}

func (n *Node) answer(j *job, r *kv.Result) {
	if j.then != nil {
		j.then(r)
		return
	}
	p := n.packet(j.from)
	p.replies = append(p.replies, reply{kind: j.kind, group: j.group, id: j.id, result: *r})
	p.bytes += int(kv.ReplySize(r.Reply))
}

// refuse sends a job back, with the member to ask instead.
func (n *Node) refuse(j *job) {
	if j.then != nil {
		return
	}
	r := reply{kind: j.kind, group: j.group, id: j.id, refused: true}
	if route := n.knownRoute(j.group); route != nil && route.seen != n.Self {
		r.leader = route.seen
	}
	p := n.packet(j.from)
	p.replies = append(p.replies, r)
}
