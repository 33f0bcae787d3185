// Package singleshot implements single-shot Byzantine consensus: it decides one value while fewer than a third of the
// replicas are faulty. It is Algorithm 1 of Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus", 2018,
// for one height. Comments cite its line numbers.
//
// A value is a digest. The enclosing protocol, the Host, defines its meaning and validity. A value that is valid at
// one honest replica must become valid at all of them, because the decision waits for nobody else. Timeouts are
// counted in Ticks of the host and grow with each round.
package singleshot

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// maxPatience bounds how often the timeouts grow.
const maxPatience = 16

// none is the digest in a vote for no value: the paper's nil.
var none signed.Digest

// A Host is the replica that takes part.
type Host interface {
	// Group returns those who vote.
	Group() signed.Group
	// Self is this replica.
	Self() process.ID
	// Value returns what this replica proposes, if it can propose anything: a valid value.
	Value() (signed.Digest, bool)
	// Accepts reports whether a value is valid here.
	Accepts(signed.Digest) bool
	// Cast saves a vote, and then sends it to all replicas, this one included. With a proposal goes the certificate
	// of an earlier round, if there is one.
	Cast(v *signed.Vote, lock *signed.Certificate)
	// Keep saves the latest certificate of Prevotes.
	Keep(c *signed.Certificate)
}

// An Instance is the part of one replica in one decision. Its zero value, with N, has not begun.
type Instance struct {
	N uint64 // number of the decision

	// Saved by the host. The last that this replica signed, and the last Precommit for a value.
	Proposal, Prevote, Precommit, Lock *signed.Vote
	// Valid has the Prevotes of a quorum for a value, of the latest such round.
	Valid *signed.Certificate

	round  uint64 // from 1; 0: it has not begun
	waited uint64 // ticks since this replica last did something
	said   []member
}

// A member is what one replica said.
type member struct {
	by                           process.ID
	round                        uint64 // the latest that it has reached
	proposal, prevote, precommit *signed.Vote
	lock                         *signed.Certificate // that came with the proposal
}

// Take remembers a vote of this replica: after a restart, or when it is cast.
func (x *Instance) Take(v *signed.Vote) {
	switch v.Phase {
	case signed.Propose:
		x.Proposal = v
	case signed.Prevote:
		x.Prevote = v
	case signed.Precommit:
		if x.Precommit = v; v.Digest != none {
			x.Lock = v // lines 38 and 39
		}
	}
	x.round = max(x.round, v.View)
}

// Began reports whether this replica takes part.
func (x *Instance) Began() bool { return x.round > 0 }

// Others counts the replicas that take part.
func (x *Instance) Others() int { return len(x.said) }

// Round returns the present round; 0: none.
func (x *Instance) Round() uint64 { return x.round }

// Begin lets this replica take part.
func (x *Instance) Begin() { x.round = max(x.round, 1) }

func (x *Instance) member(by process.ID) *member {
	i, found := slices.BinarySearchFunc(x.said, by, func(m member, by process.ID) int { return cmp.Compare(m.by, by) })
	if !found {
		x.said = slices.Insert(x.said, i, member{by: by})
	}
	return &x.said[i]
}

// Hear takes in a vote of a replica of the group. It keeps the latest of each kind, and tells the evidence of two
// that contradict each other. lock comes with a proposal, or is nil.
func (x *Instance) Hear(v *signed.Vote, lock *signed.Certificate, g signed.Group, e *signed.Evidence) {
	if v.N != x.N || v.View == 0 || !g.Has(v.By) {
		return
	}
	if v.Phase == signed.Propose && (v.By != g.Turn(v.N+v.View) || lock != nil &&
		(lock.N != v.N || lock.View >= v.View || lock.Digest != v.Digest || !g.Valid(lock, signed.Prevote))) {
		return
	}
	m := x.member(v.By)
	var last **signed.Vote
	switch v.Phase {
	case signed.Propose:
		last = &m.proposal
	case signed.Prevote:
		last = &m.prevote
	case signed.Precommit:
		last = &m.precommit
	default:
		return
	}
	e.Compare(*last, v)
	m.round = max(m.round, v.View)
	if *last == nil || (*last).View < v.View {
		if *last = v; v.Phase == signed.Propose {
			m.lock = lock
		}
	}
}

// Tick lets time pass. Lines 57 to 67
func (x *Instance) Tick(h Host) {
	if x.round == 0 {
		return
	}
	x.waited++
	patience := 1 + min(x.round, maxPatience)
	quorum := h.Group().Quorum()
	switch {
	case x.waited <= patience:
	case !x.prevoted():
		if x.waited > 2*patience {
			x.cast(signed.Prevote, none, nil, h)
		}
	case !x.precommitted():
		if x.done(signed.Prevote) >= quorum {
			x.cast(signed.Precommit, none, nil, h)
		}
	case x.done(signed.Precommit) >= quorum:
		x.enter(x.round + 1)
	}
}

// Advance applies the rules of the paper until none applies. It returns the Precommits that decide, or nil.
func (x *Instance) Advance(h Host) *signed.Certificate {
	for {
		if c := x.decision(h.Group()); c != nil {
			return c
		}
		if x.round == 0 || !x.skip(h.Group()) && !x.propose(h) && !x.prevote(h) && !x.certify(h) && !x.precommit(h) {
			return nil
		}
	}
}

func (x *Instance) enter(round uint64) { x.round, x.waited = round, 0 }

