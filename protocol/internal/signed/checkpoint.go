package signed

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// A checkpoint becomes stable when a quorum has voted for it. Each replica repeats its vote with every heartbeat until
// then. A replica for which the checkpoint is already stable answers the repetition with its certificate, so one that
// passes the checkpoint late gets a stable checkpoint too.
//
// A certificate that release 0.2 saved may be unverifiable, and a process cannot tell. So a replica that has restarted
// also repeats its vote for the stable checkpoint, until it has a certificate of signatures that its host has verified.
// It goes on quoting the old one meanwhile: at worst the receiver drops a message that could not be sent otherwise.
//
// A quorum may need a replica that cannot compute the checkpoint, because it waits for exactly that state. Such a
// replica co-signs a checkpoint that f+1 others keep voting for: one of them is honest, so the digest is right.

const (
	// stallBeats is the number of heartbeats without an executed slot after which a replica stops waiting for the
	// regular course of a checkpoint. That takes two or three, even if a message is lost.
	stallBeats = 8
	// maxPending bounds the checkpoints that are not stable, and the votes that are kept of each replica. The highest
	// ones stay. They include a regular checkpoint even if there is another one after every slot.
	maxPending = 2 * CheckpointEvery
)

// A heldVote is the vote of a replica for a checkpoint that is not stable here.
type heldVote struct {
	*Vote
	repeats uint64 // how often it came again since the last slot was executed, up to stallBeats
}

// Append appends all of it in one canonical form.
func (h heldVote) Append(b []byte) []byte { return wire.AppendUints(h.Vote.Append(b), h.repeats) }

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
	if l.recovered && n == l.StableN() {
		return &l.Stable.Checkpoint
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
	l.Marks = append(l.Marks[max(0, len(l.Marks)-maxPending+1):], c)
	return c.vote(self)
}

func (c *Checkpoint) vote(by process.ID) *Vote {
	return &Vote{Phase: Stable, By: by, N: c.Summary.N, Digest: c.Digest()}
}

// Send sends the last stable checkpoint, with the application's state, to a replica that is far behind. The host has no
// snapshot of that state if this replica has restarted or loaded it. Then it takes one if the application is still
// there. Otherwise a new checkpoint begins here, as at all others that hear of the one behind. A later call sends that.
func (l *Ledger) Send(to, self process.ID, out *process.Output) {
	if l.Stable == nil {
		l.Mark(out)
		return
	}
	switch index := l.Stable.Summary.Index; {
	case slices.Contains(l.kept, index):
		out.SendStateAt(to, l.Stable.from(self), index)
	case index != l.applied || l.Over():
		l.Mark(out)
	case !slices.ContainsFunc(l.asked, func(s Summary) bool { return s.Index == index }):
		l.asked = append(l.asked, l.Stable.Summary)
		out.Certify(index)
	}
}

// Cosigned reports whether a replica that has executed the slots up to n has signed a later stable checkpoint. It must
// be sent the state: fewer than f+1 honest replicas may have executed the slots between.
func (l *Ledger) Cosigned(by process.ID, n uint64) bool {
	return n < l.StableN() && l.Stable.Proof.Vote(by) != nil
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
	if l.recovered {
		votes = append(votes, l.Stable.vote(self))
	}
	return votes
}

// Heartbeat repeats this replica's votes, and begins a checkpoint that is overdue.
func (l *Ledger) Heartbeat(self process.ID, out *process.Output) {
	l.late = slices.DeleteFunc(slices.Clone(l.late), func(id process.ID) bool { return occurrences(l.late, id) == 2 })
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
	return l.recovered || l.At.N >= l.StableN()+CheckpointEvery ||
		slices.ContainsFunc(l.votes, func(h heldVote) bool { return h.N == l.At.N })
}

// progress notes that At has grown, so nothing is stalled.
func (l *Ledger) progress() {
	l.idle = 0
	for i := range l.votes {
		l.votes[i].repeats = 0
	}
}

// needs reports whether a certificate for the checkpoint after slot n would replace Stable.
func (l *Ledger) needs(n uint64) bool { return n > l.StableN() || n == l.StableN() && l.recovered }

