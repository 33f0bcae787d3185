package pnyx

import (
	"cmp"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// A seat is that of this replica in the decision about one matter: a singleshot.Host.
type seat struct {
	r   *Replica
	m   *pendingTxn
	out *process.Output
}

// Group implements singleshot.Host.
func (s seat) Group() signed.Group { return s.r.group }

// Self implements singleshot.Host.
func (s seat) Self() process.ID { return s.r.cfg.Self }

// promises returns those of a quorum never to lock the transaction, or nil: with them, it can have no quorum of
// locks.
func (s seat) promises() *signed.Certificate {
	if c := s.m.pledged(drop); len(c.Votes) >= s.r.group.Quorum() {
		return c
	}
	return nil
}

// Value implements singleshot.Host: to keep what has a certificate, else to drop what a quorum never locks.
func (s seat) Value() (signed.Digest, bool) {
	if c := s.m.certificate; c != nil {
		return c.Transaction.Digest(), true
	}
	return drop, s.promises() != nil
}

// Accepts implements singleshot.Host.
func (s seat) Accepts(d signed.Digest) bool {
	if d == drop {
		return s.promises() != nil
	}
	return s.m.certificate != nil && s.m.certificate.Transaction.Digest() == d
}

// Cast implements singleshot.Host. A proposal brings the reason for it.
func (s seat) Cast(v *signed.Vote, lock *signed.Certificate) {
	s.r.save(v, s.out)
	if v.Phase != signed.Propose {
		s.r.toAll(v, s.out)
		return
	}
	p := &Proposal{Vote: v, Lock: lock}
	if v.Digest == drop {
		p.Promises = s.promises()
	} else {
		p.Case = s.m.certificate
	}
	s.r.toAll(p, s.out)
}

// Keep implements singleshot.Host.
func (s seat) Keep(c *signed.Certificate) { s.r.save(c, s.out) }

// onVote takes in a pledge, or a vote in a decision.
func (r *Replica) onVote(v *signed.Vote, lock *signed.Certificate) {
	if m := r.accept(ID(v.N)); m == nil || !r.group.Has(v.By) {
		return
	} else if v.Phase == signed.Pledge {
		if v.View == 0 {
			m.promise(v, &r.evidence)
		}
	} else {
		m.vote.Hear(v, lock, r.group, &r.evidence)
	}
}

func (r *Replica) onReport(m *Report) {
	if len(m.Votes) > maxReported {
		return
	}
	r.consider(m.Case)
	for _, v := range m.Votes {
		if v.N == uint64(m.Case.Transaction.ID) && v.Phase != signed.Propose {
			r.onVote(v, nil)
		}
	}
}

func (r *Replica) onProposal(m *Proposal) {
	if r.consider(m.Case); m.Promises != nil && m.Promises.N == m.Vote.N && r.group.Valid(m.Promises, signed.Pledge) {
		for _, v := range m.Promises.Votes {
			r.onVote(m.Promises.Vote(v.By), nil)
		}
	}
	if m.Vote.Phase == signed.Propose {
		r.onVote(m.Vote, m.Lock)
	}
}

// onDecision takes in what others know to be decided.
func (r *Replica) onDecision(d *Decision, out *process.Output) {
	if r.learn(d, out); !r.group.Has(r.cfg.Self) {
		return
	}
	r.consider(d.Case)
	if m := r.accept(d.ID); m != nil && d.wrong(r.group) == nil {
		m.decided = d.Proof
	}
}

// decide finishes a transaction once a quorum has locked it, or the decision about it has been made. It reports
// whether it did.
func (r *Replica) decide(m *pendingTxn, out *process.Output) bool {
	s := seat{r, m, out}
	if c := m.certificate; m.decided == nil && c != nil {
		if locks := m.pledged(c.Transaction.Digest()); len(locks.Votes) >= r.group.Quorum() {
			m.decided = locks
		}
	}
	if m.decided == nil && r.begins(m) {
		if m.vote.Begin(); m.certificate == nil && m.pledge == nil {
			r.pledge(m, drop, out)
		}
	}
	if m.decided == nil {
		m.decided = m.vote.Advance(s)
	}
	if m.decided == nil {
		return false
	}
	d := &Decision{By: r.cfg.Self, ID: m.id, Proof: m.decided}
	if m.decided.Digest != drop {
		if !s.Accepts(m.decided.Digest) {
			return false // what it comes after is not done here yet
		}
		d.Case = m.certificate
	}
	r.save(d, out)
	r.finish(m, d, out)
	return true
}

// begins reports whether this replica takes part in the decision about a transaction: it has waited for too long,
// or so many others take part that one of them is honest.
func (r *Replica) begins(m *pendingTxn) bool {
	few := r.group.Faults()
	return m.vote.Began() || m.known() && r.expired(m) || len(m.pledged(drop).Votes) > few ||
		m.vote.Others() > few
}

// expired reports whether a transaction has waited for too long. One that is in the way of a senior one has less
// time; and that one waits until the others are dropped, so that one of them is done.
//
// A barrier or a change gives way to a senior one of its rank only if a quorum has endorsed that: its submitter may
// have sent it to few.
func (r *Replica) expired(m *pendingTxn) bool {
	if m.age >= haste && slices.ContainsFunc(r.open, func(o *pendingTxn) bool { return o.outranks(m) }) {
		return true // also if there is no room for it here: others may have endorsed it
	}
	if m.rank() > ordinaryRank {
		return m.age >= changeTicks+m.grace || m.age >= haste && slices.ContainsFunc(r.open, func(o *pendingTxn) bool {
			return o.senior(m) && (&Case{Transaction: o.transaction, Endorsements: o.said}).quorate(r.group) != nil
		})
	}
	limit := uint64(patience)
	for _, o := range r.open {
		if o != m && m.transaction != nil && o.transaction != nil && o.transaction.Conflicts(m.transaction) {
			if o.senior(m) {
				return m.age >= haste
			}
			limit = 4 * patience
		}
	}
	return m.age >= limit
}

// finish does a transaction or drops it, and answers its client.
func (r *Replica) finish(m *pendingTxn, d *Decision, out *process.Output) {
	held := r.conclude(d)
	if !held {
		r.noteFailure(m)
	}
	// While a barrier or a change waits, nothing gets more time.
	urgent := slices.ContainsFunc(r.open, func(o *pendingTxn) bool { return o.rank() > ordinaryRank })
	for _, o := range r.open {
		if m.transaction != nil && o.transaction != nil && !o.vote.Began() && !urgent &&
			o.transaction.Conflicts(m.transaction) {
			o.age = 0 // its way is free now
		}
	}
	if d.Case != nil && d.Case.Transaction.Upto != nil && r.mark != nil && r.group.Has(r.cfg.Self) {
		r.toAll(r.vouch(), out)
	}
	for i := range r.clients { // whoever waits takes turns after the submitter: else they would always meet
		if c := &r.clients[i]; c.id == 0 && m.transaction != nil && m.transaction.Conflicts(&c.wanted) {
			c.pause = r.distance(m.id.By())
		}
	}
	if i := slices.IndexFunc(r.clients, func(c client) bool { return c.id == m.id }); i >= 0 {
		c := r.clients[i]
		q := c.req
		r.clients = slices.Delete(r.clients, i, i+1)
		gone := d.Case == nil // or somebody else with the key of this replica has used the number
		if d.Case != nil && m.own != nil {
			gone = d.Case.Transaction.Digest() != m.own.Digest()
		}
		switch {
		case gone && c.tries < maxTries && m.refusal() == "":
			c.id, c.tries = 0, c.tries+1
			r.clients = append(r.clients, c) // nothing was done, so it can be tried again
		case gone:
			out.RefuseOne(q, process.Busy, 0, cmp.Or(m.refusal(), "others that conflict with it were first"))
		case !held:
			out.RefuseOne(q, process.Invalid, 0, "what it requires did not hold when its turn came: it changed nothing")
		default:
			r.answer(q, r.written(q, d.Case.Transaction))
		}
	}
	if d.Next() != nil {
		r.carryOver(out)
	}
}

// conclude takes in a decision, and reports whether it changed the data as it should.
func (r *Replica) conclude(d *Decision) (held bool) {
	r.finished, r.stalled = append(r.finished, Result{Decision: d}), 0
	if r.decided[d.ID] == nil {
		r.history = append(r.history, d.ID)
	}
	r.decided[d.ID] = d
	if i, found := r.find(d.ID); found {
		r.open = slices.Delete(r.open, i, i+1)
	}
	r.line(d.ID.By()).finish(d.ID.Number(), d.Case == nil)
	if d.Case == nil {
		r.drops++
		return false
	}
	t := d.Case.Transaction
	if r.precedesImage(d.Case) {
		return true
	}
	if t.Next != nil {
		r.link(d)
	}
	if t.Upto != nil {
		r.pass(t)
		return true
	}
	r.since, r.sinceSize = append(r.since, d.ID), r.sinceSize+t.size()
	r.size -= r.data.sizeOf(t)
	held = r.data.apply(t)
	r.size += r.data.sizeOf(t)
	r.finished[len(r.finished)-1].Void = !held
	return held
}
