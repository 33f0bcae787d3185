package sim

import (
	"slices"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
)

// In an open network nobody changes the group. Miners start and stop by themselves, founders among them.
const (
	// maxMiners bounds those that run at one time, and maxMinerIDs those of a whole run: they find each other by
	// trying these IDs.
	maxMiners, maxMinerIDs = 12, 32
	// leastMiners is how many honest ones stay. They outweigh a Byzantine one with its twin.
	leastMiners = 3
)

// miners returns the honest replicas that have not left.
func (s *sim) miners() (all []process.ID) {
	for i := range s.w.Replicas() {
		if id := process.ID(i + 1); !s.w.Gone(id) && !s.w.Lies(id) {
			all = append(all, id)
		}
	}
	return all
}

// churn lets a miner join or leave.
func (s *sim) churn() {
	o, miners := &s.operator, s.miners()
	if s.settling.on {
		return
	}
	if len(miners) > leastMiners && o.Chance(500_000) {
		s.leave(rng.Pick(&o.Source, miners[:1+o.Below(len(miners))]), miners) // Rather an old one.
	} else if len(miners) < maxMiners && s.w.Replicas() < maxMinerIDs && s.join(process.ID(s.w.Replicas()+1)) {
		s.counts["join"]++
	}
}

// leave stops a miner for good, if another one serves with the same state. Otherwise nobody would notice that its
// commits are undone, and the clients' history could not be judged.
func (s *sim) leave(id process.ID, miners []process.ID) {
	if !slices.ContainsFunc(miners, func(o process.ID) bool {
		return o != id && s.w.Status(o).Leader != 0 && s.w.Converged([]process.ID{id, o})
	}) {
		return
	}
	s.forget(id)
	s.do(&schedule.Action{Kind: schedule.LoseDisk, Node: id})
	if s.counts["leave"]++; int(id) <= s.plan.nodes {
		s.counts["founder left"]++
	}
}

// watchReplay has a replica restarted soon that needs its application reset.
func (s *sim) watchReplay(id process.ID) {
	if p, ok := s.w.Process(id).(process.Replayer); ok && p.NeedsReplay() {
		n := s.node(id)
		at := s.now + 1 + n.disk.Around(s.plan.sync)
		s.heap.Push(eventqueue.Event{At: at, Kind: evReplay, Node: uint16(id), Arg: n.life})
	}
}

func (s *sim) replay(e *eventqueue.Event) {
	id := process.ID(e.Node)
	if e.Arg != s.node(id).life || !s.w.Up(id) || s.putOff(e) {
		return
	}
	s.counts["replay"]++
	s.forget(id)
	s.do(&schedule.Action{Kind: schedule.Crash, Node: id, N: s.node(id).disk.Below(s.w.Unsynced(id) + 1)})
	s.do(&schedule.Action{Kind: schedule.Restart, Node: id})
}
