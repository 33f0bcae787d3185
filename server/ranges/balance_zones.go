package ranges

import (
	"fmt"
	"slices"

	"althing/process"
	"althing/quorum"
	"althing/server/zones"
)

// A relocation replaces one replica of a group.
type relocation struct {
	r        *Range
	from, to process.ID
}

func (m relocation) begin() {
	nodes := m.r.Nodes()
	nodes[slices.Index(nodes, m.from)] = m.to
	_ = m.r.assign(nodes) // Without an ID for the replica, the group stays as it is.
}

// spreadZones moves replicas to zones that have at least two fewer of their group, and a majority that must be in
// one zone to the largest. Groups that would not survive the loss of a zone go first.
func (b *balancer) spreadZones() {
	if len(b.Zones) == 0 {
		return
	}
	spare := b.byLoad(nil)
	for _, urgent := range []bool{true, false} {
		for i := range b.Groups {
			r := &b.Groups[i]
			if r.Placed || !b.idle(r) || (b.Zones.Fatal(r.Nodes()) != "") != urgent {
				continue
			}
			if m, ok := b.bestSpread(r, spare); ok && b.moves() < maxMoves {
				m.begin()
				spare = b.byLoad(nil)
			}
		}
	}
}

// bestSpread returns the relocation to one of some members that spreads a group most, if there is one. Among equals it
// takes the first target, and the replica that rank puts last.
func (b *balancer) bestSpread(r *Range, targets []process.ID) (best relocation, ok bool) {
	nodes, most := r.Nodes(), 0
	for _, to := range targets {
		if slices.Contains(nodes, to) || !r.canAdd(to) {
			continue
		}
		for _, from := range nodes {
			gain := b.Zones.Gain(nodes, from, to)
			if gain > most || gain == most && to == best.to && b.rank(r, from) > b.rank(r, best.from) {
				best, most = relocation{r, from, to}, gain
			}
		}
	}
	return best, most > 0
}

// CheckSpread returns an error if a group on some members would not survive the loss of a zone, although it could on as
// many others: those would depend on no zone, or on a larger one.
func (d *Directory) CheckSpread(nodes, members []process.ID, z zones.Map) error {
	members = slices.DeleteFunc(usable(members), func(id process.ID) bool { return slices.Contains(d.Draining, id) })
	zone, best := z.Fatal(nodes), z.Extend(nil, members, len(nodes))
	if zone == "" || z.Needs(best, zone) {
		return nil
	}
	advice := "choose members in more zones"
	if other := z.Fatal(best); other != "" {
		if len(nodes) <= 2 || z.Size(other) <= z.Size(zone) {
			return nil
		}
		advice = "choose more members in the larger zone " + other
	}
	return fmt.Errorf("on these members the range would not survive the loss of zone %s: %s, or add --ignore-zones",
		zone, advice)
}

// ReplicaSets returns the groups, for zones.Survey. A group that moves is listed with the members that are to have it.
func (d *Directory) ReplicaSets() []zones.Set {
	sets := make([]zones.Set, 0, len(d.Groups))
	for i := range d.Groups {
		r := &d.Groups[i]
		name := fmt.Sprint("range ", r.Group)
		if i == 0 {
			if name = "the sequencer"; d.Clock {
				continue
			}
		}
		sets = append(sets, zones.Set{Name: name, Replicas: r.Nodes(), Quorum: quorum.Majority(len(r.Replicas))})
	}
	return sets
}
