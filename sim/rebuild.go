package sim

import (
	"slices"

	"althing/process"
	"althing/sim/rng"
	"althing/sim/schedule"
	"althing/world"
)

// damageRebuilder draws a fault for the disk of a stopped process.Rebuilder. Nothing protects the last copy of a write:
// the protocol's monitor checks that no replica drops a write which has survived.
func (s *sim) damageRebuilder(id process.ID, d *rng.Source) {
	n := s.w.Damageable(id)
	var x world.Damage
	if n > 0 && d.Chance(500_000) {
		x.First = rng.Pick(d, []int{0, n - 1, d.Below(n), d.Below(n)})
		x.Count = rng.Pick(d, []int{1, n - x.First, 1 + d.Below(n-x.First)})
	}
	if x.Count == 0 || d.Chance(500_000) {
		if x.State = d.Chance(300_000); !x.State {
			x.Keys = uint8(d.Uint64())
		}
	}
	if s.violation == nil && s.do(&schedule.Action{Kind: schedule.Damage, Node: id, Damage: x}) {
		s.counts["damage"]++
	}
}

// rebuilt reports whether all members have finished their repairs.
func (s *sim) rebuilt() bool {
	return !s.plan.damage.rebuilds || !slices.ContainsFunc(s.agreeing(), s.w.Rebuilding)
}
