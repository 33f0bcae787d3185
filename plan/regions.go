package plan

import (
	"slices"
	"strings"

	"althing/quorum"
)

// needed returns how many voters must be up for writes to continue, after a failover if need be.
func (p *Plan) needed() int {
	c := &p.Configuration
	switch p.system.Kind {
	case lying, partial:
		return c.Quorum
	case ledMajority:
		return max(c.Quorum, c.Election)
	}
	return quorum.Majority(c.Voters)
}

// spareWithout returns how many more nodes may fail after a region is lost; less than 0 if writes stop already.
func (p *Plan) spareWithout(region int) int {
	r, n := p.request, p.Configuration.Voters
	if !p.system.Ranged {
		return n - r.spread(n)[region] - p.needed()
	}
	// All members vote in the meta group. The copies of a range are spread evenly, and any region may get an odd one.
	all, regions := r.Cluster.Nodes, r.inhabited()
	here := r.spread(all)[region]
	return min(all-here-quorum.Majority(all), n-min(here, (n+regions-1)/regions)-p.needed())
}

// criticalRegions returns the regions without which too few voters are left for writes.
func (p *Plan) criticalRegions() (names []string) {
	for i, name := range p.request.Cluster.Regions {
		if p.spareWithout(i) < 0 {
			names = append(names, string(name))
		}
	}
	return names
}

// RegionLoss says in a few words which regions may be lost.
func (p *Plan) RegionLoss() string {
	t, regions := &p.FaultTolerance, p.request.inhabited()
	critical := strings.Join(t.Critical, " or ")
	switch {
	case t.AnyRegion:
		return "any one region"
	case regions < 2:
		return "none: all nodes are in one region"
	case len(t.Critical) == 0:
		return "some keys cannot be read until it is back"
	case len(t.Critical) == 2 && regions == 2:
		return "neither region may be lost: writes stop without " + critical
	case len(t.Critical) == regions:
		return "no region may be lost: writes stop without any one of them"
	}
	return "not " + critical + ": writes stop without it; any one other region may be lost"
}

// regionCourse returns the behaviour and the recovery for the loss of a region, where a quorum decides.
func (p *Plan) regionCourse() course {
	t := &p.FaultTolerance
	if t.AnyRegion {
		return course{"The other regions continue: they have a quorum.",
			"The nodes of the lost region catch up when they are back."}
	}
	c := course{"Without " + strings.Join(t.Critical, " or ") + " there is no quorum: writes stop.",
		"Bring the region back, or restore from a backup; a minority that is forced to continue may lack " +
			"acknowledged writes."}
	if len(t.Critical) < p.request.inhabited() {
		c.Behavior += " Any one other region can be lost."
	} else {
		c.Behavior += " No region can be lost."
	}
	return c
}

// Unmet returns the notes about requirements that the plan does not meet.
func (p *Plan) Unmet() []string {
	other := func(note string) bool { return !strings.Contains(note, " is NOT met") }
	return slices.DeleteFunc(slices.Clone(p.Notes), other)
}

// unmet notes the requirements that no rule refuses, and that this plan does not meet.
func (p *Plan) unmet() {
	r := p.request
	if r.Cluster.SurviveRegion && !p.FaultTolerance.AnyRegion {
		p.note("survive_region is NOT met (loss of a region: " + p.RegionLoss() + "). Add nodes or regions, so " +
			"that no region has half of the nodes or of a key's replicas.")
	}
	if r.Network.AvailableInPartition && p.CAP == "CP" {
		p.note("available_in_partition is NOT met: this plan needs a quorum, so a minority stops. Replicas that " +
			"merge concurrent writes continue on all sides (problem_type: conflict_resolution).")
	}
}
