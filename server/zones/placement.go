package zones

import (
	"slices"

	"althing/process"
	"althing/quorum"
)

// A Map has the zones of the members that have one.
type Map map[process.ID]string

// Neighbors counts the other members among some that are in the zone of a member.
func (z Map) Neighbors(id process.ID, among []process.ID) (n int) {
	zone := z[id]
	if zone == "" {
		return 0
	}
	for _, other := range among {
		if other != id && z[other] == zone {
			n++
		}
	}
	return n
}

// Extend adds candidates to the chosen members until there are n, or none is left. Each comes from a zone that has the
// fewest so far, and is the first of those candidates. Starting from none, that minimizes the largest share of a zone.
func (z Map) Extend(chosen, candidates []process.ID, n int) []process.ID {
	chosen, candidates = slices.Clone(chosen), slices.Clone(candidates)
	for len(chosen) < n && len(candidates) > 0 {
		best := 0
		for i, id := range candidates {
			if z.Neighbors(id, chosen) < z.Neighbors(candidates[best], chosen) {
				best = i
			}
		}
		chosen, candidates = append(chosen, candidates[best]), slices.Delete(candidates, best, best+1)
	}
	return chosen
}

// Gain is positive if replacing one of some members by another spreads them more evenly, and negative if less.
func (z Map) Gain(members []process.ID, from, to process.ID) int {
	gain := z.Neighbors(from, members) - z.Neighbors(to, members)
	if z[to] != "" && z[to] == z[from] { // The second count includes from, which leaves.
		gain++
	}
	return gain
}

// Fatal returns a zone without which some members have no majority, or "".
func (z Map) Fatal(members []process.ID) string {
	for _, id := range members {
		if z[id] != "" && len(members)-1-z.Neighbors(id, members) < quorum.Majority(len(members)) {
			return z[id]
		}
	}
	return ""
}
