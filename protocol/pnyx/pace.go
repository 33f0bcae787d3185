package pnyx

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// changeTicks is how long a barrier, or a submitter's first change, waits for the transactions in its way to be
	// finished. Each further change has as many ticks more, because Byzantine proposers prolong those decisions.
	changeTicks = 2 * patience
	// turnTicks is how long a member has for its barrier or change before the next one submits one too.
	turnTicks = 2 * changeTicks
	// maxAttempts bounds how often the pause between a member's attempts doubles. They all fail if a Byzantine member
	// completes the quorum of approvals, and does not endorse.
	maxAttempts = 6
)

// A pace limits how often a replica takes in the barriers, or the changes, of one submitter. Each holds up all
// transactions and may displace another of its rank, so a Byzantine member must not get many more attempts than an
// honest one.
type pace struct {
	by       process.ID
	rank     rank
	attempts uint64 // its changes that were taken in, up to maxAttempts
	pause    uint64 // ticks until the next one is
}

// pause returns how long the others take in no further change of a member, after one that followed so many attempts.
// It lasts for the turns of all members.
func (r *Replica) pause(attempts uint64) uint64 { return turnTicks * uint64(len(r.group)) << attempts }

// admit reports whether this replica takes in a transaction. A barrier or a change starts a pause of its submitter.
//
// The pause after a barrier is one turn shorter than a round of raise, because other clocks may be faster. It does not
// grow: writes may be waiting, and release 0.2 keeps to equal rounds.
func (r *Replica) admit(m *pendingTxn, t *Transaction) bool {
	by, kind := t.ID.By(), t.rank()
	if kind == ordinaryRank {
		return true
	}
	if kind == changeRank && !r.approves(t.Next) {
		return false
	}
	i := slices.IndexFunc(r.paces, func(p pace) bool { return p.by == by && p.rank == kind })
	if i < 0 {
		i, r.paces = len(r.paces), append(r.paces, pace{by: by, rank: kind})
	}
	p := &r.paces[i]
	if p.pause > 0 && by != r.cfg.Self {
		return false
	}
	if kind == barrierRank {
		p.pause = r.pause(0) - turnTicks
		return true
	}
	m.grace = changeTicks * p.attempts
	p.pause, p.attempts = r.pause(p.attempts), min(p.attempts+1, maxAttempts)
	return true
}

// ownPause is the pause that a member keeps itself. It is somewhat longer, because other clocks may be slower.
func (r *Replica) ownPause(attempts uint64) uint64 { return r.pause(attempts) + turnTicks<<attempts }

// forgetPaces ends the pauses after the transactions of one rank.
func (r *Replica) forgetPaces(kind rank) {
	r.paces = slices.DeleteFunc(r.paces, func(p pace) bool { return p.rank == kind })
}

// endPauses lets all members try a change again within one round of turns. One of this replica that is still in
// flight counts as its attempt, because others may take it in yet.
func (r *Replica) endPauses() {
	r.forgetPaces(changeRank)
	r.attempts = 0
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
		return wire.AppendUints(b, uint64(p.by), uint64(p.rank), p.attempts, p.pause)
	})
}
