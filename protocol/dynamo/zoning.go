package dynamo

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/partition"
	"althing/process"
)

const (
	// MaxPlacements bounds the distinct placements of a cluster. They share the lowest byte of a place with the plain
	// numbers of copies.
	MaxPlacements = 255 - maxCopies
	// maxZoneName bounds the name of a zone, in bytes.
	maxZoneName = 255
)

// A Zoning is what a ring knows of zones. Like the members it only grows, so changes commute. Its slices are never
// modified.
type Zoning struct {
	Labels     []Label     // ascending by ID
	Placements []Placement // ascending by number
}

// A Label puts a node into a zone. Of two labels of a node, the one with the higher version holds.
type Label struct {
	ID      process.ID
	Version uint64
	Zone    string // empty: the label was removed
}

// A Placement declares how many copies of a key each zone holds. Keys name it by its number, from 1 to MaxPlacements,
// which the host must never give to another declaration. See Bucket.
type Placement struct {
	Number int
	Zones  []ZoneCopies // ascending by zone
}

// ZoneCopies is the number of copies in one zone.
type ZoneCopies struct {
	Zone   string
	Copies int
}

// Copies returns the number of copies in all zones.
func (p *Placement) Copies() (n int) {
	for _, z := range p.Zones {
		n += z.Copies
	}
	return n
}

func (z *Zoning) empty() bool { return len(z.Labels)+len(z.Placements) == 0 }

func (z *Zoning) label(id process.ID) Label {
	if i := slices.IndexFunc(z.Labels, func(l Label) bool { return l.ID == id }); i >= 0 {
		return z.Labels[i]
	}
	return Label{ID: id}
}

// Zone returns the zone of a node, or "".
func (z *Zoning) Zone(id process.ID) string { return z.label(id).Zone }

// Relabel returns the label that moves a node into a zone.
func (z *Zoning) Relabel(id process.ID, zone string) Label {
	return Label{ID: id, Version: z.label(id).Version + 1, Zone: zone}
}

// Join returns all that z and o know together.
func (z *Zoning) Join(o Zoning) Zoning {
	// Of the entries with one ID or number, the one that holds is sorted first. Contents break ties, so that nodes
	// agree even if two hosts gave one version to different labels.
	labels, placements := slices.Concat(z.Labels, o.Labels), slices.Concat(z.Placements, o.Placements)
	slices.SortFunc(labels, func(a, b Label) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Version, a.Version), cmp.Compare(a.Zone, b.Zone))
	})
	slices.SortFunc(placements, func(a, b Placement) int {
		return cmp.Or(cmp.Compare(a.Number, b.Number), slices.CompareFunc(a.Zones, b.Zones, func(x, y ZoneCopies) int {
			return cmp.Or(cmp.Compare(x.Zone, y.Zone), cmp.Compare(x.Copies, y.Copies))
		}))
	})
	return Zoning{
		Labels:     slices.CompactFunc(labels, func(a, b Label) bool { return a.ID == b.ID }),
		Placements: slices.CompactFunc(placements, func(a, b Placement) bool { return a.Number == b.Number }),
	}
}

// changes grows with each new version of a label, and with each placement.
func (z *Zoning) changes() uint64 {
	n := uint64(len(z.Placements))
	for _, l := range z.Labels {
		n += l.Version
	}
	return n
}

// digestShift puts the digest of a zoning above roster.Changes, which is below 2^18, and digestBits keeps it below
// rebuildBit.
const digestShift, digestBits = 18, 36

// digest identifies a zoning in a Ping. It is 0 only for the empty one.
func (z *Zoning) digest() uint64 {
	if z.empty() {
		return 0
	}
	return (uint64(partition.HashString(string(z.append(nil))))>>(64-digestBits) | 1) << digestShift
}

// Request returns the Cmd of a process.Members request that joins z to the ring. If there are members, they become
// those of the ring in the same change.
func (z *Zoning) Request(members []process.ID) []byte {
	b := process.AppendGroup(nil, process.Group{Voters: members})
	if z.empty() {
		return b
	}
	canonical := z.Join(Zoning{})
	return canonical.append(append(b, tagRing))
}

// requestedZoning reads what Request wrote. alone says that the members are to stay as they are.
func requestedZoning(cmd []byte) (z Zoning, alone, ok bool) {
	g, rest, err := process.CutGroup(cmd)
	if err != nil || len(rest) == 0 || rest[0] != tagRing { // Anything else is for the application.
		return Zoning{}, false, true
	}
	d := &wire.Decoder{B: rest[1:]}
	z = zoning(d)
	return z, len(g.Members()) == 0, d.Done()
}

// append adds nothing for the empty zoning, so that a cluster without zones keeps the formats of earlier releases. A
// zoning is therefore the last field of a message.
func (z *Zoning) append(b []byte) []byte {
	if z.empty() {
		return b
	}
	b = wire.AppendUints(b, uint64(len(z.Labels)))
	for _, l := range z.Labels {
		b = wire.AppendString(wire.AppendUints(b, uint64(l.ID), l.Version), l.Zone)
	}
	b = wire.AppendUints(b, uint64(len(z.Placements)))
	for _, p := range z.Placements {
		b = wire.AppendUints(b, uint64(p.Number), uint64(len(p.Zones)))
		for _, c := range p.Zones {
			b = wire.AppendUints(wire.AppendString(b, c.Zone), uint64(c.Copies))
		}
	}
	return b
}

// zoning reads what append wrote.
func zoning(d *wire.Decoder) (z Zoning) {
	if len(d.B) == 0 {
		return z
	}
	for i := range d.Count(3) {
		l := Label{id(d), d.Uint(), string(d.Bytes())}
		d.Require(l.ID > 0 && l.Version > 0 && len(l.Zone) <= maxZoneName && (i == 0 || z.Labels[i-1].ID < l.ID))
		z.Labels = append(z.Labels, l)
	}
	for i := range d.Count(2) {
		p := Placement{Number: positive(d, MaxPlacements)}
		for j := range d.Count(2) {
			c := ZoneCopies{string(d.Bytes()), positive(d, maxCopies)}
			d.Require(c.Zone != "" && len(c.Zone) <= maxZoneName && (j == 0 || p.Zones[j-1].Zone < c.Zone))
			p.Zones = append(p.Zones, c)
		}
		d.Require(len(p.Zones) > 0 && p.Copies() <= maxCopies && (i == 0 || z.Placements[i-1].Number < p.Number))
		z.Placements = append(z.Placements, p)
	}
	d.Require(!z.empty())
	return z
}

// positive reads a number from 1 to most.
func positive(d *wire.Decoder, most uint64) int {
	n := d.Uint()
	d.Require(n >= 1 && n <= most)
	return int(min(n, most))
}
