package hotstuff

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
	Name:    "hotstuff",
	Paper:   "Maofan Yin et al., HotStuff: BFT Consensus in the Lens of Blockchain, 2019",
	New:     New,
	Decode:  Decode,
	Monitor: newMonitor,
	Facts: process.Facts{
		Faults:   process.Byzantine,
		Order:    process.Total,
		Replicas: func(f int) int { return 3*f + 1 },
		Rounds:   5, // Proposal, Vote, Proposal, Vote, and the certificate of the second
		Messages: func(n int) int {
			return 4*(n-1) + 2*max(n-2, 0) // the request, those three, and votes of all but two leaders
		},
	},
})

const (
	// roundTimer: the round has brought no certificate; it is ended.
	roundTimer process.Timer = iota + 1
	// statusTimer: time to tell the others what this replica lacks.
	statusTimer
)

const (
	// maxOpen bounds the blocks that are kept before one of them is decided. A block of a round that is
	// so much later than the last decided one must be empty.
	maxOpen = 4 * signed.CheckpointEvery
	// maxPatience bounds how often the time for a round is doubled: 8 election timeouts are enough for a
	// round on any link that is fast enough to serve.
	maxPatience = 3
)

// A HotStuff is one replica.
type HotStuff struct {
	cfg   process.Config
	group signed.Group

	// Saved, with the life of the pool, and with what the ledger says.
	voted, timedOut uint64
	high            *Certificate        // the highest seen
	timeouts        *TimeoutCertificate // the highest seen, of a round after that of high; or nil
	low             uint64              // slot of the first decided block here
	decided         []*Block            // the first has no Line if this replica lacks it
	open            []*Block            // those that are not decided, ascending by round

	// Volatile.
	votes   []*Vote    // the latest of each replica, for blocks of this round or later ones
	endings []*Timeout // of this round, ascending by replica
	waits   *Proposal  // of this round; this replica lacks the block before it
	spare   []*Block   // that it has neither voted for nor seen a certificate of; see hold
	timed   uint64     // the round for which roundTimer is set; 0: it is not
	epoch   uint64     // that of the highest block with a certificate
	told    told
	overdue signed.Overdue

	led    signed.Ledger
	pool   signed.Pool
	images signed.Images

	proposed *Vote // of the last leader who proposed something here; for evidence alone
	evidence signed.Evidence
	contacts signed.Contacts
}

// New returns a replica that has never run.
func New(c process.Config) process.Process {
	assert(c.Self != 0, "a replica needs an ID")
	return &HotStuff{cfg: settings.Complete(c), high: first, decided: []*Block{{Parent: first}},
		pool: signed.NewPool(&c)}
}

// round returns the present round: the one after the last that has ended.
func (r *HotStuff) round() uint64 { return ended(r.high, r.timeouts) + 1 }

// Step implements process.Process.
func (r *HotStuff) Step(in process.Input, out *process.Output) {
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
		r.onTimer(&in, out)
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
	assert(in.Kind == process.Recover || r.led.At.N == r.last(), "what is decided is executed")
}

// recover replays one saved record.
func (r *HotStuff) recover(m process.Msg) {
	switch m := m.(type) {
	case *Position:
		r.pool.Life, r.voted, r.timedOut = m.Life, m.Voted, m.TimedOut
	case *Kept:
		r.insert(m.Block)
		if m.Voted {
			r.voted = m.Block.Round
		}
	case *Certificate:
		r.raise(m, nil)
	case *TimeoutCertificate:
		r.raise(r.high, m)
	case *State:
		r.led.Stable = m
	case *Snapshot:
		r.pool.Life, r.voted, r.timedOut = m.Life, m.Voted, m.TimedOut
		r.high, r.timeouts = m.High, m.Timeouts
		r.led.Base, r.led.Stable, r.led.Marks = m.Base, m.Stable, slices.Clone(m.Marks)
		r.low, r.decided, r.open = m.Decided[0].N, slices.Clone(m.Decided), slices.Clone(m.Open)
	}
	r.decide()
}

