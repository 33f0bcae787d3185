package pnyx

import "slices"

// This file has what a host needs to serve fresh reads and to archive receipts. None of it changes the replica.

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

// Failed reports whether a transaction is among the latest that were dropped or void.
func (r *Replica) Failed(id ID) bool {
	return slices.ContainsFunc(r.failures, func(f failure) bool { return f.id == id })
}

// Holds reports whether the data meet the preconditions of a transaction now.
func (r *Replica) Holds(t *Transaction) bool { return r.data.holds(t) }
