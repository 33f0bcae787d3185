package tendermint

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// maxRepeated bounds the requests of this replica that are sent again with one Status.
	maxRepeated = 16
)

// end saves and executes the decision for the present height, and begins the next one.
func (r *Tendermint) end(c *Certified, out *process.Output) {
	saved := *c
	if r.valid != nil && r.valid.Proof.Digest == c.Proof.Digest {
		saved.Batch = nil // it is on the disk already
	}
	out.Save(&saved)
	r.append(c)
	r.stopTimers(out)
	r.shift(1)
	r.execute(out)
	for _, b := range r.pool.Settle(&r.led.At) {
		r.toAll(b, out)
	}
}

// append adds a decision to the log. What was said at its height counts no more.
func (r *Tendermint) append(c *Certified) {
	if c.Batch == nil {
		full := *c
		full.Batch = r.valid.Batch
		c = &full
	}
	r.log = append(slices.Clip(r.log), c)
	r.cast, r.valid, r.round = Cast{}, nil, 1
}

// shift forgets what others said about the first heights.
func (r *Tendermint) shift(by uint64) {
	for i := range uint64(heightsAhead) {
		if from := i + by; from < heightsAhead {
			r.heights[i] = r.heights[from]
		} else {
			r.heights[i] = nil
		}
	}
}

// execute hands the next decided batch to the application.
func (r *Tendermint) execute(out *process.Output) {
	r.led.Execute(r.decided(r.led.At.N+1), &r.pool, out)
}

// decided returns the batch of a height in the log.
func (r *Tendermint) decided(n uint64) []*Bundle { return r.log[n-r.low-1].Batch }

// tell says how far this replica is, and repeats what may have been lost.
func (r *Tendermint) tell(out *process.Output) {
	m := r.position()
	for _, id := range r.group {
		if id != r.cfg.Self {
			out.Send(id, m)
		}
	}
	r.relay(out)
	for _, b := range r.pool.Repeat(maxRepeated) {
		r.toAll(b, out)
	}
	r.led.Heartbeat(r.cfg.Self, out)
}

// relay sends the proposer a bundle that waits here, if no proposal has come for a heartbeat.
func (r *Tendermint) relay(out *process.Output) {
	b := r.overdue.Tick(&r.pool, r.height(), r.round)
	if b != nil && r.proposal() == nil && r.proposer() != r.cfg.Self {
		out.Send(r.proposer(), &Certified{By: r.cfg.Self, Proof: &Certificate{}, Batch: []*Bundle{b}})
	}
}

func (r *Tendermint) position() *Status {
	return &Status{By: r.cfg.Self, N: r.led.At.N, Round: r.round, Lock: r.validRound(), Proposed: r.proposal() != nil}
}

// validRound returns the round of the valid batch; 0: there is none.
func (r *Tendermint) validRound() uint64 {
	if r.valid == nil {
		return 0
	}
	return r.valid.Proof.View
}

// onStatus sends a replica what it lacks: the next decision, or what was said at this height. The
// paper's gossip does this for all messages.
func (r *Tendermint) onStatus(m *Status, now time.Duration, out *process.Output) {
	if o := r.member(m.By, m.N+1); o != nil {
		o.round = max(o.round, m.Round)
	}
	if r.comes(m) {
		return
	}
	switch {
	case m.N < r.low:
		if r.images.Due(m.By, now, r.cfg.Election.Max) {
			r.led.Send(m.By, r.cfg.Self, out)
		}
	case m.N < r.led.At.N:
		r.certified(m.By, r.log[m.N-r.low], out)
	case m.N == r.led.At.N:
		if m.Lock < r.validRound() {
			r.certified(m.By, r.valid, out)
		}
		if p := r.proposal(); p != nil && p.By == r.cfg.Self && (m.Round != r.round || !m.Proposed) {
			out.Send(m.By, p)
		}
		r.repeat([]process.ID{m.By}, out)
	}
}

// comes reports whether what a replica lacks is probably on its way: it is the last decision, or the batch that a
// quorum prevoted, and by its last Status the replica lacked nothing.
func (r *Tendermint) comes(m *Status) bool {
	i := slices.Index(r.group, m.By)
	if i < 0 {
		return false
	}
	locked := m.N == r.led.At.N && m.Lock < r.validRound()
	lacks, last := locked || m.N < r.led.At.N, locked || m.N+1 == r.led.At.N
	before := r.told[i]
	r.told = slices.Clone(r.told)
	if r.told[i] = m.N + 1; last && before > 0 && before <= m.N {
		return true
	}
	if lacks {
		r.told[i] = 0
	}
	return false
}

func (r *Tendermint) certified(to process.ID, c *Certified, out *process.Output) {
	m := *c
	m.By = r.cfg.Self
	out.Send(to, &m)
}

// repeat sends the votes of this replica at the present height.
func (r *Tendermint) repeat(to []process.ID, out *process.Output) {
	for _, v := range []*Vote{r.cast.Prevote, r.cast.Precommit} {
		for _, id := range to {
			if v != nil {
				out.Send(id, v)
			}
		}
	}
}

// onCertified takes in a decision, or the batch that a quorum prevoted. A replica that is behind asks
// for the next decision immediately.
func (r *Tendermint) onCertified(m *Certified, out *process.Output) {
	c := m.Proof
	if c.N == 0 {
		r.pool.AddRelayed(m.Batch, &r.led.At, r.group)
	}
	if c.N != r.height() || c.Digest != signed.DigestOf(m.Batch) || !r.group.Valid(c, c.Phase) {
		return
	}
	r.examine(c)
	switch c.Phase {
	case signed.Precommit:
		r.end(m, out)
		out.Send(m.By, r.position())
	case signed.Prevote:
		for _, v := range c.Votes {
			r.onVote(&Vote{Phase: c.Phase, By: v.By, View: c.View, N: c.N, Digest: c.Digest, Sig: v.Sig})
		}
		if c.View > r.validRound() {
			r.valid = m
			out.Save(m)
		}
	}
}
