package pnyx

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// changeTicks is how long a submitter's first change waits for the transactions in its way to be finished. Each
	// further one has as many ticks more, because Byzantine proposers prolong the decisions about those.
	changeTicks = 2 * patience
	// turnTicks is how long a member has for its change before the next one submits it too.
	turnTicks = 2 * changeTicks
	// maxAttempts bounds how often the pause between a member's attempts doubles. They all fail if a Byzantine member
	// completes the quorum of approvals, and does not endorse.
	maxAttempts = 6
)

// A pace limits how often a replica takes in the changes of one submitter. A change holds up all transactions and may
// displace another change, so a Byzantine member must get no more attempts than an honest one.
type pace struct {
	by       process.ID
	attempts uint64 // its changes that were taken in, up to maxAttempts
	pause    uint64 // ticks until the next one is
}

// pause returns how long the others take in no further change of a member, after one that followed so many attempts.
// It lasts for the turns of all members.
func (r *Replica) pause(attempts uint64) uint64 { return turnTicks * uint64(len(r.group)) << attempts }

// admitChange reports whether this replica takes in a change, and if so starts the pause of its submitter.
func (r *Replica) admitChange(m *pendingTxn, next *Configuration) bool {
	if !r.approves(next) {
		return false
	}
	by := m.id.By()
	i := slices.IndexFunc(r.paces, func(p pace) bool { return p.by == by })
	if i < 0 {
		i, r.paces = len(r.paces), append(r.paces, pace{by: by})
	}
	p := &r.paces[i]
	if p.pause > 0 && by != r.cfg.Self {
		return false
	}
	m.grace = changeTicks * p.attempts
	p.pause, p.attempts = r.pause(p.attempts), min(p.attempts+1, maxAttempts)
	return true
}

// ownPause is the pause that a member keeps itself. It is somewhat longer, because other clocks may be slower.
func (r *Replica) ownPause(attempts uint64) uint64 { return r.pause(attempts) + turnTicks<<attempts }

// endPauses lets all members try again within one round of turns. A change of this replica that is still in flight
// counts as its attempt, because others may take it in yet.
func (r *Replica) endPauses() {
	r.paces, r.attempts = nil, 0
	if slices.ContainsFunc(r.open, func(m *pendingTxn) bool { return m.own != nil && r.approves(m.own.Next) }) {
		r.turn, r.attempts = min(r.turn, r.ownPause(0)), 1
		return
	}
	r.turn = min(r.turn, turnTicks*uint64(1+slices.Index(r.group, r.cfg.Self)))
}

func (r *Replica) tickPaces() {
	for i := range r.paces {
		r.paces[i].pause = max(r.paces[i].pause, 1) - 1
	}
}

func appendPaces(b []byte, paces []pace) []byte {
	return signed.AppendList(b, paces, func(b []byte, p pace) []byte {
		return wire.AppendUints(b, uint64(p.by), p.attempts, p.pause)
	})
}
