package sim

import (
	"slices"
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
)

// liePeriod is how long a twin deals with the same replicas: some lies are told within one
// view, and some over several.
const liePeriod = 200 * time.Millisecond

// startLiars chooses the Byzantine replicas, and gives them twins, an adversary, or both.
func (s *sim) startLiars() {
	d := rng.New(s.opt.Seed, liarStream)
	var liars []process.ID
	for len(liars) < s.plan.liars && s.violation == nil {
		id := process.ID(1 + d.Below(s.plan.nodes))
		if slices.Contains(liars, id) {
			continue
		}
		liars = append(liars, id)
		s.counts["liar"]++
		if s.plan.attack.twins {
			s.grow()
			s.do(&schedule.Action{Kind: schedule.Twin, Node: process.ID(len(s.nodes)), Peer: id})
			s.relapseLater(process.ID(len(s.nodes)), &d)
		}
	}
	s.startAdversary(liars)
}

// relapseEvery is the mean time between two restarts of a twin.
const relapseEvery = time.Second

func (s *sim) relapseLater(twin process.ID, d *rng.Source) {
	s.heap.Push(eventqueue.Event{At: s.now + d.Around(relapseEvery), Kind: evRelapse, Node: uint16(twin)})
}

// relapse restarts a twin. It goes on from an older state, with the certificates of that time; see world.World.Twin.
func (s *sim) relapse(twin process.ID) {
	s.relapseLater(twin, &s.node(twin).disk)
	if s.w.Up(twin) {
		s.forget(twin)
		s.do(&schedule.Action{Kind: schedule.Crash, Node: twin})
		s.do(&schedule.Action{Kind: schedule.Restart, Node: twin})
		s.counts["relapse"]++
	}
}

// meet reports whether a message passes between two replicas. A replica deals with one of two
// twins at a time, or with both, or with neither: then the liar is silent to it alone. This
// goes on when all other faults have ended.
func (s *sim) meet(a, b process.ID) bool {
	if s.plan.liars == 0 || !s.plan.attack.twins || s.w.Lies(a) == s.w.Lies(b) {
		return true
	}
	if s.w.Lies(b) {
		a, b = b, a
	}
	name := s.w.Name(a)
	d := rng.New(s.opt.Seed, liarStream+uint64(name)<<8+uint64(b)+uint64(s.now/liePeriod)<<16)
	switch d.Below(8) {
	case 0:
		return false
	case 1:
		return true
	case 2, 3, 4:
		return a == name
	}
	return a != name
}
