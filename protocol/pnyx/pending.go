package pnyx

import (
	"cmp"
	"slices"
	"strings"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/singleshot"
)

// drop is the digest in a promise never to lock a transaction, and in the decision to drop it.
var drop = signed.Hash("drop", nil)

// A pendingTxn is what a replica knows of an unfinished transaction.
type pendingTxn struct {
	id          ID
	transaction *Transaction   // nil: it was only heard of
	noRoom      bool           // it came, but its submitter had used up its share, or it is an unwanted barrier
	said        []*Endorsement // the first of each replica, ascending
	offer       *Case          // the last with the endorsements of a quorum that somebody sent
	pledges     []*signed.Vote // of each replica: to lock it, or never to do so
	decided     *signed.Certificate
	refusals    []*Refusal // ascending, of a transaction of this replica
	age         uint64     // ticks, since something that conflicts with it was finished
	grace       uint64     // ticks that a change has beyond changeTicks
	after       ID         // this replica does not endorse it before that is finished
	why         string     // this replica does not endorse it yet
	told        *Refusal   // the last that the submitter was told
	news        bool       // something was said of it in this step, or something else was finished

	// Saved.
	own         *Transaction // as this replica submitted it
	endorsed    *Endorsed    // by this replica
	certificate *Case
	pledge      *signed.Vote // of this replica

	vote singleshot.Instance // the decision, if the locks are not enough
}

// records returns those that a snapshot needs.
func (m *pendingTxn) records() (all []process.Msg) {
	if m.own != nil {
		all = append(all, m.own)
	}
	if m.endorsed != nil {
		all = append(all, m.endorsed)
	}
	switch {
	case m.pledge == nil:
	case m.pledge.Digest == drop:
		all = append(all, m.pledge)
	default:
		all = append(all, m.lock())
	}
	v := &m.vote
	for _, o := range []*signed.Vote{v.Lock, v.Proposal, v.Prevote, v.Precommit} {
		if o != nil {
			all = append(all, o)
		}
	}
	if v.Valid != nil {
		all = append(all, v.Valid)
	}
	return all
}

// lock returns this replica's vote to lock the transaction, with the certificate.
func (m *pendingTxn) lock() *Report {
	return &Report{By: m.pledge.By, Case: m.certificate, Votes: []*signed.Vote{m.pledge}}
}

func (e *Endorsement) of(by process.ID) int { return cmp.Compare(e.By, by) }

func (m *Refusal) of(by process.ID) int { return cmp.Compare(m.By, by) }

// known reports whether the submitter has signed a transaction with this ID, so that it has to be decided.
func (m *pendingTxn) known() bool { return m.transaction != nil || m.noRoom }

// A rank is a kind of transaction. A higher one goes first: under load a lower one is always in its way.
type rank byte

const (
	ordinaryRank rank = iota // also of a transaction that was not taken in
	barrierRank
	changeRank
)

func (t *Transaction) rank() rank {
	switch {
	case t == nil || t.Upto == nil:
		return ordinaryRank
	case t.Next == nil:
		return barrierRank
	}
	return changeRank
}

func (m *pendingTxn) rank() rank { return m.transaction.rank() }

// outranks reports whether m is of a higher kind than o.
func (m *pendingTxn) outranks(o *pendingTxn) bool { return m.rank() > o.rank() }

// senior reports whether m prevails if it conflicts with o.
func (m *pendingTxn) senior(o *pendingTxn) bool {
	if m.rank() != o.rank() {
		return m.outranks(o)
	}
	return m.id < o.id
}

// hear keeps the first endorsement of each replica.
func (m *pendingTxn) hear(e *Endorsement) {
	i, found := slices.BinarySearchFunc(m.said, e.By, (*Endorsement).of)
	if !found && e.wellFormed() {
		m.said = slices.Insert(m.said, i, e)
	}
}

// refused keeps the last refusal of each replica.
func (m *pendingTxn) refused(f *Refusal) {
	if len(f.Why) > maxWhy {
		f = &Refusal{By: f.By, ID: f.ID, After: f.After, Why: strings.Clone(f.Why[:maxWhy])}
	}
	i, found := slices.BinarySearchFunc(m.refusals, f.By, (*Refusal).of)
	if found {
		m.refusals = slices.Clone(m.refusals)
		m.refusals[i] = f
	} else {
		m.refusals = slices.Insert(m.refusals, i, f)
	}
}

// promise keeps the first pledge of each replica.
func (m *pendingTxn) promise(v *signed.Vote, e *signed.Evidence) {
	i, found := slices.BinarySearchFunc(m.pledges, v.By, func(v *signed.Vote, by process.ID) int {
		return cmp.Compare(v.By, by)
	})
	if found {
		e.Compare(m.pledges[i], v)
	} else {
		m.pledges = slices.Insert(m.pledges, i, v)
	}
}

