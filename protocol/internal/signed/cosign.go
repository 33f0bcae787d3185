package signed

import (
	"slices"

	"althing/process"
)

// A co-signed checkpoint may have been executed by one honest replica only. If that replica loses the snapshot, the
// others depend on its log. In PBFT that is not enough: a decision takes the word of f+1 replicas, and no view proposes
// a slot again once a stable checkpoint covers it. So a replica of PBFT co-signs only if the slots that it lacks are no
// longer offered, or are covered by a stable checkpoint already.

// Offered notes that a replica still offers the next slot. Its votes so far are no reason to co-sign.
func (l *Ledger) Offered(by process.ID) {
	for i := range l.votes {
		if l.votes[i].By == by {
			l.votes[i].repeats = 0
		}
	}
}

// Announce sends the stable checkpoint without the application's state, if the host has no snapshot of that.
func (l *Ledger) Announce(to, self process.ID, out *process.Output) {
	if l.Stable != nil && !slices.Contains(l.kept, l.Stable.Summary.Index) {
		out.Send(to, l.Stable.from(self))
	}
}
