package node

import (
	"slices"

	"althing/process"
)

// suspect tells the groups that a peer seems to be down; see transport.Config.Unreachable.
func (n *Node) suspect(id process.ID) {
	// Only a process that is configured for leases knows that it must keep its promise to the leader.
	bound := !n.o.Config.Lease && n.o.MayUseLeases != nil && n.o.MayUseLeases(id)
	for g := range n.all {
		if !g.suspects || bound && !g.dynamic {
			continue
		}
		g.enqueue(func(in *inbox) {
			if !slices.Contains(in.suspected, id) {
				in.suspected = append(in.suspected, id)
			}
		})
	}
}

// stepSuspicions passes the suspicions to the process. It follows the messages of the same turn, because the last ones
// of a dead leader would otherwise end the suspicion.
func (g *Group) stepSuspicions(ids []process.ID) {
	for _, id := range ids {
		g.step(process.Input{Kind: process.Suspect, From: id})
	}
}
