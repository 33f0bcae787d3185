package raft

import (
	"time"

	"althing/process"
	"althing/protocol/internal/progress"
)

// Idle implements process.Quiescer. A leader is idle when every other server has its whole log and has answered its
// last round.
func (r *Raft) Idle(b []process.ID) ([]process.ID, bool) {
	if r.leader == 0 || r.damage != nil || r.suspicion.preVotes > 0 || r.commitIndex != r.log.Last() {
		return b, false
	}
	if r.role != leader {
		return append(b, r.leader), true
	}
	if r.transferee != 0 || r.rounds.Wanted() {
		return b, false
	}
	peers := b
	for i := range r.peers {
		p := &r.peers[i]
		if p.ID == r.cfg.Self {
			continue
		}
		if p.Mode != progress.Streaming || p.Match != r.log.Last() || p.Round != r.rounds.Begun() {
			return b, false
		}
		peers = append(peers, p.ID)
	}
	return peers, true
}

// Resume implements process.Quiescer.
func (r *Raft) Resume(peer process.ID, heard time.Duration, out *process.Output) {
	r.now = heard
	if p := r.peers.Find(peer); p != nil {
		p.Active, p.Heard = true, heard
	} else if peer == r.leader {
		r.hear(peer, out)
	}
}
