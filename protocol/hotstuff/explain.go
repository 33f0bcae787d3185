package hotstuff

import (
	"fmt"
	"time"

	"althing/process"
)

// Accusations implements process.Accuser.
func (r *HotStuff) Accusations() []process.Proof { return r.evidence }

// examine compares the vote of a leader, which its proposal is, with that in its proposal before, and with
// that in the certificate which the next proposal shows.
func (r *HotStuff) examine(m *Proposal) {
	v := m.vote()
	if r.proposed != nil {
		r.evidence.Compare(r.proposed, v)
		r.evidence.Compare(r.proposed, m.Block.Parent.Vote(r.proposed.By))
	}
	r.proposed = v
}

// Explain implements process.Explainer.
func (r *HotStuff) Explain(now time.Duration) string {
	if len(r.group) == 0 || !r.pool.Waits() && !r.unfinished() {
		return ""
	}
	var why string
	round, b := r.round(), r.current()
	switch {
	case r.missing() != nil:
		why = fmt.Sprintf("waits for block %d, which this replica lacks", r.missing().N)
	case r.timedOut == round:
		why = fmt.Sprintf("brought nothing, and %d of %d replicas have ended it", len(r.endings), r.group.Quorum())
	case b == nil:
		why = fmt.Sprintf("waits for a block of replica %d", r.leader())
	case r.collects(b):
		why = fmt.Sprintf("has %d of %d Votes", len(b.vote(r.cfg.Self).Collect(r.votes).Votes), r.group.Quorum())
	default:
		why = fmt.Sprintf("waits for replica %d to collect the Votes", r.turn(b, round+1, 0))
	}
	return fmt.Sprintf("round %d %s", round, why) + r.contacts.Silent(r.group, r.cfg.Self, now, r.cfg.Election.Max)
}
