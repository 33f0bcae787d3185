package raft

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
	"althing/protocol/internal/election"
	"althing/protocol/internal/progress"
	"althing/protocol/internal/reads"
	"althing/protocol/internal/settings"
)

// Protocol is Raft's row in the catalog.
var Protocol = process.Protocol{
	Name:    "raft",
	Paper:   "Diego Ongaro, Consensus: Bridging Theory and Practice, 2014",
	New:     New,
	Decode:  Decode,
	Monitor: newMonitor,
	Facts: process.Facts{
		Faults:   process.Crash,
		Order:    process.Total,
		Replicas: func(f int) int { return 2*f + 1 },
		Rounds:   2,                                      // leader to followers, and back
		Messages: func(n int) int { return 3 * (n - 1) }, // entries, replies, commit index
		Suspects: true,
	},
}

const (
	electionTimer  process.Timer = iota + 1 // not leader: no leader was heard
	heartbeatTimer                          // leader: time to be heard
	checkTimer                              // leader: is a quorum still there? Thesis §6.2
	handoverTimer                           // leader: a transfer takes too long. Thesis §3.10
)

// maxUncommitted bounds the entries that a leader takes in before the first of
// them is decided: more would only wait in memory.
const maxUncommitted = 1 << 16

type role uint8

const (
	follower role = iota
	preCandidate
	candidate
	leader
)

func (r role) String() string {
	return [...]string{"follower", "pre-candidate", "candidate", "leader"}[r]
}

// A Raft is one server. Fields that Figure 2 has bear its names.
type Raft struct {
	cfg process.Config

	// Persistent on all servers: each change is recorded with out.Save.
	currentTerm uint64
	votedFor    process.ID // 0: nobody in currentTerm
	log         oplog.Log

	// Volatile on all servers.
	role        role
	lived       bool       // it has records from an earlier life
	leader      process.ID // 0: unknown
	commitIndex uint64
	now         time.Duration    // of the present Input
	contact     election.Contact // with the leader
	suspicion   suspicion

	// Recovery from storage faults.
	damage        *damage // nil: intact
	unboundedLoss uint64  // until Start: the ID of a Loss that later records cannot undo
	discarded     uint64  // see Discarded

	// Volatile on candidates.
	granted election.Votes // who voted for us in this campaign
	byOrder bool           // the campaign was ordered by TimeoutNow

	// Volatile on leaders.
	peers      progress.Peers
	rounds     reads.Rounds
	leaseOver  bool       // no lease in this term again: TimeoutNow went out
	transferee process.ID // 0: no transfer under way
}

// New returns a server that has never run.
func New(c process.Config) process.Process {
	assert(c.Self != 0, "a server needs an ID")
	return &Raft{cfg: settings.Complete(c), log: oplog.New()}
}

func (r *Raft) Step(in process.Input, out *process.Output) {
	r.now = in.Now
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
	case process.Start:
		r.start(in.State, out)
		if r.damage != nil {
			r.advanceRepair(out)
		}
		r.commitTo(min(in.Decided, r.log.Last()), out)
	case process.Submit:
		r.onSubmit(in.Reqs, out)
	case process.Timeout:
		r.onTimeout(in.Timer, out)
	case process.Receive:
		r.onReceive(&in, out)
	case process.Compact:
		r.onCompact(in.State, out)
	case process.Suspect:
		r.onSuspect(in.From, out)
	}
	if r.damage != nil && in.Kind != process.Recover {
		r.advanceRepair(out)
	}
	assert(r.commitIndex <= r.log.Last(), "nothing is committed beyond the log")
	assert(r.commitIndex >= r.log.Base(), "only committed entries leave the log")
	assert(in.Kind == process.Recover || r.log.LastEpoch() <= r.currentTerm, "a log holds no entry of a later term")
}

// recover replays one saved record.
func (r *Raft) recover(m process.Msg) {
	r.lived = true
	switch m := m.(type) {
	case *HardState:
		r.currentTerm, r.votedFor = m.Term, m.Vote
	case *Entries:
		r.recoverEntries(m)
	case *Salvaged:
		r.recoverSalvaged(m)
	case *Checkpoint:
		r.currentTerm, r.votedFor, r.damage = m.Term, m.Vote, nil
		r.log.Reset(&process.State{Index: m.Base, Epoch: m.BaseTerm, Group: m.Group})
		r.log.Append(m.Entries)
	}
	r.commitIndex = r.log.Base()
}

// start begins to take part. The application's state may be ahead of the log,
// for it is kept elsewhere and a commit does not wait for this disk.
func (r *Raft) start(s *process.State, out *process.Output) {
	r.contact.Start(r.now)
	if s.Epoch > r.currentTerm { // this disk had not heard of it: so it has no vote there
		r.currentTerm, r.votedFor = s.Epoch, 0
	}
	r.startDamaged(s, out)
	if !r.lived || !r.log.Has(s.Index, s.Epoch) {
		r.log.Reset(s) // as if a snapshot had come. §7
		r.checkpoint(s.Index, out)
	}
	r.commitIndex = s.Index
	out.SetTimer(electionTimer, r.cfg.Election)
}

func (r *Raft) Status() process.Status {
	return process.Status{
		Role: r.role.String(), Epoch: r.currentTerm, Leader: r.leader,
		Last: r.log.Last(), Commit: r.commitIndex, Electing: r.role == candidate,
	}
}

func (r *Raft) Progress(b []process.Progress) []process.Progress {
	if r.role != leader {
		return b
	}
	return r.peers.Append(b, r.cfg.Self, r.log.Group())
}

// Clone implements process.Process. Entries are shared; clipped, they are
// copied by whichever side appends first.
func (r *Raft) Clone() process.Process {
	c := *r
	c.log, c.damage = r.log.Clone(), r.damage.clone()
	c.granted = slices.Clone(r.granted)
	c.peers, c.rounds = r.peers.Clone(), r.rounds.Clone()
	return &c
}

// AppendState implements process.Process. What a role does not use is empty in
// it, so that equal behaviour has equal bytes.
func (r *Raft) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, uint64(r.cfg.Self), r.currentTerm, uint64(r.votedFor), uint64(r.role),
		uint64(r.leader), r.commitIndex)
	b = r.contact.AppendState(flags(b, r.lived, r.byOrder), r.now)
	b = r.granted.AppendState(r.log.AppendState(b))
	if r.role != leader {
		b = wire.AppendUints(b, uint64(r.suspicion.preVotes), uint64(r.suspicion.period))
		return r.damage.appendState(b)
	}
	b = r.peers.AppendState(b)
	b = flags(wire.AppendUints(b, uint64(r.transferee)), r.leaseOver, false)
	return r.rounds.AppendState(b)
}

func assert(ok bool, why string) {
	if !ok {
		panic("raft: " + why)
	}
}
