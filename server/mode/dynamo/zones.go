package dynamo

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/objects"
	"althing/server/zones"
)

// The member list has a zone only once all members support zones, so the ring can follow it without a check of its own.

// staleLabels returns the labels that would give some members the zones that the member list has for them.
func staleLabels(z *protocol.Zoning, of []process.ID, members []kv.Member) (labels []protocol.Label) {
	for _, r := range members {
		if id := process.ID(r.Replica); slices.Contains(of, id) && z.Zone(id) != r.Zone {
			labels = append(labels, z.Relabel(id, r.Zone))
		}
	}
	return labels
}

// nextLabels returns the stale labels that the ring may take now.
//
// One label replaces at most one owner of each key, as one new member does, so quorums before and after it overlap.
// The next label therefore waits until every member has finished with the previous change. That includes members that
// are down: new owners would not count for pr and pw until these return. An empty store takes all labels at once, so
// that a new cluster is spread over its zones from the start.
func nextLabels(stale []protocol.Label, members []RingMember, holders []process.ID) []protocol.Label {
	busy := func(m RingMember) bool { return !m.Reached || m.Bootstrapping }
	if len(stale) == 0 || pending(members, holders, nil) != "" || slices.ContainsFunc(members, busy) {
		return nil
	}
	if slices.ContainsFunc(members, func(m RingMember) bool { return m.Parts > 0 || m.Hints > 0 }) {
		return stale[:1]
	}
	return stale
}

// alignZones brings the placements of the ring up to date, and its labels one step further.
func (m *Mode) alignZones(ctx context.Context) error {
	if !m.partitioned() || !m.Host.Store.UsesLabels() {
		return nil
	}
	ring, err := m.objects.Ring()
	if err != nil || len(ring.Members) == 0 {
		return err
	}
	agreed, err := m.buckets.Placements()
	if err != nil {
		return err
	}
	change := protocol.Zoning{Placements: slices.DeleteFunc(agreed, func(p protocol.Placement) bool {
		return slices.ContainsFunc(ring.Zoning.Placements, func(q protocol.Placement) bool { return q.Number == p.Number })
	})}
	members := m.Host.Store.Members()
	if stale := staleLabels(&ring.Zoning, ring.Members, members); len(stale) > 0 {
		states := m.survey(ctx, members)
		if now, err := m.objects.Ring(); err != nil || !slices.Equal(now.Zoning.Labels, ring.Zoning.Labels) {
			return err // A change by the previous leader has arrived meanwhile.
		}
		change.Labels = nextLabels(stale, states, ring.Members)
	}
	if len(change.Labels)+len(change.Placements) == 0 {
		return nil
	}
	m.Host.Log.Info("changing the zones of the ring", "labels", change.Labels, "placements", change.Placements)
	return m.objects.Rezone(ctx, change, nil)
}

// pendingZones returns why the ring does not have the zones of the members yet, or "". upgraded says that no member is
// known to run a release without zones, under which --zone has no effect.
func pendingZones(members []RingMember, upgraded bool) string {
	moving, down := 0, ""
	for i := range members {
		m := &members[i]
		if upgraded && m.Reached && m.ConfiguredZone != m.listedZone {
			return fmt.Sprintf("member %s has not published its zone yet, which needs a majority, and at first all "+
				"members", m.Name)
		}
		if !m.Draining && m.Zone != m.listedZone {
			moving++
		}
		if !m.Reached {
			down = m.Name
		}
	}
	switch {
	case moving == 0:
		return ""
	case down != "":
		return fmt.Sprintf("the zones of %d members take effect once all members are up: start or remove %s", moving, down)
	}
	return fmt.Sprintf("the zones of %d members have yet to take effect, one after the other", moving)
}

// supportsZones reports whether no member is known to run a release without zones.
func (m *Mode) supportsZones() bool {
	versions := m.Host.WireVersions()
	return !slices.ContainsFunc(m.Host.Store.Members(), func(r kv.Member) bool {
		version, met := versions[process.ID(r.Replica)]
		return met && version >= 0 && version < etcd.VersionLabels
	})
}

// bucketProperties returns the buckets that have properties of their own, by name.
func (m *Mode) bucketProperties() map[string]objects.Properties {
	all := map[string]objects.Properties{}
	for _, name := range m.buckets.Names() {
		if p, ok := m.buckets.Properties(name); ok {
			all[name] = p
		}
	}
	return all
}

// shortages describes the buckets that have fewer copies in some zone than they declare.
func shortages(ring *protocol.Ring, buckets map[string]objects.Properties) (all []string) {
	reported := map[objects.ZoneCopies]bool{}
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		z := buckets[name].ZoneCopies
		if err := z.Shortage(ring); err != nil && !reported[z] {
			all, reported[z] = append(all, fmt.Sprintf("bucket %s lacks copies: %v", name, err)), true
		}
	}
	return all
}

// ReplicaSets returns the owners of each partition, or the members of a store that has all data everywhere.
func (m *Mode) ReplicaSets() []zones.Set {
	if !m.partitioned() {
		all, _ := m.holders() // A node that has stopped holds nothing.
		return []zones.Set{{Name: "the store", Replicas: all, Quorum: 1}}
	}
	ring, _ := m.objects.Ring() // likewise
	return replicaSets(&ring, m.bucketProperties())
}

// replicaSets returns the owners of each partition for the default replication factor, and for every other one that a
// bucket has. A plain bucket needs a majority of them, as pr and pw do. One with copies per zone needs any: the loss of
// a zone leaves the local quorums of the others whole.
func replicaSets(ring *protocol.Ring, buckets map[string]objects.Properties) (sets []zones.Set) {
	listed := map[protocol.Bucket]bool{}
	add := func(b protocol.Bucket, suffix string) {
		if b.Content = protocol.Siblings; listed[b] {
			return
		}
		listed[b] = true
		for i, owners := range ring.Owners(b) {
			s := zones.Set{Name: fmt.Sprint("partition ", i, suffix), Replicas: owners, Quorum: len(owners)/2 + 1}
			if b.Placement != 0 {
				s.Quorum = 1
			}
			sets = append(sets, s)
		}
	}
	add(protocol.Bucket{Copies: protocol.Copies}, "")
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		if b := buckets[name].Bucket; b.Copies >= 1 && b.Copies <= objects.MaxCopies {
			add(b, " of bucket "+name)
		}
	}
	return sets
}
