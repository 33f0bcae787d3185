package ranges

import (
	"time"

	"althing/server/kv"
)

// RevisionsPerMicrosecond is how fast revisions grow when they come from clocks.
const RevisionsPerMicrosecond = clockStep

// ClockOffset returns the Settings.ClockOffset with which revisions from clocks continue above a revision.
func ClockOffset(revision int64, earliest time.Duration) int64 {
	return max(0, revision/clockStep+1-earliest.Microseconds())
}

// Raise has the sequencer skip all numbers up to a revision. Revisions from clocks cannot be raised, because the
// members would not all change their offset at the same moment.
func (n *Node) Raise(revision int64, done func(error)) {
	if n.byClock() {
		done(kv.ErrFutureRev)
		return
	}
	n.step(SequencerGroup, &kv.Reserve{Revision: revision}, n.now+n.Timeout, func(r *kv.Result) { done(r.Err) })
}

// skip serves a job of Raise, and reports whether j was one. The numbers are reserved in the log before they are
// skipped, so a later leader starts above them, too.
func (l *leader) skip(j job) bool {
	c, _ := kv.Decode(j.command) // The store refuses a malformed command.
	reserve, ok := c.(*kv.Reserve)
	if !ok {
		return false
	}
	l.queueOwnStep(reserve, func(r *kv.Result) {
		s := &l.sequencer
		s.last, s.ceiling = max(s.last, reserve.Revision), max(s.ceiling, r.Revision)
		l.n.answer(&j, &kv.Result{Revision: s.last})
	})
	return true
}
