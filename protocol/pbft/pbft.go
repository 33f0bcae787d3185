package pbft

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/settings"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/reconfig"
)

// Protocol is the row of the catalog.
var Protocol = reconfig.Of(process.Protocol{
	Name:    "pbft",
	Paper:   "Miguel Castro, Barbara Liskov, Practical Byzantine Fault Tolerance, 1999",
	New:     New,
	Decode:  Decode,
	Monitor: newMonitor,
	Facts: process.Facts{
		Faults:   process.Byzantine,
		Order:    process.Total,
		Replicas: func(f int) int { return 3*f + 1 },
		Rounds:   3,                                          // PrePrepare, signed.Prepare, Commit
		Messages: func(n int) int { return 2 * n * (n - 1) }, // request, PrePrepare, and all to all twice

		StableLeader: true,
	},
})

const (
	// progressTimer: a request waits, or a new view; else the primary is replaced.
	progressTimer process.Timer = iota + 1
	// statusTimer: time to tell the others what this replica lacks.
	statusTimer
)

const (
	// logWindow bounds the slots after the last stable checkpoint: a Byzantine primary cannot
	// fill memory with distant ones.
	logWindow = 4 * signed.CheckpointEvery
	// maxInFlight bounds the proposals on their way: each costs as many signatures, however many
	// requests it has. With 256 clients, 2 gave twice the throughput of 64. The second one must have
	// as many requests as the first.
	maxInFlight = 2
	// maxPassed bounds the slots for which a primary may leave out a request: a few are on their way when it comes, and
	// under load the primary may get it later than others.
	maxPassed = 8
	// maxPatience bounds how often the time for a view is doubled: 8 election timeouts are
	// enough for a view change on any link that is fast enough to serve. It is halved again after
	// calmAfter slots: if one were enough, a group whose slots take long would change its view for each.
	maxPatience = 3
	calmAfter   = 8
)

// A PBFT is one replica.
type PBFT struct {
	cfg   process.Config
	group signed.Group

	// Saved, with the life of the pool, and with what the ledger says.
	view    uint64 // no message of an earlier view gets a vote
	active  bool   // the view has begun here
	newView *NewView
	low     uint64 // slots begins after it
	slots   []slot

	// Volatile.
	again   []Digest
	from    uint64        // again proposes slots after it
	changes []*ViewChange // the latest of each replica
	begun   bool          // as the next primary, it sent the NewView of view
	timed   bool          // progressTimer is set
	patient uint          // how often its span is doubled
	steady  uint64        // slots executed since patient was changed; 0 if that is 0
	demand  demand        // see relay.go
	heard   bool          // a Status of the primary came since progressTimer was set
	stays   []stay        // see aside.go; replaced, never changed
	reached []uint64      // last slot that each replica is known to have executed
	covered uint64        // last slot of a stable checkpoint that was seen before this replica had executed it
	excused uint64        // the slot that was next when excuse last returned true
	helped  uint64        // last slot that others send when they hear its last Status
	told    uint64        // last slot in its last Status: what it lacks up to there is not just on its way

	led    signed.Ledger
	pool   signed.Pool
	images signed.Images
	quota  quota

	evidence signed.Evidence
	contacts signed.Contacts
}

// A slot is one position in the order of batches.
type slot struct {
	Slot
	digests []Digest               // of Batches
	votes   [signed.Stable][]*Vote // by phase: the latest of each replica, ascending
}

// New returns a replica that has never run.
func New(c process.Config) process.Process {
	assert(c.Self != 0, "a replica needs an ID")
	return &PBFT{cfg: settings.Complete(c), view: 1, active: true, pool: signed.NewPool(&c)}
}

// Step implements process.Process.
func (r *PBFT) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
	case process.Start:
		r.start(in.State, out)
		r.contacts = signed.NewContacts(r.group, in.Now)
	case process.Submit:
		for _, b := range r.pool.Accept(in.Reqs, r.group, out) {
			r.toAll(b, out)
		}
	case process.Timeout:
		r.onTimeout(&in, out)
	case process.Receive:
		if r.group.Has(in.From) {
			r.contacts.Hear(r.group, in.From, in.Now)
			r.onReceive(&in, out)
		}
	case process.Compact:
		r.onCompact(in.State, out)
	case process.Certified:
		if v := r.led.Certified(in.State, r.cfg.Self); v != nil {
			r.toAll(v, out)
		}
	}
	assert(r.low <= r.led.At.N || in.Kind == process.Recover, "the log begins after what was executed")
}

// recover replays one saved record.
func (r *PBFT) recover(m process.Msg) {
	switch m := m.(type) {
	case *Position:
		r.pool.Life, r.view, r.active = m.Life, m.View, m.Active
	case *Accepted:
		r.keep(m)
	case *Certificate:
		if s := r.slot(m.N); s != nil {
			s.Prepared = m
		}
	case *Vote:
		if s := r.slot(m.N); s != nil {
			s.Decided, s.Decision = true, m.Digest
		}
	case *NewView:
		r.enter(m)
	case *State:
		r.led.Stable = m
	case *Snapshot:
		r.pool.Life, r.view, r.active = m.Life, m.View, m.Active
		r.led.Base, r.led.Stable, r.led.Marks = m.Base, m.Stable, slices.Clone(m.Marks)
		r.low, r.slots = r.led.Low(), nil
		for i := range m.Slots {
			r.slots = append(r.slots, newSlot(m.Slots[i]))
		}
		if r.newView, r.again, r.from = nil, nil, 0; m.NewView != nil {
			r.newView = m.NewView
			r.from, r.again = m.NewView.proposals()
		}
	}
}