// start begins to take part. What the application has beyond the log, others tell.
func (r *HotStuff) start(s *process.State, out *process.Output) {
	r.group = s.Group.Voters
	founds := r.pool.Life == 0
	r.led.Start(s, founds)
	r.trim()
	if r.low == 0 {
		r.decided[0] = &Block{Parent: first, Epoch: 1, Line: r.group}
	}
	if r.pool.Life++; founds { // saved before a bundle has a number in this life
		out.Checkpoint(r.snapshot())
	} else {
		r.savePosition(out)
	}
	r.execute(out)
	if len(r.group) == 0 {
		return // it is in no group
	}
	out.SetTimer(statusTimer, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	r.proceed(out)
}

func (r *HotStuff) savePosition(out *process.Output) {
	out.Save(&Position{Life: r.pool.Life, Voted: r.voted, TimedOut: r.timedOut})
}

// toAll sends m to all replicas, also this one: so its own signature comes back to it.
func (r *HotStuff) toAll(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		out.Send(id, m)
	}
}

// toOthers sends m to all replicas but this one.
func (r *HotStuff) toOthers(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		if id != r.cfg.Self {
			out.Send(id, m)
		}
	}
}

func (r *HotStuff) onReceive(in *process.Input, out *process.Output) {
	switch m := in.Msg.(type) {
	case *Bundle:
		if r.pool.Add(m, &r.led.At, r.group) {
			r.proceed(out)
		}
	case *Proposal:
		r.onProposal(m, out)
	case *Vote:
		switch m.Phase {
		case signed.Endorse:
			r.onVote(m, out)
		case signed.Stable:
			r.onStable(m, out)
		}
	case *Timeout:
		r.onTimeout(m, out)
	case *Advance:
		if r.ends(m.High, m.Timeouts) {
			r.learn(m.High, m.Timeouts, m.By, out)
			r.proceed(out)
		}
	case *Status:
		r.onStatus(m, in.Now, out)
	case *Blocks:
		r.onBlocks(m, out)
	case *State:
		r.onState(m, in.State, out)
	}
}

// leader returns the leader of the present round; 0 if this replica cannot know it yet.
func (r *HotStuff) leader() process.ID {
	if b := r.block(r.high); b != nil {
		return r.turn(b, r.round(), 0)
	}
	return 0
}

// Status implements process.Process. Hosts have their leader do what one replica is to do, and it begins
// that anew with each epoch. So the Leader is one of those that take turns, and stays until a round is lost.
func (r *HotStuff) Status() process.Status {
	s := process.Status{Role: "replica", Epoch: r.epoch, Last: r.led.Applied(), Commit: r.led.Applied()}
	if b := r.block(r.high); b != nil && r.timeouts == nil && r.timedOut < r.round() {
		s.Leader = r.speaker(b)
	}
	if s.Leader == r.cfg.Self {
		s.Role = "leader"
	}
	return s
}

// Parts implements reconfig.Instance.
func (r *HotStuff) Parts() (*signed.Ledger, *signed.Pool) { return &r.led, &r.pool }

// Progress implements process.Process. A leader counts votes for a block, and keeps no account of each
// replica.
func (r *HotStuff) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process. What messages and records consist of is shared.
func (r *HotStuff) Clone() process.Process {
	c := *r
	c.decided, c.open = slices.Clone(r.decided), slices.Clone(r.open)
	c.votes, c.endings, c.spare = slices.Clone(r.votes), slices.Clone(r.endings), slices.Clone(r.spare)
	c.led, c.pool = r.led.Clone(), r.pool.Clone()
	c.images, c.contacts = slices.Clone(r.images), slices.Clone(r.contacts)
	return &c
}

// AppendState implements process.Process.
func (r *HotStuff) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, uint64(r.cfg.Self), r.timed, r.epoch, r.told.round, r.told.executed)
	b = r.overdue.AppendState(append(b, r.told.lacks[:]...))
	b = append(b, wire.Flag(r.told.stalled, 1)|wire.Flag(r.told.moved, 2)|wire.Flag(r.told.asked, 4))
	b, _ = r.snapshot().AppendBinary(b) // never fails, by its contract
	b = signed.AppendList(appendMsgs(appendMsgs(b, r.votes), r.endings), r.spare, appendBlock)
	if r.waits != nil {
		b, _ = r.waits.AppendBinary(b)
	}
	return r.images.AppendState(r.pool.AppendState(r.led.AppendState(b)))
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
		panic("hotstuff: " + why)
	}
}
