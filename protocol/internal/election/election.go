// Package election has the parts of an election by majority that protocols share: what a voter
// answers, how a candidate counts, and how long a replica stays with the leader that it heard.
//
// A candidate asks for votes in a new epoch (Raft's term). Each replica has one vote in an epoch, and
// gives it only to a candidate whose log is as complete as its own, so the winner has every entry
// that a majority had. Before that the candidate may ask whether it could win (Pre): a replica that
// was cut off then does not return with an epoch that ends a working leadership. Ongaro, 2014, §3.4,
// §3.6 and §9.6.
//
// The messages, the records on disk, and what follows from a victory belong to the protocol.
package election

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
	"althing/quorum"
)

// A Request asks for a vote.
type Request struct {
	Epoch                uint64 // the one to vote in; Pre: the one that the candidate would begin
	LastIndex, LastEpoch uint64 // of the candidate's log
	Pre                  bool
}

// A Vote answers a Request.
type Vote struct {
	Epoch        uint64 // the voter's; Pre and Granted: the one that was asked for
	Granted, Pre bool
}

// Answer returns the vote of a replica that is in epoch and has this log. The replica is free if it
// may still vote for the candidate in this epoch. The protocol saves a vote before it sends it.
func Answer(m Request, epoch uint64, free bool, log *oplog.Log) Vote {
	last, lastEpoch := log.Last(), log.LastEpoch()
	complete := m.LastEpoch > lastEpoch || m.LastEpoch == lastEpoch && m.LastIndex >= last
	switch {
	case !m.Pre:
		return Vote{Epoch: epoch, Granted: complete && free}
	case complete && m.Epoch > epoch:
		return Vote{Epoch: m.Epoch, Pre: true, Granted: true}
	}
	return Vote{Epoch: epoch, Pre: true}
}

// Votes are the replicas that voted for a candidate.
type Votes []process.ID

// Add counts the vote of id. It returns false if that was counted before.
func (v *Votes) Add(id process.ID) bool {
	if slices.Contains(*v, id) {
		return false
	}
	*v = append(*v, id)
	return true
}

// Majority reports whether more than half of voters are among them.
func (v Votes) Majority(voters []process.ID) bool {
	n := 0
	for _, id := range voters {
		if slices.Contains(v, id) {
			n++
		}
	}
	return n >= quorum.Majority(len(voters))
}

// AppendState appends the votes in a canonical form.
func (v Votes) AppendState(b []byte) []byte {
	b = wire.AppendUints(b, uint64(len(v)))
	for _, id := range v {
		b = wire.AppendUints(b, uint64(id))
	}
	return b
}

// A Contact is when a replica last heard a leader. The replica votes for no other until the least
// election timeout has passed since: one that hears nothing would disturb all others, and a leader's
// lease rests on it.
type Contact struct {
	started time.Duration // when the replica started
	heard   time.Duration
	lasts   bool // heard is set, and no election timeout has passed since
}

// Start notes when the replica started.
func (c *Contact) Start(now time.Duration) { c.started = now }

// Hear notes a sign of life from the leader.
func (c *Contact) Hear(now time.Duration) { c.heard, c.lasts = now, true }

// End ends the contact: an election timeout has passed, or the leader seems to be down and has no lease.
func (c *Contact) End() { c.lasts = false }

// Within reports whether a leader was heard less than span ago.
func (c *Contact) Within(span, now time.Duration) bool { return c.lasts && now-c.heard < span }

// Remaining returns for how long Within stays true.
func (c *Contact) Remaining(span, now time.Duration) time.Duration {
	if !c.Within(span, now) {
		return 0
	}
	return span - (now - c.heard)
}

// Restarted reports whether the replica started less than span ago. Before that it may have answered
// a leader that counts on it.
func (c *Contact) Restarted(span, now time.Duration) bool { return now-c.started < span }

// AppendState appends the times since, in a canonical form.
func (c *Contact) AppendState(b []byte, now time.Duration) []byte {
	b = append(wire.AppendUints(b, uint64(now-c.started)), wire.Flag(c.lasts, 1))
	if c.lasts {
		b = wire.AppendUints(b, uint64(now-c.heard))
	}
	return b
}
