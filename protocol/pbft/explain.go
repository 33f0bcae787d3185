package pbft

import (
	"fmt"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// Accusations implements process.Accuser.
func (r *PBFT) Accusations() []process.Proof { return r.evidence }

// examine compares a vote that does not count with the one that the same replica cast here.
func (r *PBFT) examine(v *Vote) {
	if v.N <= r.low || v.N > r.last() {
		return
	}
	for _, o := range r.slots[v.N-r.low-1].votes[v.Phase] {
		if o.By == v.By {
			r.evidence.Compare(o, v)
		}
	}
}

// examineCertificate compares the votes that another replica quotes with those that were cast here.
func (r *PBFT) examineCertificate(c *Certificate) {
	if c.N <= r.low || c.N > r.last() {
		return
	}
	for _, o := range r.slots[c.N-r.low-1].votes[c.Phase] {
		if o.View == c.View && o.Digest != c.Digest {
			r.evidence.Compare(o, c.Vote(o.By))
		}
	}
}

// Explain implements process.Explainer.
func (r *PBFT) Explain(now time.Duration) string {
	if len(r.group) == 0 || r.active && !r.pool.Waits() {
		return ""
	}
	var why string
	n := r.led.At.N + 1
	switch {
	case !r.active:
		want := 0
		for _, m := range r.changes {
			if m.View >= r.view {
				want++
			}
		}
		why = fmt.Sprintf("view %d has not begun, %d of %d replicas want it or a later one", r.view, want,
			r.group.Quorum())
	case n > r.last() || r.slots[n-r.low-1].View < r.view:
		why = fmt.Sprintf("slot %d waits for a proposal of the primary, replica %d", n, r.group.Turn(r.view))
	default:
		s, phase := &r.slots[n-r.low-1], signed.Prepare
		if s.Prepared != nil && s.Prepared.View == r.view {
			phase = signed.Commit
		}
		votes := s.count(r.ballot(phase, n, s.Digest))
		why = fmt.Sprintf("slot %d has %d of %d %vs", n, votes, r.group.Quorum(), phase)
	}
	return why + r.contacts.Silent(r.group, r.cfg.Self, now, r.cfg.Election.Max)
}
