package tendermint

import (
	"fmt"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// Accusations implements process.Accuser.
func (r *Tendermint) Accusations() []process.Proof { return r.evidence }

// examine compares the votes in a certificate with those that the same replicas cast here.
func (r *Tendermint) examine(c *Certificate) {
	if c.N < r.height() || c.N >= r.height()+heightsAhead || c.Phase != signed.Prevote && c.Phase != signed.Precommit {
		return
	}
	ms := r.heights[c.N-r.height()]
	for i := range ms {
		if v := *ms[i].vote(c.Phase); v != nil && v.View == c.View && v.Digest != c.Digest {
			r.evidence.Compare(v, c.Vote(v.By))
		}
	}
}

// Explain implements process.Explainer.
func (r *Tendermint) Explain(now time.Duration) string {
	if len(r.group) == 0 || !r.awake() {
		return ""
	}
	var why string
	switch {
	case !r.prevoted():
		why = fmt.Sprintf("waits for a proposal of replica %d", r.proposer())
	case !r.precommitted():
		why = r.tally(signed.Prevote)
	default:
		why = r.tally(signed.Precommit)
	}
	return fmt.Sprintf("height %d, round %d, %s", r.height(), r.round, why) +
		r.contacts.Silent(r.group, r.cfg.Self, now, r.cfg.Election.Max)
}

// tally says how many votes of this round are equal, and how many there are.
func (r *Tendermint) tally(p signed.Phase) string {
	count, all, most := map[Digest]int{}, 0, 0
	for i := range r.heights[0] {
		if v := *r.heights[0][i].vote(p); v != nil && v.View == r.round {
			count[v.Digest]++
			all, most = all+1, max(most, count[v.Digest])
		}
	}
	return fmt.Sprintf("has %d of %d equal %vs, and %d in all", most, r.group.Quorum(), p, all)
}
