package raft

import (
	"time"

	"althing/process"
	"althing/protocol/internal/progress"
)

// onRead serves a read without a log entry: by the lease, or once a quorum has
// said after the read came that it knows of no later term. Thesis §6.4
func (r *Raft) onRead(q process.Request, out *process.Output) {
	if r.cfg.Lease && r.readable() && r.leaseHolds() {
		out.Serve([]process.Request{q}, r.commitIndex)
		return
	}
	if !r.rounds.Add(q) {
		out.Refuse([]process.Request{q}, process.Busy, r.leader)
		return
	}
	if r.rounds.Quiet() {
		r.beginRound(out)
	}
}

// readable reports whether commitIndex covers all that any earlier leader
// committed: it does once an entry of this term is committed. Thesis §6.4
func (r *Raft) readable() bool { return r.log.EpochAt(r.commitIndex) == r.currentTerm }

// leaseHolds reports whether no other leader can have been elected: a quorum
// answered a round, and none of them votes before its own clock has run for the
// least election timeout since that began. Ours may be slower than theirs by
// Drift. Thesis §6.4.1
func (r *Raft) leaseHolds() bool {
	span := time.Duration(float64(r.cfg.Election.Min) / (1 + r.cfg.Drift))
	return !r.leaseOver && r.rounds.Lease(r.now, span)
}

// beginRound sends a heartbeat to all and starts to count who still follows.
func (r *Raft) beginRound(out *process.Output) {
	round := r.rounds.Begin(r.now)
	var same *Heartbeat
	for i := range r.peers {
		p := &r.peers[i]
		if p.ID == r.cfg.Self {
			p.Round = round
			continue
		}
		commit := min(r.commitIndex, p.Match)
		if same == nil || same.Commit != commit {
			same = &Heartbeat{Term: r.currentTerm, Commit: commit, Round: round}
		}
		p.Told = max(p.Told, commit)
		// Now: it speaks of the term, in which we were elected by votes that
		// were durable, and of what the receiver itself holds.
		out.SendNow(p.ID, same)
	}
	r.confirmRounds(out) // alone, we are the quorum
}

func (r *Raft) onHeartbeat(from process.ID, m *Heartbeat, out *process.Output) {
	r.hear(from, out)
	if m.Round > 0 {
		// Now: it says that we knew of no later term after the round began. A
		// later leader with our vote waited for our disk with it, and was elected
		// after this. If we forget the term in a crash, we have still not voted
		// for a later one; and with leases we do not vote at once when we restart.
		out.SendNow(from, &HeartbeatReply{Term: r.currentTerm, Round: m.Round})
	}
	if r.damage != nil && m.Round > 0 {
		r.askEnd(from, out)
	}
	if last := r.log.Last(); m.Commit > last || r.damage != nil && m.Round > 0 {
		// Now: it claims nothing durable: it says that entries are missing.
		out.SendNow(from, &AppendReply{Term: r.currentTerm, Match: last, HintTerm: r.currentTerm})
	}
	r.commitTo(min(m.Commit, r.log.Last()), out)
}

func (r *Raft) onHeartbeatReply(from process.ID, m *HeartbeatReply, out *process.Output) {
	p := r.peers.Find(from)
	if r.role != leader || p == nil {
		return
	}
	p.Answered(m.Round, r.now)
	r.confirmRounds(out)
	p.Retry(r.cfg.Election.Max, r.now)
	if p.Match < r.log.Last() && p.Nudge(r.cfg.Window, r.cfg.Heartbeat, r.now) {
		// Something on the way there or back may be lost. If it lacks nothing,
		// an empty message brings the answer again; if it lacks, a refusal.
		r.sendAppend(p, true, nil, out)
	}
}

// confirmRounds serves the reads whose round a quorum has answered, and begins
// the next round if reads wait for it.
func (r *Raft) confirmRounds(out *process.Output) {
	if !r.rounds.Confirm(r.quorumOf(progress.Answers)) {
		return
	}
	r.serveReads(out)
	if r.rounds.Wanted() {
		r.beginRound(out)
	}
}

// serveReads hands out the reads that are confirmed.
func (r *Raft) serveReads(out *process.Output) {
	if r.readable() {
		out.Serve(r.rounds.Confirmed(), r.commitIndex)
	}
}
