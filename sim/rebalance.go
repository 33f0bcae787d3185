package sim

import (
	"slices"

	"althing/process"
	"althing/sim/rng"
)

// partitioned reports whether the replicas are a store in which each key has its own owners. Its bugs hide in changes
// of ownership, so the operator treats it differently from a replicated log.
func (s *sim) partitioned() bool { return s.store && s.choosy && s.opt.meter == nil }

// rebalances reports whether this run adds and removes live members of a partitioned store. Runs that lose disks do
// not: see loseDisk.
func (s *sim) rebalances() bool {
	return s.partitioned() && s.plan.faults.Has(Members) && !s.plan.losesReplicas()
}

// rebalance adds one member to g or removes one, and reports whether it did. A replacement is thus two changes with
// time between them, as in a real cluster, and a replica may own a partition only for that time.
//
// Each change also draws the keys that nobody writes until the next one. A real store is mostly such cold keys, and
// their records keep state from an earlier ring that any write would erase.
func (s *sim) rebalance(g *process.Group) bool {
	o, random := &s.operator, s.rebalances() && !s.settling.on
	lost := slices.IndexFunc(g.Voters, s.w.Gone)
	switch n := len(g.Voters); {
	case lost >= 0:
		if n == 1 {
			return false
		}
		remove(g, g.Voters[lost])
	case random && n > 2 && (n > s.plan.nodes || n >= s.plan.nodes-1 && o.Chance(500_000)):
		// No log orders the changes, so concurrent removals could empty the group. The oldest member therefore stays.
		remove(g, rng.Pick(&o.Source, g.Voters[1:]))
	case !random && (o.lost == 0 || n >= s.plan.nodes), !s.admit(g):
		o.cold = 0
		return false
	}
	o.cold = o.Uint64()
	return true
}

// cold reports whether clients only read a key for now.
func (s *sim) cold(key int) bool { return !s.settling.on && s.operator.cold>>key&1 != 0 }

// converged reports whether the replicas have reached their final state. After rebalancing, all members must also have
// the same ring, and removed replicas must have handed off their data.
func (s *sim) converged() bool {
	ids := s.agreeing()
	if s.approves && s.operator.asked > 0 && !s.regrouped(ids) {
		return false
	}
	if !s.rebalances() || s.operator.asked == 0 {
		return s.w.Converged(ids)
	}
	epoch := s.w.Status(ids[0]).Epoch
	if slices.ContainsFunc(ids, func(id process.ID) bool { return s.w.Status(id).Epoch != epoch }) {
		return false
	}
	all := make([]process.ID, s.w.Replicas())
	for i := range all {
		all[i] = process.ID(i + 1)
	}
	return s.w.Converged(all)
}
