package ranges

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/quorum"
	"althing/server/kv"
)

// reserveBlock is how many numbers one entry of the sequencer's log reserves. A new leader epoch skips what is left of
// them.
const reserveBlock = 1 << 16

// A sequencer is the part of a leader that hands out numbers.
type sequencer struct {
	last      int64 // the last number handed out, in this leader epoch or perhaps an earlier one
	ceiling   int64 // the log allows numbers up to here
	reserving bool

	arrived   []job // wait for the next confirmation
	confirmed []job // wait for a higher ceiling
	listeners []listener
}

// A listener waits for a number to pass.
type listener struct {
	job
	until time.Duration
}

// sequence does what the sequencer can do now.
func (l *leader) sequence() {
	s := &l.sequencer
	// A request is answered only if this leader epoch was the last one after the request had arrived. Otherwise a later
	// leader epoch may have handed out higher numbers to writes that are answered already.
	if len(s.arrived) > 0 && l.confirms.ready(l.n) {
		jobs := s.arrived
		s.arrived = nil
		l.confirm(jobs, func() { s.confirmed = append(s.confirmed, jobs...) })
	}
	for len(s.confirmed) > 0 && s.last+s.confirmed[0].number <= s.ceiling {
		s.last += s.confirmed[0].number
		l.n.answer(&s.confirmed[0], &kv.Result{Revision: s.last})
		s.confirmed = s.confirmed[1:]
	}
	s.listeners = slices.DeleteFunc(s.listeners, func(x listener) bool {
		due := s.last > x.number || x.until <= l.n.now
		if due {
			l.n.answer(&x.job, &kv.Result{Revision: s.last})
		}
		return due
	})
	// Nothing is reserved before the first write, so that a change of the leader leaves an idle cluster as it is.
	short := len(s.confirmed) > 0 || s.ceiling > s.last && s.ceiling-s.last < reserveBlock/2
	if short && !s.reserving {
		s.reserving = true
		l.queueOwnStep(&kv.Reserve{Revision: s.ceiling + reserveBlock}, func(r *kv.Result) {
			s.ceiling, s.reserving = r.Revision, false
		})
	}
}

// witnessClaim returns the ID and term of this member's sequencer replica, or nil if it has none. Sent with a request
// for numbers, it shows that the replica had voted in no later term when the writes arrived.
func (n *Node) witnessClaim() []byte {
	term := n.host.RaftStatus(SequencerGroup).Epoch // first: a replica that takes this one's place has not voted yet
	rep, ok := n.host.Replica(SequencerGroup)
	if !ok {
		return nil
	}
	return wire.AppendUints(nil, uint64(rep.ID), term)
}

// witnessed reports whether a request for numbers needs no confirmation, because its sender and the leader are a
// quorum. Any later leader needs the vote of one of them, and so is elected after the request was made.
func (l *leader) witnessed(j *job) bool {
	d := wire.Decoder{B: j.command}
	witness, term := kv.CutID(&d), d.Uint()
	if !d.Done() || j.from == l.n.Self {
		return false
	}
	own := l.n.host.RaftStatus(l.group)
	rep, ok := l.n.host.Replica(l.group)
	if !ok || own.Leader != l.n.Self || term > own.Epoch {
		return false
	}
	// Unapplied entries may change the members or the leader epoch.
	if rep.Index != own.Last || rep.LeaderEpoch != l.leaderEpoch {
		return false
	}
	g := &rep.Members
	return !g.Joint() && g.Votes(rep.ID) && g.Votes(witness) && quorum.Majority(len(g.Voters)) <= 2
}
