package tendermint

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
	Name:    "tendermint",
	Paper:   "Ethan Buchman, Jae Kwon, Zarko Milosevic, The latest gossip on BFT consensus, 2018",
	New:     New,
	Decode:  Decode,
	Monitor: newMonitor,
	Facts: process.Facts{
		Faults:   process.Byzantine,
		Order:    process.Total,
		Replicas: func(f int) int { return 3*f + 1 },
		Rounds:   3,                                                // Proposal, Prevote, Precommit
		Messages: func(n int) int { return 2 * (n + 1) * (n - 1) }, // request, Proposal, and all to all twice
	},
})

const (
	// proposeTimer, prevoteTimer and precommitTimer are those of the paper: lines 57 to 67.
	proposeTimer process.Timer = iota + 1
	prevoteTimer
	precommitTimer
	// statusTimer: time to tell the others what this replica lacks.
	statusTimer
)

// A Tendermint is one replica.
type Tendermint struct {
	cfg   process.Config
	group signed.Group

	// Saved, with the life of the pool, and with what the ledger says.
	low   uint64       // log begins after it
	log   []*Certified // decided heights
	cast  Cast
	valid *Certified // at the present height: the batch that a quorum prevoted, in the latest such round

	// Volatile.
	round   uint64                 // of the present height, from 1
	running [statusTimer]bool      // timers of the round
	heights [heightsAhead][]member // what others said about the present height and those after it
	told    []uint64               // of each replica: the height of its last Status; 0: it was sent what it lacked
	overdue signed.Overdue

	led    signed.Ledger
	pool   signed.Pool
	images signed.Images

	evidence signed.Evidence
	contacts signed.Contacts
}

// New returns a replica that has never run.
func New(c process.Config) process.Process {
	assert(c.Self != 0, "a replica needs an ID")
	return &Tendermint{cfg: settings.Complete(c), round: 1, pool: signed.NewPool(&c)}
}

// height returns the height that is not decided yet.
func (r *Tendermint) height() uint64 { return r.low + uint64(len(r.log)) + 1 }

// proposer returns the replica that proposes in the present round.
func (r *Tendermint) proposer() process.ID { return r.group.Turn(r.height() + r.round) }

// Step implements process.Process.
func (r *Tendermint) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
		return
	case process.Start:
		r.start(in.State, out)
		r.contacts = signed.NewContacts(r.group, in.Now)
	case process.Submit:
		for _, b := range r.pool.Accept(in.Reqs, r.group, out) {
			r.toAll(b, out)
		}
	case process.Timeout:
		r.onTimeout(in.Timer, out)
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
	if len(r.group) > 0 {
		r.advance(in.Now, out)
	}
	assert(r.led.At.N+1 == r.height(), "what is decided is executed")
}

// recover replays one saved record.
func (r *Tendermint) recover(m process.Msg) {
	switch m := m.(type) {
	case *Started:
		r.pool.Life = m.Life
	case *Vote:
		r.cast.take(m)
	case *Certified:
		if m.Proof.Phase == signed.Prevote {
			r.valid = m
		} else {
			r.append(m)
		}
	case *State:
		r.led.Stable = m
	case *Snapshot:
		r.pool.Life, r.cast, r.valid = m.Life, m.Cast, m.Valid
		r.led.Base, r.led.Stable, r.led.Marks = m.Base, m.Stable, slices.Clone(m.Marks)
		r.low, r.log = r.led.Low(), slices.Clone(m.Log)
	}
	r.round = r.cast.round()
}

// start begins to take part. What the application has beyond the log, others tell.
func (r *Tendermint) start(s *process.State, out *process.Output) {
	r.group = s.Group.Voters
	r.told = make([]uint64, len(r.group))
	first := r.pool.Life == 0
	r.led.Start(s, first)
	if r.pool.Life++; first { // saved before a bundle has a number in this life
		out.Checkpoint(r.snapshot())
	} else {
		out.Save(&Started{Life: r.pool.Life})
	}
	for r.led.At.N+1 < r.height() {
		r.execute(out)
	}
	if len(r.group) == 0 {
		return // it is in no group
	}
	out.SetTimer(statusTimer, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	r.repeat(r.group, out)
}

// toAll sends m to all replicas, also this one: so its own signature comes back to it.
func (r *Tendermint) toAll(m process.Msg, out *process.Output) {
	for _, id := range r.group {
		out.Send(id, m)
	}
}

func (r *Tendermint) onReceive(in *process.Input, out *process.Output) {
	switch m := in.Msg.(type) {
	case *Bundle:
		r.pool.Add(m, &r.led.At, r.group)
	case *Proposal:
		r.onProposal(m)
	case *Vote:
		switch m.Phase {
		case signed.Prevote, signed.Precommit:
			r.onVote(m)
		case signed.Stable:
			r.onStable(m, out)
		}
	case *Certified:
		r.onCertified(m, out)
	case *Status:
		r.onStatus(m, in.Now, out)
	case *State:
		r.onState(m, in.State, out)
	}
}

// Status implements process.Process.
func (r *Tendermint) Status() process.Status {
	s := process.Status{Role: "validator", Epoch: r.height(), Leader: r.proposer(),
		Last: r.led.Applied(), Commit: r.led.Applied()}
	if s.Leader == r.cfg.Self {
		s.Role = "proposer"
	}
	return s
}

// Parts implements reconfig.Instance.
func (r *Tendermint) Parts() (*signed.Ledger, *signed.Pool) { return &r.led, &r.pool }

// Progress implements process.Process. A proposer counts votes, and keeps no account of each replica.
func (r *Tendermint) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process. What messages and records consist of is shared.
func (r *Tendermint) Clone() process.Process {
	c := *r
	c.log, c.images = slices.Clone(r.log), slices.Clone(r.images)
	for i := range c.heights {
		c.heights[i] = slices.Clone(r.heights[i])
	}
	c.led, c.pool, c.contacts = r.led.Clone(), r.pool.Clone(), slices.Clone(r.contacts)
	return &c
}

// AppendState implements process.Process.
func (r *Tendermint) AppendState(b []byte) []byte {
	b, _ = r.snapshot().AppendBinary(wire.AppendUints(b, uint64(r.cfg.Self), r.round)) // never fails, by its contract
	for _, on := range r.running {
		b = append(b, wire.Flag(on, 1))
	}
	for _, ms := range r.heights {
		b = signed.AppendList(b, ms, func(b []byte, m member) []byte { return m.append(b) })
	}
	b = r.overdue.AppendState(wire.AppendUints(b, r.told...))
	return r.images.AppendState(r.pool.AppendState(r.led.AppendState(b)))
}

func assert(ok bool, why string) {
	if !ok {
		panic("tendermint: " + why)
	}
}
