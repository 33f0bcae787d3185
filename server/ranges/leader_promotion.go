package ranges

import (
	"slices"

	"althing/process"
	"althing/server/zones"
)

// nextPromotion returns the learner to promote now, and the unwanted voter that leaves in the same change; each may be
// 0. That change uses joint consensus. Two separate changes would pass through a group with one more voter, of which
// one zone may have half.
//
// The leader is replaced only if it has a successor, to which it hands over first. Until then, the learner that would
// replace it waits for the other learners, one of which becomes that successor. The last one is promoted alone.
func nextPromotion(z zones.Map, rep Replica, caughtUp []process.ID, hasSuccessor bool) (promoted, replaced process.ID) {
	learners := rep.Members.Learners
	ready := slices.DeleteFunc(slices.Clone(learners), func(id process.ID) bool {
		return !slices.Contains(caughtUp, id)
	})
	for _, id := range ready {
		if voter := voterToReplace(z, rep, caughtUp, id); voter != rep.ID || hasSuccessor {
			return id, voter
		}
	}
	if len(ready) == 0 || len(ready) < len(learners) {
		return 0, 0
	}
	return ready[0], 0
}

// voterToReplace returns the unwanted voter whose place a learner takes: one that is not healthy, or else the one with
// the most neighbors in its zone, and the leader last. Without zones it returns 0.
func voterToReplace(z zones.Map, rep Replica, caughtUp []process.ID, learner process.ID) process.ID {
	if len(z) == 0 {
		return 0
	}
	nodes := []process.ID{NodeOf(learner)}
	for _, v := range rep.Members.Voters {
		nodes = append(nodes, NodeOf(v))
	}
	replaced, most := process.ID(0), -1
	for _, v := range rep.Members.Voters {
		switch neighbors := z.Neighbors(NodeOf(v), nodes); {
		case slices.Contains(rep.Wanted, v):
		case !slices.Contains(caughtUp, v):
			return v
		case neighbors > most, neighbors == most && replaced == rep.ID:
			replaced, most = v, neighbors
		}
	}
	return replaced // The learner is healthy, so the group keeps its number of healthy voters.
}
