package tendermint

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// maxPatience bounds how often the timeouts grow: those of round 16 are enough for any link that is
// fast enough to serve.
const maxPatience = 16

// none is the digest in a vote for no batch: the paper's nil.
var none Digest

// take remembers what this replica signed.
func (c *Cast) take(v *Vote) {
	switch v.Phase {
	case signed.Propose:
		c.Proposal = v
	case signed.Prevote:
		c.Prevote = v
	case signed.Precommit:
		c.Precommit = v
		if v.Digest != none {
			c.Lock = v // lines 38 and 39
		}
	}
}

// round returns the latest in which something was signed.
func (c *Cast) round() uint64 {
	round := uint64(1)
	for _, v := range []*Vote{c.Proposal, c.Prevote, c.Precommit} {
		if v != nil {
			round = max(round, v.View)
		}
	}
	return round
}

// The paper's step is "propose" before the replica has prevoted in the round, then "prevote", and
// "precommit" after it has precommitted.

func (r *Tendermint) prevoted() bool { return r.cast.Prevote != nil && r.cast.Prevote.View == r.round }

func (r *Tendermint) precommitted() bool {
	return r.cast.Precommit != nil && r.cast.Precommit.View == r.round
}

// sign saves what this replica is about to sign: after a crash it signs nothing else in its place.
func (r *Tendermint) sign(p signed.Phase, d Digest, out *process.Output) *Vote {
	v := &Vote{Phase: p, By: r.cfg.Self, View: r.round, N: r.height(), Digest: d}
	out.Save(v)
	r.cast.take(v)
	return v
}

// advance applies the rules of the paper until none applies.
func (r *Tendermint) advance(now time.Duration, out *process.Output) {
	for r.decide(out) || r.skip(out) || r.propose(out) || r.prevote(out) || r.certify(out) || r.precommit(out) {
	}
	r.setTimers(now, out)
}

// enter begins a round. Lines 11 to 13
func (r *Tendermint) enter(round uint64, out *process.Output) {
	r.round = round
	r.stopTimers(out)
}

// propose proposes in a round of this replica's own: the valid batch if there is one, else all
// requests that wait. Lines 14 to 19
func (r *Tendermint) propose(out *process.Output) bool {
	if r.proposer() != r.cfg.Self || r.prevoted() || r.cast.Proposal != nil && r.cast.Proposal.View == r.round {
		return false
	}
	m := &Proposal{By: r.cfg.Self, N: r.height(), Round: r.round}
	if r.valid != nil {
		m.Batch, m.Lock = r.valid.Batch, r.valid.Proof
	} else {
		r.pool.Proposed() // what was proposed in an earlier round, and got no quorum, waits again
		m.Batch = r.pool.Next(r.cfg.BatchBytes)
	}
	if len(m.Batch) == 0 {
		return false
	}
	r.sign(signed.Propose, signed.DigestOf(m.Batch), out)
	r.toAll(m, out)
	return true
}

// prevote accepts the proposal of the round, if this replica is not locked on another batch, or if a
// quorum prevoted the proposed one since. Lines 22 to 33
func (r *Tendermint) prevote(out *process.Output) bool {
	p := r.proposal()
	if r.prevoted() || p == nil {
		return false
	}
	d, lock := signed.DigestOf(p.Batch), r.cast.Lock
	if !r.acceptable(p.Batch) || lock != nil && lock.Digest != d && (p.Lock == nil || p.Lock.View < lock.View) {
		d = none
	}
	r.toAll(r.sign(signed.Prevote, d, out), out)
	return true
}

// certify saves the batch that a quorum prevoted in this round, with the votes. Lines 36, 42 and 43
func (r *Tendermint) certify(out *process.Output) bool {
	if r.validRound() >= r.round {
		return false
	}
	c := r.certificate(signed.Prevote, r.round)
	if c == nil || c.Digest == none {
		return false
	}
	batch := r.batch(c.Digest)
	if batch == nil {
		return false
	}
	r.valid = &Certified{By: r.cfg.Self, Proof: c, Batch: batch}
	out.Save(r.valid)
	return true
}

