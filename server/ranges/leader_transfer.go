package ranges

import (
	"cmp"
	"encoding/binary"
	"slices"

	"althing/process"
	"althing/quorum"
	"althing/server/kv"
)

// A health ranks how suitable a member is as a leader, and lower is better. A leader transfers its groups to healthier
// members. The values are part of the wire format.
type health uint8

const (
	healthy health = iota
	// partitioned means that the member has no link to the meta group's leader, so its directory falls behind.
	partitioned
	// diskImpaired means that its disk is nearly full, slow or hung. Its stores may stall while it still sends
	// heartbeats, so no election would replace it.
	diskImpaired
	// unavailable means that it is shutting down, does not know its clock uncertainty, or is silent. It serves no
	// group.
	unavailable
)

// transferReasons explain transfers in the log. An unavailable member tries without a pause, and would flood it.
var transferReasons = map[health]string{
	partitioned:  "this member has no link to the meta group's leader",
	diskImpaired: "this member's disk is nearly full or slow",
}

// ownHealth returns the health of this member.
func (n *Node) ownHealth() health {
	switch {
	case n.placement.retired || n.byClock() && !n.clockKnown():
		return unavailable
	case n.host.Full(n.Self):
		return diskImpaired
	case n.host.Slow():
		return diskImpaired
	case n.now-n.links.metaLeaderSeenAt > 3*n.ElectionTimeout: // An election in the meta group takes less.
		return partitioned
	}
	return healthy
}

// healthOf returns the health of any member.
func (n *Node) healthOf(node process.ID) health {
	if node == n.Self {
		return n.placement.health
	}
	switch m := n.placement.members[node]; {
	case m.until <= n.now || !n.reaches(node):
		return unavailable
	case n.host.Full(node): // A member of release 0.2 does not say so in its packets.
		return max(m.health, diskImpaired)
	default:
		return m.health
	}
}

// transferTargets returns the other replicas that could lead and are healthier than some limit, the best first.
func (n *Node) transferTargets(rep Replica, caughtUp []process.ID, below health) []process.ID {
	targets := slices.DeleteFunc(slices.Clone(caughtUp), func(id process.ID) bool {
		return id == rep.ID || !slices.Contains(rep.Wanted, id) || !rep.Members.Votes(id) ||
			n.healthOf(NodeOf(id)) >= below
	})
	slices.SortStableFunc(targets, func(a, b process.ID) int {
		a, b = NodeOf(a), NodeOf(b)
		return cmp.Or(cmp.Compare(n.healthOf(a), n.healthOf(b)),
			cmp.Compare(n.meta.Priorities[b], n.meta.Priorities[a]))
	})
	return targets
}

// preferredLeader returns the replica among some targets that should take over a group from this member, or 0. That is
// the one that the directory names. But the directory keeps naming a member that is down, and lags behind a change of
// priorities, so a higher priority overrules it unless an operator has placed the group.
func (n *Node) preferredLeader(r *Range, targets []process.ID) process.ID {
	priorities := n.meta.Priorities
	var candidates []process.ID
	for _, id := range targets {
		node := NodeOf(id)
		switch {
		case !n.isHealthy(node):
		case node == r.Leader && r.Placed:
			return id
		case priorities[node] > priorities[n.Self] && !n.placement.damper.Steady(n.now, node):
		case node == r.Leader:
			candidates = slices.Insert(candidates, 0, node)
		default:
			candidates = append(candidates, node)
		}
	}
	if r.Placed && r.Leader == n.Self {
		return 0
	}
	if node := priorities.Successor(n.Self, candidates); node != 0 {
		return replicaOn(targets, node)
	}
	if slices.Contains(candidates, r.Leader) && priorities[r.Leader] == priorities[n.Self] {
		return replicaOn(targets, r.Leader)
	}
	return 0
}

// transferLeadership hands a group to a healthier member, if there is one. It needs neither a leader epoch nor the
// replica's store, which may be stalled.
func (n *Node) transferLeadership(group uint32, rep Replica) {
	route := n.route(group)
	// A transfer that fails stops writes for an election timeout, so a member that still serves pauses between two.
	if n.placement.health != unavailable && n.now < route.nextTransferAt {
		return
	}
	targets := n.transferTargets(rep, n.healthyReplicas(group, rep), n.placement.health)
	if len(targets) == 0 {
		return
	}
	route.nextTransferAt = n.now + 3*n.ElectionTimeout
	if reason, ok := transferReasons[n.placement.health]; ok {
		n.log("transferring the leadership of a range: "+reason, "range", group, "to", NodeOf(targets[0]))
	}
	n.host.Propose(group, process.Transfer, binary.AppendUvarint(nil, uint64(targets[0])), func(*kv.Result, error) {})
}

// lacksSpace reports whether a group cannot commit without a member whose disk is full.
func (r *Range) lacksSpace(full []process.ID) bool {
	count := 0
	for _, node := range full {
		if r.On(node) != 0 {
			count++
		}
	}
	return count > 0 && len(r.Replicas)-count < quorum.Majority(len(r.Replicas))
}

// refusesForSpace reports whether a write would add data to a range that lacks space. The reserve that is left on
// those disks has to keep reads, deletions and the move of a replica going.
func (n *Node) refusesForSpace(d *Directory, w *write) bool {
	if len(n.placement.full) == 0 {
		return false
	}
	_, puts := w.op.(*kv.Put)
	if t, ok := w.op.(*kv.Txn); ok {
		puts = t.Puts()
	}
	return puts && slices.ContainsFunc(w.ranges(d), func(r Range) bool { return r.lacksSpace(n.placement.full) })
}
