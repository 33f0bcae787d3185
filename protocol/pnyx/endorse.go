package pnyx

import (
	"fmt"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// advance goes on with the matters of which there is news, until nothing more follows from what is known.
func (r *Replica) advance(out *process.Output) {
	for {
		i := slices.IndexFunc(r.open, func(m *pendingTxn) bool { return m.news })
		if i < 0 {
			return
		}
		m := r.open[i]
		m.news = false
		r.endorse(m, out)
		r.lock(m, out)
		if r.decide(m, out) {
			for _, o := range r.open {
				o.news = true // it may have waited for that
			}
		}
	}
}

// endorse accepts a transaction, once only, if nothing speaks against it: after all that is done and conflicts with
// it, and on condition that what this replica endorsed before it and conflicts with it is dropped.
func (r *Replica) endorse(m *pendingTxn, out *process.Output) {
	t := m.transaction
	if t == nil || m.endorsed != nil || m.pledge != nil || m.decided != nil {
		return
	}
	var conds []ID
	var never bool
	m.after = 0
	if m.why, never = r.objection(t); m.why == "" {
		conds, m.after = r.conditions(m)
	}
	if never {
		r.tell(m, out)
		r.pledge(m, drop, out)
	}
	if m.why != "" || m.after != 0 {
		return
	}
	e := &Endorsement{By: r.cfg.Self, ID: t.ID, Digest: t.Digest(), Conds: conds, Deps: r.dependencies(t)}
	m.endorsed = &Endorsed{Transaction: t, Endorsement: e}
	r.save(m.endorsed, out)
	r.toAll(e, out)
}

// tell tells the submitter why this replica does not endorse its transaction yet, or never will.
func (r *Replica) tell(m *pendingTxn, out *process.Output) {
	f, last := Refusal{By: r.cfg.Self, ID: m.id, After: m.after, Why: m.why}, Refusal{}
	if m.told != nil {
		last = *m.told
	}
	if m.endorsed == nil && (f.Why != last.Why || f.After != last.After) {
		m.told = &f
		out.Send(m.id.By(), &f)
	}
}

// storeFull is the objection to every transaction once the data exceed maxSize.
const storeFull = "the store is full: export its data, and found a consortium with less"

// objection says why this replica may not endorse a transaction now, and whether it never may.
func (r *Replica) objection(t *Transaction) (why string, never bool) {
	if t.Next != nil {
		if !r.approves(t.Next) {
			return "its operator has not approved this change", true
		}
		if r.crowded() {
			return "a barrier has to come before the change", true
		}
		return "", false
	}
	if t.Upto != nil {
		if !r.due(2) {
			return "no barrier is due", true
		}
		if slices.ContainsFunc(t.Upto, func(id ID) bool { return r.line(id.By()).upto < id.Number() }) {
			return "what comes before the barrier is not finished", false
		}
		if r.stale(t) || len(r.dependencies(t)) > maxDeps {
			return "the barrier covers too little", true
		}
		return "", false
	}
	if len(r.since) >= maxDeps-1 || r.sinceSize > r.maxHistory() {
		return "no barrier was done for long", false
	}
	if r.size > maxSize {
		return storeFull, true
	}
	if r.rules != nil {
		if why := r.rules.Refuses(t); why != "" {
			return why, true
		}
	}
	for i := range t.Ops {
		o := &t.Ops[i]
		x := r.data[o.Key]
		switch wanted, _ := parseVersion(string(o.Value)); {
		case o.Verb == At && x.version > wanted:
			return fmt.Sprintf("%s was written since", o.Key), true
		case o.Verb.Requires() && !r.data.has(o):
			return fmt.Sprintf("%s is not as required", o.Key), false
		case !o.Verb.Requires() && len(x.value) > maxValue:
			return fmt.Sprintf("%s is too large", o.Key), true
		}
	}
	return "", false
}

// conditions returns what must be dropped for the transaction to be done: what this replica endorsed, conflicts
// with it, and has expired. If the replica has to wait, it returns for what.
//
// A barrier or a change waits for all that it outranks: a Byzantine member could have a condition kept, by completing
// its certificate late, and so void the endorsements of each attempt.
func (r *Replica) conditions(m *pendingTxn) (conds []ID, after ID) {
	for _, o := range r.open {
		switch {
		case o == m:
		case o.endorsed != nil && o.endorsed.Transaction.Conflicts(m.transaction):
			if o.age < haste || o.senior(m) || o.certificate != nil || o.decided != nil {
				return nil, o.id
			}
			if m.outranks(o) {
				return nil, o.id
			}
			conds = append(conds, o.id)
		case o.outranks(m) && o.endorsed == nil && o.pledge == nil:
			return nil, o.id // else others would always come before a barrier
		}
	}
	return conds, 0
}

// dependencies returns what is done and conflicts with the transaction. The last barrier stands for all before it.
//
// More may precede a barrier than an endorsement can name, because those in flight are still done when no further ones
// are endorsed. It then leaves out what the barrier covers: no replica does the barrier before those are finished.
func (r *Replica) dependencies(t *Transaction) (deps []ID) {
	if r.barrier != 0 {
		deps = append(deps, r.barrier)
	}
	for _, id := range r.since {
		if r.decided[id].Case.Transaction.Conflicts(t) {
			deps = append(deps, id)
		}
	}
	if len(deps) > maxDeps {
		deps = slices.DeleteFunc(deps, func(id ID) bool { return id != r.barrier && covered(id, t.Upto) })
	}
	slices.Sort(deps)
	return deps
}

// lock notes the certificate of a transaction, and promises to keep to it, unless this replica promised the contrary.
func (r *Replica) lock(m *pendingTxn, out *process.Output) {
	if m.certificate == nil && m.transaction != nil {
		m.certificate = r.certified(m.transaction, m.said)
	}
	if m.certificate == nil && m.offer != nil {
		if m.certificate = r.certified(m.offer.Transaction, m.offer.Endorsements); m.certificate != nil {
			m.transaction = m.offer.Transaction // its submitter may have signed two
		}
	}
	if m.certificate != nil {
		m.offer = nil
		if m.pledge == nil {
			r.pledge(m, m.certificate.Transaction.Digest(), out)
		}
	}
}

// pledge says that this replica locks the transaction, with its certificate; or that it never will.
func (r *Replica) pledge(m *pendingTxn, d signed.Digest, out *process.Output) {
	m.pledge = &signed.Vote{Phase: signed.Pledge, By: r.cfg.Self, N: uint64(m.id), Digest: d}
	if d == drop {
		r.save(m.pledge, out)
		r.toAll(m.pledge, out)
		return
	}
	r.save(m.lock(), out)
	r.toAll(m.lock(), out)
}
