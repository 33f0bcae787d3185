package dynamo

import (
	"cmp"
	"maps"
	"slices"

	"althing/process"
)

// A topology says where the copies of each place belong. It is a function of the members and the zoning, and is never
// modified.
type topology struct {
	walks  ring                  // the preference order of each partition, spread over the zones
	zones  map[process.ID]string // of the members that have one
	placed map[int]ring          // by placement: the owners of each partition
	digest uint64                // of the zoning; 0: no member has ever had a zone

	staffed map[int][]string // by placement: those of its zones that have members
}

func newTopology(partitions int, members []process.ID, z Zoning) topology {
	t := topology{walks: newRing(partitions, members), digest: z.digest()}
	if z.empty() {
		return t
	}
	t.zones, t.placed, t.staffed = map[process.ID]string{}, map[int]ring{}, map[int][]string{}
	for _, l := range z.Labels {
		if l.Zone != "" && slices.Contains(members, l.ID) {
			t.zones[l.ID] = l.Zone
		}
	}
	for _, walk := range t.walks {
		t.spread(walk)
	}
	for i := range z.Placements {
		p := &z.Placements[i]
		t.placed[p.Number], t.staffed[p.Number] = t.place(p), t.staffedZones(p)
	}
	return t
}

// staffedZones returns the zones of a placement that have members.
func (t *topology) staffedZones(p *Placement) (zones []string) {
	present := slices.Collect(maps.Values(t.zones))
	for _, z := range p.Zones {
		if slices.Contains(present, z.Zone) {
			zones = append(zones, z.Zone)
		}
	}
	return zones
}

// spread reorders a walk into rounds: the first node of each zone, then the second of each, and so on. Within a round,
// the order stays. A node without a zone is alone in one. So, for every N, no choice of N nodes has fewer in its
// fullest zone than the first N. A node that joins, leaves or changes its zone replaces at most one of the first N.
func (t *topology) spread(walk []process.ID) {
	round, count := make(map[process.ID]int, len(walk)), map[string]int{}
	for _, id := range walk {
		if zone := t.zones[id]; zone != "" {
			round[id] = count[zone]
			count[zone]++
		}
	}
	slices.SortStableFunc(walk, func(a, b process.ID) int { return cmp.Compare(round[a], round[b]) })
}

// minPlacedCopies is how far the copies of a placement may shrink with its zones: one lost disk must not lose a key.
const minPlacedCopies = 2

// place returns the owners of each partition under a placement: the first nodes of each of its zones, or all that a
// zone has. Other nodes make up for these only below minPlacedCopies. If none of its zones has a member, as after a
// restore without labels, the keys are placed like those of a plain bucket.
func (t *topology) place(p *Placement) ring {
	owners := make(ring, len(t.walks))
	for i, walk := range t.walks {
		open := map[string]int{}
		for _, z := range p.Zones {
			open[z.Zone] = z.Copies
		}
		for _, id := range walk {
			if zone := t.zones[id]; open[zone] > 0 {
				open[zone]--
				owners[i] = append(owners[i], id)
			}
		}
		least := min(minPlacedCopies, p.Copies())
		if len(owners[i]) == 0 {
			least = p.Copies()
		}
		for _, id := range walk {
			if len(owners[i]) < least && !slices.Contains(owners[i], id) {
				owners[i] = append(owners[i], id)
			}
		}
	}
	return owners
}

// zoned reports whether any member has or had a zone.
func (t *topology) zoned() bool { return t.digest != 0 }

// together reports whether two nodes are in one zone.
func (t *topology) together(a, b process.ID) bool {
	return t.zones[a] != "" && t.zones[a] == t.zones[b]
}

// owners returns the nodes that are to hold the keys of a place. There are none if its placement is not known yet.
func (t *topology) owners(p place) []process.ID {
	if p.placement() == 0 {
		return t.walks.owners(p)
	}
	if owners := t.placed[p.placement()]; p.partition() < len(owners) {
		return owners[p.partition()]
	}
	return nil
}

// prefer returns where the copies of a place are now: at the owners that are up, and then at fallbacks.
func (t *topology) prefer(p place, up func(process.ID) bool) []slot {
	if !t.zoned() && p.placement() == 0 {
		return prefer(t.walks[p.partition()], p.copies(), up)
	}
	owners := t.owners(p)
	list, holders := make([]slot, 0, len(owners)), make([]process.ID, 0, maxCopies)
	for _, id := range owners {
		if up(id) {
			list, holders = append(list, slot{id, id}), append(holders, id)
		}
	}
	free := func(id process.ID) bool { return up(id) && !slices.Contains(holders, id) }
	for _, owner := range owners {
		if up(owner) {
			continue
		}
		if id := t.fallback(p, owner, holders, free); id != 0 {
			list, holders = append(list, slot{id, owner}), append(holders, id)
		}
	}
	return list
}

// fallback returns the free node that is to hold the copy of an owner; 0 if there is none. It is the first of the walk
// among those whose zone has the fewest of the holders. Under a placement, a copy never leaves its zone.
func (t *topology) fallback(p place, owner process.ID, holders []process.ID, free func(process.ID) bool) process.ID {
	best, fewest := process.ID(0), 0
	for _, id := range t.walks[p.partition()] {
		if !free(id) || p.placement() != 0 && !t.together(id, owner) {
			continue
		}
		if n := t.neighbors(id, holders); best == 0 || n < fewest {
			best, fewest = id, n
		}
	}
	return best
}

// neighbors counts the nodes that are in the zone of id.
func (t *topology) neighbors(id process.ID, nodes []process.ID) (n int) {
	for _, other := range nodes {
		if t.together(id, other) {
			n++
		}
	}
	return n
}

// Owners returns the nodes that are to hold each partition of a bucket's keys, in a ring of Partitions.
func (m *Ring) Owners(b Bucket) [][]process.ID {
	t, all := newTopology(Partitions, m.Members, m.Zoning), make([][]process.ID, Partitions)
	for i := range all {
		all[i] = slices.Clone(t.owners(b.place(i)))
	}
	return all
}
