package pnyx

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// Explain implements process.Explainer: it tells what this replica lacks for the latest era, or else of the senior
// transaction that is not finished.
func (r *Replica) Explain(now time.Duration) string {
	switch g := r.trusted(); r.Standing() {
	case Joining:
		return fmt.Sprintf("this replica is joining: it needs the data for which %d of %v vouch%s", g.Faults()+1, g,
			r.transfers.explain())
	case Late:
		return fmt.Sprintf("this replica has the data of era %d, and catches up with era %d of %v%s", r.era,
			len(r.chain), g, r.transfers.explain())
	case Leaving:
		return fmt.Sprintf("this replica was removed, and helps until %d of %v have gone on without it: %d have",
			g.Quorum(), g, g.Count(r.begun))
	case Retired:
		return ""
	}
	for _, m := range r.open {
		if m.transaction != nil || m.decided != nil {
			return m.explain(r.group) + r.contacts.Silent(r.group, r.cfg.Self, now, r.cfg.Election.Max)
		}
	}
	return ""
}

// explain says how far the download is, behind a semicolon; "" if there is none.
func (d *download) explain() string {
	if d.from == 0 {
		return ""
	}
	return fmt.Sprintf("; it has fetched %d of %d bytes from replica %d", d.got, d.size, d.from)
}

// explain says who endorsed the transaction, who did not and why, and what it waits for.
func (m *pendingTxn) explain(g signed.Group) string {
	var b strings.Builder
	fmt.Fprintf(&b, "transaction %v", m.id)
	if t := m.transaction; t != nil && t.Next != nil {
		fmt.Fprintf(&b, ", the change to %v,", t.Next)
	}
	fmt.Fprintf(&b, " is endorsed by %d of %d", len(m.said), g.Quorum())
	b.WriteString(opinions(m.said, m.refusals))
	locks := 0
	if m.certificate != nil {
		locks = len(m.pledged(m.certificate.Transaction.Digest()).Votes)
	}
	fmt.Fprintf(&b, "; %d locked it, and %d never will", locks, len(m.pledged(drop).Votes))
	switch {
	case m.decided != nil:
		b.WriteString("; it is decided, and waits for others to be done before it")
	case m.vote.Began():
		fmt.Fprintf(&b, "; its fate is decided in round %d", m.vote.Round())
	}
	return b.String()
}

// opinions lists who endorsed a transaction, and who did not and why, each after a semicolon.
func opinions(said []*Endorsement, refusals []*Refusal) string {
	var b strings.Builder
	for _, e := range said {
		fmt.Fprintf(&b, "; replica %d", e.By)
		if len(e.Conds) > 0 {
			fmt.Fprintf(&b, " if %v are dropped", e.Conds)
		}
	}
	for _, f := range refusals {
		why := f.Why
		if why == "" {
			why = fmt.Sprintf("%v is first", f.After)
		}
		fmt.Fprintf(&b, "; not by replica %d: %s", f.By, why)
	}
	return b.String()
}

// A failure is a finished transaction that changed nothing, with the reasons: its Decision has none.
type failure struct {
	id          ID
	transaction *Transaction // nil: it never came here
	said        []*Endorsement
	refusals    []*Refusal
}

// maxFailures bounds the failures that a replica keeps in memory. Their bytes are bounded by one share.
const maxFailures = 64

func (r *Replica) noteFailure(m *pendingTxn) {
	kept := r.failures[max(0, len(r.failures)-maxFailures+1):]
	r.failures = append(kept, failure{m.id, m.transaction, m.said, m.refusals})
	size := 0
	for i, f := range slices.Backward(r.failures) {
		if size += f.transaction.size(); size > r.share() {
			r.failures = slices.Clone(r.failures[i+1:])
			return
		}
	}
}

// Troubled returns the last transactions that changed nothing, and then those that are not finished.
func (r *Replica) Troubled() (all []ID) {
	for _, f := range r.failures {
		all = append(all, f.id)
	}
	for _, m := range r.open {
		all = append(all, m.id)
	}
	return all
}

var _ process.Explainer = (*Replica)(nil)
