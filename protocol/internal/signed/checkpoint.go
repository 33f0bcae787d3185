package signed

import (
	"slices"

	"althing/process"
)

// A checkpoint becomes stable when a quorum has voted for it. Each replica repeats its vote with every heartbeat until
// then. A replica for which the checkpoint is already stable answers the repetition with its certificate, so one that
// passes the checkpoint late gets a stable checkpoint too.

// stallBeats is the number of heartbeats without an executed slot after which a replica stops waiting for the regular
// course of a checkpoint. That takes two or three, even if messages are lost.
const stallBeats = 8

// Mark begins a checkpoint after the last slot, unless there is one, or the group is over.
func (l *Ledger) Mark(out *process.Output) {
	asked := slices.ContainsFunc(l.asked, func(s Summary) bool { return s.N == l.At.N })
	if !l.Over() && l.At.N > l.StableN() && !asked && l.checkpoint(l.At.N) == nil {
		l.asked = append(l.asked, l.At)
		out.Certify(l.At.Index)
	}
}

// checkpoint returns the checkpoint after slot n for which this replica collects votes; nil if there is none.
func (l *Ledger) checkpoint(n uint64) *Checkpoint {
	if i := slices.IndexFunc(l.Marks, func(m Checkpoint) bool { return m.Summary.N == n }); i >= 0 {
		return &l.Marks[i]
	}
	return nil
}

// Certified returns this replica's vote for the checkpoint at a state of its application; nil if it is
// needed no more.
func (l *Ledger) Certified(s *process.State, self process.ID) *Vote {
	i := slices.IndexFunc(l.asked, func(a Summary) bool { return a.Index == s.Index })
	if i < 0 {
		return nil
	}
	l.kept = append(slices.Clone(l.kept[max(0, len(l.kept)-process.CertifiedStates+1):]), s.Index)
	c := Checkpoint{Summary: l.asked[i], Content: s.Digest}
	l.asked = l.asked[i+1:]
	if c.Summary.N <= l.StableN() {
		return nil
	}
	l.Marks = append(l.Marks, c)
	return c.vote(self)
}

func (c *Checkpoint) vote(by process.ID) *Vote {
	return &Vote{Phase: Stable, By: by, N: c.Summary.N, Digest: c.Digest()}
}

// Send sends the last stable checkpoint, with the application's state, to a replica that is far
// behind. The host has that state no more if this replica was started since: then a new checkpoint
// begins here, as at all others that hear of the one behind, and a later call sends that.
func (l *Ledger) Send(to, self process.ID, out *process.Output) {
	if l.Stable == nil || !slices.Contains(l.kept, l.Stable.Summary.Index) {
		l.Mark(out)
		return
	}
	out.SendStateAt(to, l.Stable.from(self), l.Stable.Summary.Index)
}

// from returns m as an unsigned message of another replica.
func (m *State) from(by process.ID) *State {
	return &State{By: by, Proof: m.Proof, Checkpoint: m.Checkpoint}
}

// Votes returns this replica's votes for checkpoints that are not stable yet: they may have been lost.
func (l *Ledger) Votes(self process.ID) (votes []*Vote) {
	for i := range l.Marks {
		votes = append(votes, l.Marks[i].vote(self))
	}
	return votes
}

// Heartbeat repeats this replica's votes, and begins a checkpoint that is overdue.
func (l *Ledger) Heartbeat(self process.ID, out *process.Output) {
	for _, v := range l.Votes(self) {
		for _, id := range l.group {
			out.Send(id, v)
		}
	}
	if !l.overdue() {
		return
	}
	if l.idle = min(l.idle+1, stallBeats); l.idle == stallBeats {
		l.Mark(out)
	}
}

// overdue reports whether a checkpoint after the last slot is needed if no further slot follows. A restart loses the
// checkpoints that are not stable, and the application has passed them by then. The others join in, to make a quorum.
func (l *Ledger) overdue() bool {
	return l.At.N >= l.StableN()+CheckpointEvery ||
		slices.ContainsFunc(l.votes, func(v *Vote) bool { return v.N == l.At.N })
}

// Count is OnVote for a caller that sends no answers, and saves Stable itself.
func (l *Ledger) Count(v *Vote, _ Group, self process.ID) bool {
	return l.OnVote(v, self, new(process.Output))
}

// OnVote counts the Checkpoint vote of a replica of the group. It reports whether Stable has changed: then the slots
// up to Low can go.
func (l *Ledger) OnVote(v *Vote, self process.ID, out *process.Output) bool {
	if v.N <= l.StableN() {
		l.answer(v.By, self, out)
		return false
	}
	if !slices.ContainsFunc(l.votes, func(o *Vote) bool { return o.N == v.N && o.By == v.By }) {
		l.votes = append(l.votes, v)
	}
	c := l.checkpoint(v.N)
	if c == nil {
		return false // It is not executed yet, and this replica's own vote will come.
	}
	proof := c.vote(self).Collect(l.votes)
	if len(proof.Votes) < l.group.Quorum() {
		return false
	}
	l.stabilize(&State{By: self, Proof: proof, Checkpoint: *c}, out)
	return true
}

// answer sends the stable checkpoint to a replica whose vote is outdated. It answers every second vote only: the last
// vote for a checkpoint is always late, and two replicas must not answer each other forever.
func (l *Ledger) answer(to, self process.ID, out *process.Output) {
	if l.Stable == nil || to == self {
		return
	}
	i := slices.Index(l.late, to)
	if i < 0 {
		l.late = append(l.late, to)
		return
	}
	l.late = slices.Delete(l.late, i, i+1)
	out.Send(to, l.Stable.from(self))
	out.Send(to, l.Stable.vote(self)) // Release 0.2 counts votes, but ignores a certificate for what it has executed.
}

// Adopt makes the checkpoint of m stable, if this replica has executed its slot. The result is that of OnVote.
func (l *Ledger) Adopt(m *State, self process.ID, out *process.Output) bool {
	if m.Summary.N <= l.StableN() || m.Summary.N > l.At.N || !m.proven(l.group) {
		return false
	}
	l.stabilize(m.from(self), out)
	return true
}

// AdoptCertificate is Adopt for a certificate alone, which may be nil. This replica must have voted for the checkpoint.
func (l *Ledger) AdoptCertificate(proof *Certificate, self process.ID, out *process.Output) bool {
	if proof == nil || proof.N <= l.StableN() {
		return false
	}
	c := l.checkpoint(proof.N)
	return c != nil && l.Adopt(&State{Proof: proof, Checkpoint: *c}, self, out)
}

func (l *Ledger) stabilize(m *State, out *process.Output) {
	l.Stable, l.late, l.idle = m, nil, 0
	l.trim()
	out.Save(m)
}

func (l *Ledger) trim() {
	n := l.StableN()
	l.Marks = slices.DeleteFunc(l.Marks, func(m Checkpoint) bool { return m.Summary.N <= n })
	l.votes = slices.DeleteFunc(l.votes, func(v *Vote) bool { return v.N <= n })
}