func (x *Instance) cast(p signed.Phase, d signed.Digest, lock *signed.Certificate, h Host) {
	v := &signed.Vote{Phase: p, By: h.Self(), View: x.round, N: x.N, Digest: d}
	x.Take(v)
	x.waited = 0
	h.Cast(v, lock)
}

func (x *Instance) prevoted() bool { return x.Prevote != nil && x.Prevote.View == x.round }

func (x *Instance) precommitted() bool { return x.Precommit != nil && x.Precommit.View == x.round }

// propose proposes the valid value, or that of the host. Lines 14 to 19
func (x *Instance) propose(h Host) bool {
	if h.Group().Turn(x.N+x.round) != h.Self() || x.prevoted() || x.Proposal != nil && x.Proposal.View == x.round {
		return false
	}
	if x.Valid != nil {
		x.cast(signed.Propose, x.Valid.Digest, x.Valid, h)
		return true
	}
	d, ok := h.Value()
	if ok {
		x.cast(signed.Propose, d, nil, h)
	}
	return ok
}

// prevote accepts the proposal of the round, unless the lock forbids it. A value that is not valid here may become so
// until the timeout. Lines 22 to 33
func (x *Instance) prevote(h Host) bool {
	p, polc := x.proposal(h.Group())
	if x.prevoted() || p == nil {
		return false
	}
	d, lock := p.Digest, x.Lock
	if lock != nil && lock.Digest != d && (polc == nil || polc.View < lock.View) {
		d = none
	} else if !h.Accepts(d) {
		return false
	}
	x.cast(signed.Prevote, d, nil, h)
	return true
}

// proposal returns that of the round, with its certificate.
func (x *Instance) proposal(g signed.Group) (*signed.Vote, *signed.Certificate) {
	by := g.Turn(x.N + x.round)
	for i := range x.said {
		if m := &x.said[i]; m.by == by && m.proposal != nil && m.proposal.View == x.round {
			return m.proposal, m.lock
		}
	}
	return nil, nil
}

// certify saves that a quorum prevoted a value in this round. Lines 36, 42 and 43
func (x *Instance) certify(h Host) bool {
	if x.Valid != nil && x.Valid.View >= x.round {
		return false
	}
	c := x.certificate(signed.Prevote, x.round, h.Group())
	if c == nil || c.Digest == none || !h.Accepts(c.Digest) {
		return false
	}
	x.Valid = c
	h.Keep(c)
	return true
}

// precommit locks the value that a quorum prevoted in this round, or says that a quorum prevoted none. Lines 36 to 46
func (x *Instance) precommit(h Host) bool {
	if !x.prevoted() || x.precommitted() {
		return false
	}
	d := none
	if x.Valid != nil && x.Valid.View == x.round {
		d = x.Valid.Digest
	} else if c := x.certificate(signed.Prevote, x.round, h.Group()); c == nil || c.Digest != none {
		return false
	}
	x.cast(signed.Precommit, d, nil, h)
	return true
}

// decision returns the Precommits of a quorum for a value, in whatever round. Lines 49 to 54
func (x *Instance) decision(g signed.Group) *signed.Certificate {
	for i := range x.said {
		if v := x.said[i].precommit; v != nil && v.Digest != none {
			if c := x.certificate(signed.Precommit, v.View, g); c != nil && c.Digest == v.Digest {
				return c
			}
		}
	}
	return nil
}

// skip goes to the latest round that f+1 replicas have reached. Lines 55 and 56
func (x *Instance) skip(g signed.Group) bool {
	reached := make([]uint64, 0, len(x.said))
	for i := range x.said {
		reached = append(reached, x.said[i].round)
	}
	slices.Sort(reached)
	if i := len(reached) - 1 - g.Faults(); i >= 0 && reached[i] > x.round {
		x.enter(reached[i])
		return true
	}
	return false
}

// done counts the replicas that have voted in this round, or gone on to a later one.
func (x *Instance) done(p signed.Phase) (n int) {
	for i := range x.said {
		m := &x.said[i]
		if v := m.vote(p); v != nil && v.View >= x.round || m.round > x.round {
			n++
		}
	}
	return n
}

func (m *member) vote(p signed.Phase) *signed.Vote {
	if p == signed.Precommit {
		return m.precommit
	}
	return m.prevote
}

// certificate returns the equal votes of a quorum in a round; nil: there are none.
func (x *Instance) certificate(p signed.Phase, round uint64, g signed.Group) *signed.Certificate {
	var votes []*signed.Vote
	for i := range x.said {
		if v := x.said[i].vote(p); v != nil && v.View == round {
			votes = append(votes, v)
		}
	}
	for _, v := range votes {
		if c := v.Collect(votes); len(c.Votes) >= g.Quorum() {
			return c
		}
	}
	return nil
}

// Clone returns an independent copy.
func (x *Instance) Clone() Instance {
	c := *x
	c.said = slices.Clone(x.said)
	return c
}

// AppendState appends all of the instance in one canonical form.
func (x *Instance) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, x.N, x.round, x.waited)
	for _, v := range []*signed.Vote{x.Proposal, x.Prevote, x.Precommit, x.Lock} {
		b = signed.AppendOptional(b, v, signed.Append)
	}
	b = signed.AppendOptional(b, x.Valid, signed.Append)
	return signed.AppendList(b, x.said, func(b []byte, m member) []byte {
		b = wire.AppendUints(b, uint64(m.by), m.round)
		for _, v := range []*signed.Vote{m.proposal, m.prevote, m.precommit} {
			b = signed.AppendOptional(b, v, signed.Append)
		}
		return signed.AppendOptional(b, m.lock, signed.Append)
	})
}
