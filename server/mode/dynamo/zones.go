package dynamo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/member/deploy"
	"althing/server/objects"
	"althing/server/zones"
)

// staleLabels returns the labels that would give some members the zones that the member list has for them.
func staleLabels(z *protocol.Zoning, of []process.ID, members []kv.Member) (labels []protocol.Label) {
	for _, r := range members {
		if id := process.ID(r.Replica); slices.Contains(of, id) && z.Zone(id) != r.Zone {
			labels = append(labels, z.Relabel(id, r.Zone))
		}
	}
	return labels
}

// missingPlacements returns the agreed placements that a ring lacks, which is normal only after a restore.
func missingPlacements(z *protocol.Zoning, agreed []protocol.Placement) []protocol.Placement {
	return slices.DeleteFunc(slices.Clone(agreed), func(p protocol.Placement) bool {
		return slices.ContainsFunc(z.Placements, func(q protocol.Placement) bool { return q.Number == p.Number })
	})
}

// joinZoning returns what a ring takes together with new members. They bring their zones along, so that their data move
// only once. And a restored ring takes its placements now at the latest: a member that learned of one after it had
// joined would take it for new and empty, and count for pr without having its keys.
func joinZoning(
	ring *protocol.Ring, want []process.ID, members []kv.Member, agreed []protocol.Placement,
) protocol.Zoning {
	present := func(id process.ID) bool { return slices.Contains(ring.Members, id) }
	added := slices.DeleteFunc(slices.Clone(want), present)
	if len(added) == 0 {
		return protocol.Zoning{}
	}
	z := &ring.Zoning
	return protocol.Zoning{Labels: staleLabels(z, added, members), Placements: missingPlacements(z, agreed)}
}

// nextZoning returns the part of what the ring lacks that it may take now.
//
// One label replaces at most one owner of each key, as one new member does, so quorums before and after it overlap.
// The next label therefore waits until every member has finished with the previous change. That includes members that
// are down: new owners would not count for pr and pw until these return. A new cluster takes all labels at once, while
// no member has a key, or each has all keys of a backup.
//
// Placements come last, so that their keys move only once; but see joinZoning.
func nextZoning(lacks protocol.Zoning, members []RingMember, holders []process.ID) protocol.Zoning {
	all := func(f func(m RingMember) bool) bool {
		return !slices.ContainsFunc(members, func(m RingMember) bool { return !f(m) })
	}
	switch {
	case !all(func(m RingMember) bool { return m.Reached && m.ConfiguredZone == m.listedZone }):
		return protocol.Zoning{}
	case len(lacks.Labels) == 0, all(func(m RingMember) bool { return m.Restored && m.Zoning == 0 }):
		return lacks
	case pending(members, holders, nil) != "" || !all(func(m RingMember) bool { return !m.Bootstrapping }):
		return protocol.Zoning{}
	case all(func(m RingMember) bool { return m.Parts == 0 && m.Hints == 0 }):
		return lacks
	}
	return protocol.Zoning{Labels: lacks.Labels[:1]}
}

// alignZones brings the labels and placements of the ring one step closer to the agreed ones. The member list has a
// zone only once all members support zones.
func (m *Mode) alignZones(ctx context.Context) error {
	if !m.partitioned() {
		return nil
	}
	ring, err := m.objects.Ring()
	if err != nil || len(ring.Members) == 0 {
		return err
	}
	agreed, err := m.buckets.Placements()
	members := m.Host.Store.Members()
	lacks := protocol.Zoning{Labels: staleLabels(&ring.Zoning, ring.Members, members),
		Placements: missingPlacements(&ring.Zoning, agreed)}
	if err != nil || len(lacks.Labels)+len(lacks.Placements) == 0 || !m.supportsZones() {
		return err
	}
	next := nextZoning(lacks, m.survey(ctx, members), ring.Members)
	if len(next.Labels)+len(next.Placements) == 0 {
		return nil
	}
	if now, err := m.objects.Ring(); err != nil || !slices.Equal(now.Zoning.Labels, ring.Zoning.Labels) {
		return err // A change by the previous leader has arrived during the survey.
	}
	m.Host.Log.Info("changing the ring's zones", "labels", next.Labels, "placements", next.Placements)
	return m.objects.Rezone(ctx, next, nil)
}

// pendingZones returns why the ring does not have the zones of the members yet, or lacks some placements; or "".
func pendingZones(members []RingMember, placements int) string {
	moving, down := 0, ""
	for i := range members {
		m := &members[i]
		if m.Reached && m.ConfiguredZone != m.listedZone {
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
	case moving+placements == 0:
		return ""
	case down != "":
		return waitsForMember(down)
	case moving == 0:
		return "the copies per zone of some buckets have yet to take effect"
	}
	return fmt.Sprintf("the zones of %d of %d members have yet to take effect", moving, len(members))
}

// supportsZones reports whether no member is known to run a release without zones, under which --zone has no
// effect.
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

// maxNamedBuckets bounds the names in the description of one shortage.
const maxNamedBuckets = 10

// shortages describes each declaration that has more copies in some zone than members, with the buckets that use it.
func shortages(ring *protocol.Ring, buckets map[string]objects.Properties) (all []string) {
	users := map[objects.ZoneCopies][]string{}
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		z := buckets[name].ZoneCopies
		users[z] = append(users[z], name)
	}
	for _, z := range slices.Sorted(maps.Keys(users)) {
		err := z.Shortage(ring)
		if err == nil {
			continue
		}
		text, copies := fmt.Sprintf("%s: %v", lackCopies(users[z]), err), z.Map()
		if !slices.ContainsFunc(ring.Members, func(id process.ID) bool { return copies[ring.Zoning.Zone(id)] > 0 }) {
			text += "; meanwhile other members hold the keys, and local_quorum is a majority of all their replicas"
		}
		all = append(all, text)
	}
	return all
}

func lackCopies(buckets []string) string {
	switch more := len(buckets) - maxNamedBuckets; {
	case len(buckets) == 1:
		return "bucket " + buckets[0] + " lacks copies"
	case more > 0:
		return fmt.Sprintf("buckets %s and %d more lack copies", strings.Join(buckets[:maxNamedBuckets], ", "), more)
	}
	return "buckets " + strings.Join(buckets, ", ") + " lack copies"
}

// ZoneProblems reports the shortages of buckets, and whether this member's label waits for a member that is down.
func (m *Mode) ZoneProblems() (p deploy.ZoneProblems) {
	if !m.partitioned() {
		return p
	}
	h := m.Host
	ring, err := m.objects.Ring()
	if err != nil || len(ring.Members) == 0 { // The node has stopped, or has not joined yet.
		return p
	}
	p.Shortages = shortages(&ring, m.bucketProperties())
	if len(staleLabels(&ring.Zoning, []process.ID{h.Self.Replica()}, h.Store.Members())) == 0 {
		return p
	}
	if report, err := m.objects.Report(); err == nil && len(report.Down) > 0 {
		p.Pending = waitsForMember(h.Names()[report.Down[0]])
	}
	return p
}

func waitsForMember(name string) string {
	return "zones take effect only while all members are up: start or remove member " + name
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
