package pnyx

import "althing/process"

// Endorsing returns the unfinished transactions that this replica has endorsed. A transaction that is done anywhere has
// the endorsements of a quorum, so every quorum has an honest replica that lists it here or in its Frontier.
func (r *Replica) Endorsing() (all []*Transaction) {
	for _, m := range r.open {
		if m.endorsed != nil {
			all = append(all, m.endorsed.Transaction)
		}
	}
	return all
}

// Unfinished reports whether a transaction is still to be done or dropped here, and returns it if it has arrived.
func (r *Replica) Unfinished(id ID) (*Transaction, bool) {
	if i, found := r.find(id); found {
		return r.open[i].transaction, true
	}
	return nil, r.outcome(id) == unfinished
}

// Governed returns p, which is a result of Under or Founded, as if it had been made by Reconfigurable. If founding is
// nil, p keeps its rules for era 1.
func Governed(p process.Protocol, founding Rules, rulesOf func(document []byte) (Rules, error)) process.Protocol {
	plain := p.New
	p.New = func(c process.Config) process.Process {
		proc := plain(c)
		r := ReplicaOf(proc)
		if r.rulesOf = rulesOf; founding != nil {
			r.rules = founding
		}
		return proc
	}
	return p
}

// ReplicaOf returns the replica that p is, or that it wraps if it has a method Unwrap. It panics if there is none.
func ReplicaOf(p process.Process) *Replica {
	if w, ok := p.(interface{ Unwrap() process.Process }); ok {
		return ReplicaOf(w.Unwrap())
	}
	return p.(*Replica)
}