// precommit locks the batch that a quorum prevoted in this round, or says that a quorum prevoted
// none. Lines 36 to 41, and 44 to 46
func (r *Tendermint) precommit(out *process.Output) bool {
	if !r.prevoted() || r.precommitted() {
		return false
	}
	d := none
	if r.valid != nil && r.valid.Proof.View == r.round {
		d = r.valid.Proof.Digest
	} else if c := r.certificate(signed.Prevote, r.round); c == nil || c.Digest != none {
		return false
	}
	r.toAll(r.sign(signed.Precommit, d, out), out)
	return true
}

// decide ends the height with the batch that a quorum precommitted, in whatever round. Lines 49 to 54
func (r *Tendermint) decide(out *process.Output) bool {
	var open *Vote // of a round without a quorum
	for i := range r.heights[0] {
		v := r.heights[0][i].precommit
		if v == nil || v.Digest == none || open != nil && open.View == v.View {
			continue
		}
		c := r.certificate(signed.Precommit, v.View)
		if c == nil {
			open = v
		} else if c.Digest == v.Digest {
			if batch := r.batch(c.Digest); batch != nil {
				r.end(&Certified{By: r.cfg.Self, Proof: c, Batch: batch}, out)
				return true
			}
		}
	}
	return false
}

// skip goes to the latest round that f+1 replicas have reached: one of them is honest. Lines 55 and 56
func (r *Tendermint) skip(out *process.Output) bool {
	for _, m := range r.heights[0] {
		if m.round > r.round && r.reached(m.round) > r.group.Faults() && r.reached(m.round+1) <= r.group.Faults() {
			r.enter(m.round, out)
			return true
		}
	}
	return false
}

// onTimeout gives up what did not come. Lines 57 to 67
func (r *Tendermint) onTimeout(t process.Timer, out *process.Output) {
	if t == statusTimer {
		r.tell(out)
		out.SetTimer(statusTimer, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
		return
	}
	if !r.running[t] {
		return // it was stopped, but the host had taken it for due: what it would sign may be signed
	}
	r.running[t] = false
	switch t {
	case proposeTimer:
		r.toAll(r.sign(signed.Prevote, none, out), out)
	case prevoteTimer:
		r.toAll(r.sign(signed.Precommit, none, out), out)
	case precommitTimer:
		r.enter(r.round+1, out)
	}
}

// setTimers starts the timers of the round whose conditions hold, and stops the others. They have no
// random part: no replica competes with another, and a quorum waits for the slowest. Lines 21, 34, 35,
// 47 and 48
//
// The round of a silent proposer ends without waiting. Safety does not depend on how long a timer runs.
func (r *Tendermint) setTimers(now time.Duration, out *process.Output) {
	patience, least := time.Duration(min(r.round, maxPatience)), r.cfg.Election.Min
	votes := patience * r.cfg.Heartbeat
	proposal, decision := least+(patience-1)*least/2, votes
	if r.silence(r.proposer(), now) >= proposal {
		proposal = 0
		if c := r.certificate(signed.Precommit, r.round); c != nil && c.Digest == none {
			decision = 0
		}
	}
	r.timer(proposeTimer, !r.prevoted() && r.awake(), proposal, out)
	r.timer(prevoteTimer, r.prevoted() && !r.precommitted() && r.done(signed.Prevote) >= r.group.Quorum(), votes, out)
	r.timer(precommitTimer, r.done(signed.Precommit) >= r.group.Quorum(), decision, out)
}

// silence returns for how long nothing has come from a replica. An honest one sends a Status in each heartbeat, and no
// other replica can make it look silent.
func (r *Tendermint) silence(id process.ID, now time.Duration) time.Duration {
	if id == r.cfg.Self {
		return 0
	}
	return now - r.contacts[slices.Index(r.group, id)]
}

func (r *Tendermint) timer(t process.Timer, on bool, d time.Duration, out *process.Output) {
	switch {
	case on && !r.running[t]:
		out.SetTimer(t, process.Span{Min: d, Max: d})
	case !on && r.running[t]:
		out.StopTimer(t)
	}
	r.running[t] = on
}

func (r *Tendermint) stopTimers(out *process.Output) {
	for t := proposeTimer; t < statusTimer; t++ {
		r.timer(t, false, 0, out)
	}
}