// OnVote counts the Checkpoint vote of a replica of the group. It reports whether Stable has changed: then the slots
// up to Low can go.
func (l *Ledger) OnVote(v *Vote, self process.ID, out *process.Output) bool {
	if v.N <= l.StableN() {
		l.answer(v.By, self, out)
	}
	if !l.needs(v.N) {
		return false
	}
	l.hold(v)
	c := l.checkpoint(v.N)
	if c == nil {
		l.cosign(v, self, out)
		return false
	}
	proof := c.vote(self).Collect(l.repeated(0))
	if len(proof.Votes) < l.group.Quorum() {
		return false
	}
	l.stabilize(&State{By: self, Proof: proof, Checkpoint: *c}, out)
	return true
}

// hold keeps the first vote of a replica for a checkpoint, and counts its repetitions.
func (l *Ledger) hold(v *Vote) {
	theirs, lowest := 0, -1
	for i := range l.votes {
		switch h := &l.votes[i]; {
		case h.By != v.By:
			continue
		case h.N == v.N:
			h.repeats = min(h.repeats+1, stallBeats)
			return
		case lowest < 0 || h.N < l.votes[lowest].N:
			lowest = i
		}
		theirs++
	}
	if theirs < maxPending {
		l.votes = append(l.votes, heldVote{Vote: v})
	} else if v.N > l.votes[lowest].N {
		l.votes[lowest] = heldVote{Vote: v}
	}
}

// repeated returns the votes that came again at least so many times.
func (l *Ledger) repeated(times uint64) (votes []*Vote) {
	for _, h := range l.votes {
		if h.repeats >= times {
			votes = append(votes, h.Vote)
		}
	}
	return votes
}

// cosign answers v with the same vote, if f+1 replicas have repeated it for long while this one executed nothing.
func (l *Ledger) cosign(v *Vote, self process.ID, out *process.Output) {
	if len(v.Collect(l.repeated(stallBeats)).Votes) > l.group.Faults() {
		out.Send(v.By, &Vote{Phase: Stable, By: self, N: v.N, Digest: v.Digest})
	}
}

// answer sends the stable checkpoint to a replica whose vote is outdated. The last vote for a checkpoint is always
// late, so it answers the second one. It then ignores that replica until the next heartbeat: the answer contains a
// vote, and two replicas must not answer each other forever, even if the network duplicates messages.
func (l *Ledger) answer(to, self process.ID, out *process.Output) {
	n := occurrences(l.late, to)
	if l.Stable == nil || to == self || n == 2 {
		return
	}
	if l.late = append(l.late, to); n == 0 {
		return
	}
	out.Send(to, l.Stable.from(self))
	out.Send(to, l.Stable.vote(self)) // Release 0.2 counts votes, but ignores a certificate for what it has executed.
}

func occurrences(ids []process.ID, id process.ID) (n int) {
	for _, o := range ids {
		if o == id {
			n++
		}
	}
	return n
}

// Adopt makes the checkpoint of m stable, if this replica has executed its slot. The result is that of OnVote.
func (l *Ledger) Adopt(m *State, self process.ID, out *process.Output) bool {
	if !l.needs(m.Summary.N) || m.Summary.N > l.At.N || !m.proven(l.group) {
		return false
	}
	l.stabilize(m.from(self), out)
	return true
}

// AdoptCertificate is Adopt for a certificate alone, which may be nil. This replica must have voted for the checkpoint.
func (l *Ledger) AdoptCertificate(proof *Certificate, self process.ID, out *process.Output) bool {
	if proof == nil || proof.N <= l.StableN() {
		return false // It may be the recovered one, in a message of this replica that no host has verified.
	}
	c := l.checkpoint(proof.N)
	return c != nil && l.Adopt(&State{Proof: proof, Checkpoint: *c}, self, out)
}

func (l *Ledger) stabilize(m *State, out *process.Output) {
	l.Stable, l.recovered, l.late, l.idle = m, false, nil, 0
	l.trim()
	out.Save(m)
}

func (l *Ledger) trim() {
	n := l.StableN()
	l.Marks = slices.DeleteFunc(l.Marks, func(m Checkpoint) bool { return m.Summary.N <= n })
	l.votes = slices.DeleteFunc(l.votes, func(h heldVote) bool { return h.N <= n })
}