func newSlot(saved Slot) slot {
	s := slot{Slot: saved}
	for _, b := range saved.Batches {
		s.digests = append(s.digests, signed.DigestOf(b))
	}
	return s
}

// start begins to take part. What the application has beyond the log, others tell.
func (r *PBFT) start(s *process.State, out *process.Output) {
	r.group = s.Group.Voters
	r.reached = make([]uint64, len(r.group))
	first := r.pool.Life == 0
	r.led.Start(s, first)
	if r.pool.Life++; first { // saved before a bundle has a number in this life
		out.Checkpoint(r.snapshot())
	} else {
		r.savePosition(out)
	}
	if len(r.group) == 0 {
		return // it is in no group
	}
	out.SetTimer(statusTimer, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	r.execute(out)
	if r.active {
		r.repeat(r.led.At.N, out)
	} else {
		r.sendViewChange(out)
	}
}

func (r *PBFT) savePosition(out *process.Output) {
	out.Save(&Position{Life: r.pool.Life, View: r.view, Active: r.active})
}

// leads reports whether this replica is the primary of a view that has begun.
func (r *PBFT) leads() bool { return r.active && r.group.Turn(r.view) == r.cfg.Self }

// toAll sends m to all replicas, also this one: so its own signature comes back to it.
func (r *PBFT) toAll(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		out.Send(id, m)
	}
}

func (r *PBFT) onReceive(in *process.Input, out *process.Output) {
	switch m := in.Msg.(type) {
	case *Bundle:
		r.onBundle(m, out)
	case *PrePrepare:
		r.onPrePrepare(m, out)
	case *Vote:
		switch {
		case m.Phase == signed.Stable:
			r.onStable(m, out)
		case m.Phase < signed.Stable: // else of another protocol
			r.noteOffer(m)
			r.onVote(m, out)
		}
	case *ViewChange:
		r.onViewChange(m, out)
	case *NewView:
		r.onNewView(m, out)
	case *Status:
		r.onStatus(m, in.Now, out)
	case *Batch:
		if m.N == relaySlot {
			r.onRelay(m, out)
		} else {
			r.offer(m.N, m.Batch, out)
		}
	case *State:
		r.onState(m, in.State, out)
	}
}

// Status implements process.Process.
func (r *PBFT) Status() process.Status {
	s := process.Status{Role: "backup", Epoch: r.view, Last: r.led.Applied(), Commit: r.led.Applied()}
	next := r.group.Turn(r.view)
	switch {
	case !r.active:
		s.Role, s.Electing = "view-change", next == r.cfg.Self
	case next == r.cfg.Self:
		s.Role = "primary"
	}
	if r.active {
		s.Leader = next
	} else {
		s.Leader = r.othersPrimary()
	}
	return s
}

// Parts implements reconfig.Instance.
func (r *PBFT) Parts() (*signed.Ledger, *signed.Pool) { return &r.led, &r.pool }

// Progress implements process.Process. A primary counts votes for each slot, and keeps no
// account of each replica.
func (r *PBFT) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process. What messages and records consist of is shared.
func (r *PBFT) Clone() process.Process {
	c := *r
	c.slots = slices.Clone(r.slots)
	c.led, c.pool, c.contacts = r.led.Clone(), r.pool.Clone(), slices.Clone(r.contacts)
	c.changes, c.images = slices.Clone(r.changes), slices.Clone(r.images)
	return &c
}

// AppendState implements process.Process.
func (r *PBFT) AppendState(b []byte) []byte {
	b, _ = r.snapshot().AppendBinary(wire.AppendUints(b, uint64(r.cfg.Self))) // never fails, by its contract
	b = wire.AppendUints(b, uint64(len(r.slots)))
	for i := range r.slots {
		b = append(append(b, wire.Flag(r.slots[i].Decided, 1)), r.slots[i].Decision[:]...)
		for _, votes := range r.slots[i].votes {
			b = appendMsgs(b, votes)
		}
	}
	b = appendMsgs(r.pool.AppendState(r.led.AppendState(b)), r.changes)
	b = wire.AppendUints(b, uint64(r.patient), r.steady, r.told, r.helped, r.excused, r.covered)
	b = wire.AppendUints(b, uint64(r.demand.By), r.demand.Life, r.demand.Number, r.demand.passed)
	b = append(b, wire.Flag(r.demand.relayed, 1)|wire.Flag(r.heard, 2))
	b = r.quota.appendState(wire.AppendUints(b, r.reached...))
	b = signed.AppendList(b, r.stays, func(b []byte, s stay) []byte {
		return wire.AppendUints(b, uint64(s.by), s.view, s.ticks)
	})
	return r.images.AppendState(append(b, wire.Flag(r.begun, 1)|wire.Flag(r.timed, 2)))
}

func appendMsgs[M process.Msg](b []byte, ms []M) []byte {
	b = wire.AppendUints(b, uint64(len(ms)))
	for _, m := range ms {
		b, _ = m.AppendBinary(b) // never fails, by its contract
	}
	return b
}

func assert(ok bool, why string) {
	if !ok {
		panic("pbft: " + why)
	}
}