// pledged returns the equal pledges of replicas.
func (m *pendingTxn) pledged(d signed.Digest) *signed.Certificate {
	return (&signed.Vote{Phase: signed.Pledge, N: uint64(m.id), Digest: d}).Collect(m.pledges)
}

func (m *pendingTxn) clone() *pendingTxn {
	c := *m
	c.said, c.pledges, c.refusals = slices.Clone(m.said), slices.Clone(m.pledges), slices.Clone(m.refusals)
	c.vote = m.vote.Clone()
	return &c
}

// append appends what records does not have, in one canonical form.
func (m *pendingTxn) append(b []byte) []byte {
	b = signed.AppendOptional(wire.AppendUints(b, uint64(m.id), m.age, m.grace), m.transaction, signed.Append)
	b = signed.AppendOptional(signed.AppendList(b, m.said, signed.Append), m.offer, signed.Append)
	b = signed.AppendOptional(signed.AppendList(b, m.pledges, signed.Append), m.decided, signed.Append)
	b = signed.AppendOptional(signed.AppendList(b, m.refusals, signed.Append), m.told, signed.Append)
	b = append(wire.AppendString(wire.AppendUints(b, uint64(m.after)), m.why), wire.Flag(m.noRoom, 1))
	b = signed.AppendOptional(b, m.certificate, signed.Append)
	return m.vote.AppendState(b)
}

// hearOf takes in a transaction: the first with its ID. One for which there is no room still expires here, or
// the replicas that hold it might be too few to drop it.
//
// There is no room for a change that this replica has not approved, until a quorum has endorsed it. Otherwise a
// Byzantine member could have it relayed to releases that cannot decode it. Nor is there for any barrier during its
// submitter's pause.
func (r *Replica) hearOf(t *Transaction) {
	if !t.sensible(r.group) {
		return
	}
	if m := r.accept(t.ID); m != nil && m.transaction == nil {
		if m.noRoom = !r.hasRoom(t) || !r.admit(m, t); !m.noRoom {
			m.transaction = t
		}
	}
}

// consider takes in what somebody says of a transaction.
func (r *Replica) consider(c *Case) {
	if c == nil || !c.Transaction.sensible(r.group) {
		return
	}
	r.hearOf(c.Transaction)
	if m := r.accept(c.Transaction.ID); m != nil {
		for _, e := range c.Endorsements {
			if e.ID == m.id && r.group.Has(e.By) {
				m.hear(e)
			}
		}
		if m.certificate == nil {
			m.offer = cmp.Or(c.quorate(r.group), m.offer)
		}
	}
}

// settled reports whether all of an endorsement's conditions are dropped here, and all that the transaction comes
// after is done. A condition is junior to the transaction: so conditions form no circle.
//
// The conditions of a change are other changes, and need only be finished. One that is done while the era goes on was
// a different transaction with the same ID, and those who endorsed that name it as a dependency.
//
// The outcome of what the last barrier covers does not matter, because that barrier orders the two transactions. Some
// replicas have forgotten it, and what is settled at one honest replica must become settled at all.
func (r *Replica) settled(t *Transaction, e *Endorsement) bool {
	last := r.latest()
	is := func(id ID, want outcome) bool {
		o := r.outcome(id)
		return o == want || o == forgotten || last != nil && covered(id, last.Upto)
	}
	unmet := func(id ID) bool {
		if t.Next != nil {
			return r.outcome(id) == unfinished
		}
		return id <= t.ID || !is(id, dropped)
	}
	return !slices.ContainsFunc(e.Conds, unmet) &&
		!slices.ContainsFunc(e.Deps, func(id ID) bool { return !is(id, done) }) &&
		!slices.ContainsFunc(t.Upto, func(id ID) bool { return r.line(id.By()).upto < id.Number() })
}

// certified returns the certificate of a transaction, if a quorum endorsed it and their endorsements are settled
// here.
func (r *Replica) certified(t *Transaction, es []*Endorsement) *Case {
	d := t.Digest()
	c := &Case{Transaction: t}
	var by []process.ID
	for _, e := range es {
		if (len(by) == 0 || by[len(by)-1] < e.By) && r.group.Has(e.By) && e.ID == t.ID && e.Digest == d &&
			r.settled(t, e) {
			c.Endorsements, by = append(c.Endorsements, e), append(by, e.By)
		}
	}
	if len(by) < r.group.Quorum() || r.rules != nil && t.Upto == nil && !r.rules.Enough(t, by) {
		return nil
	}
	return c
}
