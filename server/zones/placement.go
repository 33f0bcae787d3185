package zones

import (
	"cmp"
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

// Size counts the members of a zone.
func (z Map) Size(zone string) (n int) {
	for _, other := range z {
		if other == zone {
			n++
		}
	}
	return n
}

// compare orders two members as the next one of a set that has some, and is to have n. The better one is less: that
// whose zone has fewer of the set. If the set would depend on either zone, it is that of the larger zone, so that all
// sets depend on the same one. That is also the first zone on which the meta group depends. Sets of one or two depend
// on every member, and are not crowded into a zone for that.
func (z Map) compare(a, b process.ID, set []process.ID, n int) int {
	x, y := z.Neighbors(a, set), z.Neighbors(b, set)
	if x != y || x == 0 || n-1-x >= quorum.Majority(n) {
		return cmp.Compare(x, y)
	}
	return cmp.Compare(z.Size(z[b]), z.Size(z[a]))
}

// Extend adds candidates to the chosen members until there are n, or none is left. Each is the first of the best, and
// so comes from a zone that has the fewest so far. Starting from none, that minimizes the largest share of a zone.
func (z Map) Extend(chosen, candidates []process.ID, n int) []process.ID {
	chosen, candidates = slices.Clone(chosen), slices.Clone(candidates)
	for len(chosen) < n && len(candidates) > 0 {
		best := 0
		for i, id := range candidates {
			if z.compare(id, candidates[best], chosen, n) < 0 {
				best = i
			}
		}
		chosen, candidates = append(chosen, candidates[best]), slices.Delete(candidates, best, best+1)
	}
	return chosen
}

// Gain is positive if replacing one of some members by another improves their placement, and negative if it worsens it.
// A more even spread outweighs a dependence on a larger zone.
func (z Map) Gain(members []process.ID, from, to process.ID) int {
	rest := slices.DeleteFunc(slices.Clone(members), func(id process.ID) bool { return id == from })
	return z.Neighbors(from, rest) - z.Neighbors(to, rest) + z.compare(from, to, rest, len(members))
}

// Needs reports whether some members have no majority without a zone.
func (z Map) Needs(members []process.ID, zone string) bool {
	others := slices.DeleteFunc(slices.Clone(members), func(id process.ID) bool { return z[id] == zone })
	return len(others) < quorum.Majority(len(members))
}

// Fatal returns a zone without which some members have no majority, or "".
func (z Map) Fatal(members []process.ID) string {
	for _, id := range members {
		if z[id] != "" && z.Needs(members, z[id]) {
			return z[id]
		}
	}
	return ""
}
