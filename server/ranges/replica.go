package ranges

import (
	"errors"
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
)

// A range may leave a member and come back. The replica is a new one then, and needs a new ID: with the old one it
// could vote twice. So the ID of a replica is the member's, plus incarnationStep for each earlier replica on that
// member.
const (
	incarnationStep = 1 << 10
	// MaxNode is the highest member that can have replicas.
	MaxNode = incarnationStep - 1
)

// NodeOf returns the member of a replica.
func NodeOf(replica process.ID) process.ID { return replica % incarnationStep }

// An envelope is a message or a record of a replica.
type envelope struct {
	from, to process.ID // 0 in a record
	process.Msg
}

func (e *envelope) AppendBinary(b []byte) ([]byte, error) {
	return e.Msg.AppendBinary(wire.AppendUints(b, uint64(e.from), uint64(e.to)))
}

// eagerTries is how often the replica that is to lead a new group calls an election early. The other members create
// their replicas at about the same time.
const eagerTries = 20

// Protocol returns p for a host that knows members only: its one process is the replica id. An eager replica does not
// wait a whole election timeout for the first leader.
func Protocol(p process.Protocol, id process.ID, eager bool) process.Protocol {
	inner := p
	p.Monitor = nil
	p.New = func(c process.Config) process.Process {
		c.Self, c.Lease = id, false
		r := &replica{Process: inner.New(c), id: id, election: c.Election, early: c.Heartbeat / 4}
		if eager {
			r.tries = eagerTries
		}
		return r
	}
	p.Decode = func(b []byte) (process.Msg, error) {
		d := wire.Decoder{B: b}
		e := &envelope{from: kv.CutID(&d), to: kv.CutID(&d)}
		if d.Bad {
			return nil, errors.New("a message without its replicas")
		}
		var err error
		e.Msg, err = inner.Decode(d.B)
		return e, err
	}
	return p
}

// A replica translates between the IDs of members and those of replicas.
type replica struct {
	process.Process
	id       process.ID
	election process.Span
	early    time.Duration
	tries    int  // early elections left
	quiet    bool // the last committed entry has steps
}

func (r *replica) Step(in process.Input, out *process.Output) {
	if e, ok := in.Msg.(*envelope); ok {
		if in.Kind == process.Receive && (e.to != r.id || NodeOf(e.from) != in.From) {
			return // for an earlier replica on this member, or a later one
		}
		in.From, in.Msg = e.from, e.Msg
	}
	if in.Kind == process.Suspect { // The host names a member, and only the leader's matters.
		leader := r.Process.Status().Leader
		if NodeOf(leader) != in.From {
			return
		}
		in.From = leader
	}
	first := len(out.Effects)
	r.Process.Step(in, out)
	if r.tries > 0 && r.Process.Status().Epoch > 1 { // a new group is at epoch 1
		r.tries = 0
	}
	r.dropNotices(out, first)
	r.translate(out, first)
}

// translate addresses the effects from first on to members, and puts their messages into envelopes.
func (r *replica) translate(out *process.Output, first int) {
	for i := first; i < len(out.Effects); i++ {
		e := &out.Effects[i]
		if e.Msg != nil {
			e.Msg = &envelope{r.id, e.To, e.Msg}
		}
		e.To = NodeOf(e.To)
		if e.Kind == process.SetTimer && e.Span == r.election && r.tries > 0 {
			e.Span = process.Span{Min: r.early, Max: r.early}
			r.tries--
		}
	}
}

// dropNotices takes out the messages that only tell followers of committed steps. Nobody waits for a follower to apply
// those, and the next entry or heartbeat tells it too. A split or a change of the group is told immediately.
func (r *replica) dropNotices(out *process.Output, first int) {
	for i := first; i < len(out.Effects); i++ {
		e := &out.Effects[i]
		if e.Kind == process.Commit {
			r.quiet = kv.IsSteps(&e.Entries[len(e.Entries)-1].Req)
		}
		if m, ok := e.Msg.(*raft.Heartbeat); ok && m.Round == 0 && r.quiet {
			out.Effects = slices.Delete(out.Effects, i, i+1)
			i--
		}
	}
}

// Idle implements process.Quiescer.
func (r *replica) Idle(b []process.ID) ([]process.ID, bool) {
	q, ok := r.Process.(process.Quiescer)
	if !ok {
		return b, false
	}
	peers, idle := q.Idle(b)
	for i := len(b); i < len(peers); i++ {
		peers[i] = NodeOf(peers[i])
	}
	return peers, idle
}

// Resume implements process.Quiescer.
func (r *replica) Resume(member process.ID, heard time.Duration, out *process.Output) {
	q, first := r.Process.(process.Quiescer), len(out.Effects)
	peers, _ := q.Idle(nil)
	q.Resume(replicaOn(peers, member), heard, out)
	r.translate(out, first)
}

func (r *replica) Status() process.Status {
	s := r.Process.Status()
	s.Leader = NodeOf(s.Leader)
	return s
}

func (r *replica) Clone() process.Process {
	c := *r
	c.Process = r.Process.Clone()
	return &c
}

func (r *replica) AppendState(b []byte) []byte {
	return wire.AppendUints(r.Process.AppendState(b), uint64(r.tries), uint64(wire.Flag(r.quiet, 1)))
}

// A Held is a replica that a member runs.
type Held struct {
	ID         process.ID
	Descriptor *kv.RangeDescriptor // nil: it waits for its first state
}

// Arrange returns the replicas that a member has to start, and the groups whose replicas it has to remove first. held
// are those that it runs, and made the groups for which a split has left a store. gone is the last replica of each
// group that it has removed.
func Arrange(d *Directory, self process.ID, held map[uint32]Held, made func(group uint32, id process.ID) bool,
	gone map[uint32]process.ID) (start, remove []uint32) {
	for i := range d.Groups {
		r := &d.Groups[i]
		h, runs := held[r.Group]
		if runs && r.Retired(h.ID) {
			remove, runs = append(remove, r.Group), false
		}
		id := r.On(self)
		if runs || id <= gone[r.Group] {
			continue
		}
		// A replica that has not applied the split yet still has these keys, and soon makes the store.
		soon := false
		for group, other := range held {
			soon = soon || group != r.Group && other.Descriptor != nil && other.Descriptor.Span.Overlaps(r.Span) &&
				replicaOn(other.Descriptor.Wanted, self) == id
		}
		if !soon || made(r.Group, id) {
			start = append(start, r.Group)
		}
	}
	return start, remove
}

// ChildOn returns the replica of a new group that a member makes a store for; 0: none. gone is as for Arrange.
func ChildOn(c kv.Child, self process.ID, runs bool, gone map[uint32]process.ID) process.ID {
	if id := replicaOn(c.Voters, self); !runs && id > gone[c.Group] {
		return id
	}
	return 0
}
