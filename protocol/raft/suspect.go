package raft

import (
	"slices"
	"time"

	"althing/process"
)

const (
	// turnsPerHeartbeat divides the heartbeat interval into the turns in which suspecting followers campaign. A turn
	// should be longer than a round trip, or two followers may split the vote.
	turnsPerHeartbeat = 4
	// maxEarlyPreVotes bounds the pre-votes that one suspicion causes.
	maxEarlyPreVotes = 16
)

// A suspicion is the state of a follower whose host has reported that the leader is down. It lasts until the server
// hears a leader or enters a new term, or for about an election timeout. The zero value means none.
type suspicion struct {
	preVotes int           // early pre-votes left
	period   time.Duration // between them: one turn for each voter but the leader
}

// onSuspect starts an early election if id is the leader. The report may be false. A working leader then stays in
// office, because it ignores pre-votes, and so do the followers that still hear it.
func (r *Raft) onSuspect(id process.ID, out *process.Output) {
	if r.role != follower || r.leader == 0 || r.leader != id || r.suspicion.preVotes > 0 {
		return
	}
	wait := time.Duration(0)
	if r.cfg.Lease {
		// The leader may be alive and serve reads, so the promise not to vote holds until it expires.
		wait = r.contact.Remaining(r.cfg.Election.Min, r.now)
	} else {
		r.contact.End()
	}
	others := slices.DeleteFunc(slices.Clone(r.log.Group().Voters), func(v process.ID) bool { return v == id })
	rank := slices.Index(others, r.cfg.Self)
	if rank < 0 || !r.mayCampaign() {
		return
	}
	turn := max(r.cfg.Heartbeat/turnsPerHeartbeat, 1)
	period := turn * time.Duration(len(others))
	r.suspicion = suspicion{preVotes: int(min(1+r.cfg.Election.Min/period, maxEarlyPreVotes)), period: period}
	wait += turn * time.Duration(rank+1) // The first one waits too, so that the others have noticed.
	out.SetTimer(electionTimer, process.Span{Min: wait, Max: wait})
}

// preVoteTimeout returns the time until the pre-vote after the one that starts now. During a suspicion it is short,
// because the other followers may not have noticed yet.
func (r *Raft) preVoteTimeout() process.Span {
	s := &r.suspicion
	if s.preVotes <= 1 {
		*s = suspicion{}
		return r.cfg.Election
	}
	s.preVotes--
	return process.Span{Min: s.period, Max: s.period}
}

// yieldTurn postpones an early pre-vote after this server has granted one, so that the other can win.
func (r *Raft) yieldTurn(out *process.Output) {
	if r.suspicion.preVotes > 0 {
		out.SetTimer(electionTimer, r.preVoteTimeout())
	}
}

// endSuspicion returns to the normal election timeout, which leaves a candidate enough time for slow disks.
func (r *Raft) endSuspicion(out *process.Output) {
	if r.suspicion.preVotes > 0 {
		r.suspicion = suspicion{}
		out.SetTimer(electionTimer, r.cfg.Election)
	}
}
