package sim

import (
	"slices"

	"althing/process"
	"althing/quorum"
	"althing/sim/rng"
	"althing/sim/schedule"
)

// An outage is one step of a rolling restart, which random faults rarely produce: a replica is down for most of a run
// while the others make progress, and then f others stop just as it returns. The group then needs the vote of a replica
// that has only just caught up.

// outageChance is the share of seeds with an outage, in parts per million.
const outageChance = 125_000

// drawOutage decides whether a Byzantine fault-tolerant group without Byzantine replicas has an outage, and of whom.
func (s *sim) drawOutage() {
	o, p, d := &s.opt, &s.plan, rng.New(s.opt.Seed, outageStream)
	if !s.lying || s.mines || o.Liars > 0 || o.Whole || o.meter != nil || !(o.Faults &^ o.off).Has(Crash) ||
		quorum.MostFaults(p.nodes, quorum.Byzantine) == 0 || !d.Chance(outageChance) {
		return
	}
	p.absent = process.ID(1 + d.Below(p.nodes))
	p.faults &= Compact | Reorder | Duplicate // Any other fault would stop the remaining quorum.
	p.loss, p.tail, p.targeted, p.pace = 0, 0, targetedFaults{}, 0
}

// beginOutage stops the absent replica. It restarts when the faults end.
func (s *sim) beginOutage() {
	s.forget(s.plan.absent)
	s.do(&schedule.Action{Kind: schedule.Crash, Node: s.plan.absent})
	s.counts["outage"]++
}

// endOutage chooses the replicas that stop when the absent one returns.
func (s *sim) endOutage() {
	out := &s.settling.out
	for len(*out) < quorum.MostFaults(s.plan.nodes, quorum.Byzantine) {
		if id := process.ID(1 + s.settle.Below(s.plan.nodes)); id != s.plan.absent && !slices.Contains(*out, id) {
			*out = append(*out, id)
		}
	}
}
