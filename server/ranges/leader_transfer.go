package ranges

import (
	"cmp"
	"encoding/binary"
	"slices"

	"althing/process"
	"althing/quorum"
	"althing/server/kv"
)

// A handicap is a reason for a member not to lead. A leader hands its groups to replicas on members with a lower one.
// Packets carry these numbers.
type handicap uint8

const (
	healthy handicap = iota
	// stranded: the member has no link to the home group's leader, so its directory falls behind.
	stranded
	// diskFull: its stores may stall while it still sends heartbeats, so that no election would replace it.
	diskFull
	// unfit: it stops, does not know the uncertainty of its clock, or is not heard from. It serves no group.
	unfit
)

// ownHandicap returns the handicap of this member.
func (n *Node) ownHandicap() handicap {
	switch {
	case n.keeper.retired || n.byClock() && !n.clockKnown():
		return unfit
	case n.host.Full(n.Self):
		return diskFull
	case n.now-n.links.homeSeenAt > 3*n.Patience: // An election in the home group takes less.
		return stranded
	}
	return healthy
}

// handicapOf returns the handicap of any member.
func (n *Node) handicapOf(node process.ID) handicap {
	if node == n.Self {
		return n.keeper.handicap
	}
	switch m := n.keeper.members[node]; {
	case m.until <= n.now || !n.reaches(node):
		return unfit
	case n.host.Full(node): // A member of release 0.2 does not say so in its packets.
		return max(m.handicap, diskFull)
	default:
		return m.handicap
	}
}

// heirs returns the other replicas that could lead and have a handicap below some limit, the best first.
func (n *Node) heirs(rep Replica, well []process.ID, below handicap) []process.ID {
	heirs := slices.DeleteFunc(slices.Clone(well), func(id process.ID) bool {
		return id == rep.ID || !slices.Contains(rep.Wanted, id) || !rep.Members.Votes(id) ||
			n.handicapOf(NodeOf(id)) >= below
	})
	slices.SortStableFunc(heirs, func(a, b process.ID) int {
		return cmp.Compare(n.handicapOf(NodeOf(a)), n.handicapOf(NodeOf(b)))
	})
	return heirs
}

// abdicate hands over the leadership of a group if another member has a lower handicap. It needs neither a reign nor
// the replica's store, which may be stalled.
func (n *Node) abdicate(group uint32, rep Replica) {
	route := n.route(group)
	// A transfer that fails stops writes for an election timeout, so a member that still serves pauses between two.
	if n.keeper.handicap != unfit && n.now < route.abdicateAt {
		return
	}
	heirs := n.heirs(rep, n.wellReplicas(group, rep), n.keeper.handicap)
	if len(heirs) == 0 {
		return
	}
	route.abdicateAt = n.now + 3*n.Patience
	n.host.Propose(group, process.Transfer, binary.AppendUvarint(nil, uint64(heirs[0])), func(*kv.Result, error) {})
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
	if len(n.keeper.full) == 0 {
		return false
	}
	_, puts := w.op.(*kv.Put)
	if t, ok := w.op.(*kv.Txn); ok {
		puts = t.Puts()
	}
	return puts && slices.ContainsFunc(w.ranges(d), func(r Range) bool { return r.lacksSpace(n.keeper.full) })
}
