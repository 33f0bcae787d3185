package prove

import (
	"slices"

	"althing/plan"
	"althing/process"
	"althing/protocol/dynamo"
)

// zoneLosses returns a run for the loss of each zone of dynamo's ring. The scenario itself loses only a largest one.
func zoneLosses(s *subject, seed uint64) (runs []run) {
	if s == nil {
		return nil
	}
	for zone := range s.zones {
		t := trial(s.plan, plan.RegionLoss, seed)
		t.Lose = zone + 1
		runs = append(runs, run{of: s, scenario: plan.RegionLoss, trial: t})
	}
	return runs
}

// lostRegion returns the name of the region that a run of zoneLosses stops.
func (r *run) lostRegion() string { return r.of.plan.Region(r.trial.Lose - 1) }

// copiesLeft returns the least number of owners that any key keeps in a run of zoneLosses. The run alone does not show
// that, because fallbacks answer for owners that are down.
func (r *run) copiesLeft() int {
	ring := dynamo.Ring{Zoning: dynamo.Striped(r.trial.Nodes, r.of.zones)}
	for _, l := range ring.Zoning.Labels {
		ring.Members = append(ring.Members, l.ID)
	}
	least := dynamo.Copies
	if nrw := r.of.plan.NRW; nrw != nil {
		least = nrw.N
	}
	for _, owners := range ring.Owners(dynamo.Bucket{Copies: least}) {
		left := slices.DeleteFunc(owners, func(id process.ID) bool { return int(id-1)%r.of.zones+1 == r.trial.Lose })
		least = min(least, len(left))
	}
	return least
}
