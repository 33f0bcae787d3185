package tendermint

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// heightsAhead is for how many heights a replica keeps what others say: the present one, and those
// that faster replicas may be at. A Byzantine replica fills each with two votes and one proposal at most.
const heightsAhead = 4

// A member is what one replica said about one height.
type member struct {
	by                 process.ID
	round              uint64 // the latest that it has reached
	prevote, precommit *Vote  // the latest
	proposal           *Proposal
	digest             Digest // of the proposal
}

// vote returns where the latest vote for p is.
func (m *member) vote(p signed.Phase) **Vote {
	if p == signed.Precommit {
		return &m.precommit
	}
	return &m.prevote
}

func (m *member) append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(m.by), m.round)
	b = signed.AppendOptional(signed.AppendOptional(b, m.prevote, signed.Append), m.precommit, signed.Append)
	return signed.AppendOptional(b, m.proposal, func(b []byte, p *Proposal) []byte {
		b, _ = p.AppendBinary(b) // never fails, by its contract
		return b
	})
}

// member returns what a replica said about height n; nil if that is decided, or too far ahead.
func (r *Tendermint) member(by process.ID, n uint64) *member {
	if n < r.height() || n >= r.height()+heightsAhead {
		return nil
	}
	ms := &r.heights[n-r.height()]
	i, found := slices.BinarySearchFunc(*ms, by, func(m member, by process.ID) int { return cmp.Compare(m.by, by) })
	if !found {
		*ms = slices.Insert(*ms, i, member{by: by})
	}
	return &(*ms)[i]
}

// onProposal keeps the first proposal for a round, if it is its proposer's.
func (r *Tendermint) onProposal(p *Proposal) {
	d := signed.DigestOf(p.Batch)
	if l := p.Lock; p.By != r.group.Turn(p.N+p.Round) ||
		l != nil && (l.N != p.N || l.View >= p.Round || l.Digest != d || !r.group.Valid(l, signed.Prevote)) {
		return
	}
	if p.Lock == nil && !r.pool.Limits.Fits(p.Batch) {
		return // with a certificate, the batch would not fit in a frame
	}
	m := r.member(p.By, p.N)
	if m == nil {
		return
	}
	if p.Lock != nil {
		r.examine(p.Lock)
	}
	m.round = max(m.round, p.Round)
	switch old := m.proposal; {
	case old == nil || old.Round < p.Round:
		m.proposal, m.digest = p, d
	case old.Round == p.Round && m.digest != d:
		r.evidence.Compare(old.Vote(), p.Vote())
	}
}

// onVote keeps the latest Prevote and Precommit of each replica.
func (r *Tendermint) onVote(v *Vote) {
	if m := r.member(v.By, v.N); m != nil {
		m.round = max(m.round, v.View)
		old := m.vote(v.Phase)
		r.evidence.Compare(*old, v)
		if *old == nil || (*old).View < v.View {
			*old = v
		}
	}
}

// proposal returns that of the present round; nil: it has not come.
func (r *Tendermint) proposal() *Proposal {
	for i := range r.heights[0] {
		if m := &r.heights[0][i]; m.by == r.proposer() && m.proposal != nil && m.proposal.Round == r.round {
			return m.proposal
		}
	}
	return nil
}

// batch returns the batch with a digest; nil if it is not known.
func (r *Tendermint) batch(d Digest) []*Bundle {
	if r.valid != nil && r.valid.Proof.Digest == d {
		return r.valid.Batch
	}
	for i := range r.heights[0] {
		if m := &r.heights[0][i]; m.proposal != nil && m.digest == d {
			return m.proposal.Batch
		}
	}
	return nil
}

// acceptable reports whether all of a batch can be executed at this height.
func (r *Tendermint) acceptable(batch []*Bundle) bool {
	return len(batch) > 0 && signed.Sensible(batch, r.group) &&
		!slices.ContainsFunc(batch, func(b *Bundle) bool { return r.led.At.Has(b.Mark()) })
}

// certificate returns the equal votes of a quorum in a round of the present height; nil: there are none.
func (r *Tendermint) certificate(p signed.Phase, round uint64) *Certificate {
	v, n := r.leading(p, round), 0
	equal := func(o *Vote) bool { return o != nil && v.Agrees(o) }
	for i := range r.heights[0] {
		if v != nil && equal(*r.heights[0][i].vote(p)) {
			n++
		}
	}
	if n < r.group.Quorum() {
		return nil
	}
	votes := make([]*Vote, 0, n)
	for i := range r.heights[0] {
		if o := *r.heights[0][i].vote(p); equal(o) {
			votes = append(votes, o)
		}
	}
	return v.Collect(votes)
}

// leading returns a vote that equals more than half of the votes in a round, if there is one; else any, or nil. Each
// vote cancels one that differs, so what is left is of the majority. (Boyer and Moore, MJRTY, 1991)
func (r *Tendermint) leading(p signed.Phase, round uint64) (v *Vote) {
	left := 0
	for i := range r.heights[0] {
		switch o := *r.heights[0][i].vote(p); {
		case o == nil || o.View != round:
		case left == 0:
			v, left = o, 1
		case v.Digest == o.Digest:
			left++
		default:
			left--
		}
	}
	return v
}

// reached counts the replicas that have reached a round.
func (r *Tendermint) reached(round uint64) (n int) {
	for i := range r.heights[0] {
		if r.heights[0][i].round >= round {
			n++
		}
	}
	return n
}

// done counts the replicas that have voted in this round, or gone on to a later one.
func (r *Tendermint) done(p signed.Phase) (n int) {
	for i := range r.heights[0] {
		m := &r.heights[0][i]
		if v := *m.vote(p); v != nil && v.View >= r.round || m.round > r.round {
			n++
		}
	}
	return n
}

// awake reports whether there is something to decide: a request waits here, a batch may have been
// decided, or another replica takes part in this round. Else no timer runs. A message for a later round does not
// count: one from a Byzantine replica would keep the group changing rounds, and skip follows f+1 of them.
func (r *Tendermint) awake() bool {
	return r.pool.Waits() || r.valid != nil || slices.ContainsFunc(r.heights[0], func(m member) bool {
		return m.prevote != nil && m.prevote.View == r.round || m.precommit != nil && m.precommit.View == r.round ||
			m.proposal != nil && m.proposal.Round == r.round
	})
}
