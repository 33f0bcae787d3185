package dynamo

import (
	"cmp"
	"slices"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/partition"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A Version is a value that no known write replaces.
type Version struct {
	Dot   clock.Dot    // names the write: the node that took it, and its number in this place
	At    clock.Hybrid // later than all that the writer knew of the key
	Value []byte
	// Deadline, unless it is 0, is when a sibling expires. A key of the content Any has its deadline in the value, and
	// this one only says from when on it may be possible to reclaim the key.
	Deadline Instant
}

// An Object is what a replica knows of a key. Two objects of one key can always be merged.
type Object struct {
	Versions []Version // by dot
	// Past has all writes of the key that are known, replaced or not. It may also have dots
	// of other keys of the place, which make no difference.
	Past crdt.Context
}

// merge returns what a and b know together: a version stays if both have it, or if the other
// does not know its write. If one knows the write and does not have the version, the write was
// replaced or deleted.
func merge(a, b *Object) Object {
	m := Object{Past: a.Past.Union(&b.Past)}
	var room [8]Version
	all := room[:0]
	for _, v := range a.Versions {
		if !b.Past.Has(v.Dot) || b.has(v.Dot) {
			all = append(all, v)
		}
	}
	for _, v := range b.Versions {
		if !a.Past.Has(v.Dot) {
			all = append(all, v)
		}
	}
	m.Versions = append(m.Versions, all...)
	slices.SortFunc(m.Versions, func(v, w Version) int { return v.Dot.Compare(w.Dot) })
	return m
}

func (o *Object) has(d clock.Dot) bool {
	return slices.ContainsFunc(o.Versions, func(v Version) bool { return v.Dot == d })
}

// dots returns the names of the versions.
func (o *Object) dots() []clock.Dot {
	ds := make([]clock.Dot, len(o.Versions))
	for i := range o.Versions {
		ds[i] = o.Versions[i].Dot
	}
	return ds
}

// latest returns the highest time of the versions.
func (o *Object) latest() (at clock.Hybrid) {
	for i := range o.Versions {
		at = max(at, o.Versions[i].At)
	}
	return at
}

// settle applies the rule of the last writer, and returns the versions that this loses.
func (o *Object) settle(c Content) (lost []clock.Dot) {
	if c != LastWriter || len(o.Versions) < 2 {
		return nil
	}
	last := slices.MaxFunc(o.Versions, func(v, w Version) int {
		return cmp.Or(cmp.Compare(v.At, w.At), v.Dot.Compare(w.Dot))
	})
	for _, v := range o.Versions {
		if v.Dot != last.Dot {
			lost = append(lost, v.Dot)
		}
	}
	o.Versions = []Version{last}
	return lost
}

// digest identifies the versions of a key; 0 if it has none. Replicas compare digests.
func digest(name string, vs []Version) uint64 {
	if len(vs) == 0 {
		return 0
	}
	var room [96]byte
	b := append(append(room[:0], name...), 0)
	for i := range vs {
		b = wire.AppendUints(b, vs[i].Dot.Actor, vs[i].Dot.Seq)
	}
	return uint64(partition.Hash(b))
}

// An entry is the record of a key at one node.
type entry struct {
	Object
	owed []process.ID // owners that are to get it from here, ascending

	// What the place counts of the record as it lies there, 0 or 1: see Taken.
	hints, empty int64
}

// withoutVersions returns the past without the writes whose versions are there.
func (o *Object) withoutVersions() crdt.Context {
	var live crdt.Context
	for i := range o.Versions {
		if d := o.Versions[i].Dot; o.Past.Has(d) {
			live.Add(d)
		}
	}
	return o.Past.Without(&live)
}

// append appends the record; empty if there is nothing to remember. Past is without all
// that the place as a whole has seen, and without the dots of the versions.
func (e *entry) append(b []byte) []byte {
	if len(e.Versions) == 0 && e.Past.Len() == 0 {
		return b
	}
	b = roster.AppendIDs(appendContext(b, &e.Past), e.owed)
	return appendVersions(b, e.Versions)
}

// room returns memory of about the size of the record.
func (e *entry) room() []byte {
	const head, span, version = 4, 8, 20 // usual sizes
	const largeBytes = 32 << 10
	if len(e.Versions) == 0 {
		return nil
	}
	n := head + span*e.Past.Len()
	for i := range e.Versions {
		n += version + len(e.Versions[i].Value)
	}
	if len(e.Versions) == 1 && n > largeBytes {
		return nil // Appending the value allocates once too, and does not clear the memory first.
	}
	return make([]byte, 0, n)
}

// parseEntry reads what append wrote. It panics if the host returns anything else: see rule 13
// of process.Keeper.
func parseEntry(b []byte) (e entry) {
	if len(b) == 0 {
		return e
	}
	d := &wire.Decoder{B: b}
	e.Past, e.owed = context(d), roster.IDs(d)
	if e.Versions = versions(d); !d.Done() {
		panic("a record is damaged")
	}
	e.count(b)
	return e
}

// count fills in what the place counts of the entry, whose record is b.
func (e *entry) count(b []byte) {
	e.hints, e.empty = 0, 0
	if len(e.owed) > 0 {
		e.hints = 1
	}
	if len(b) > 0 && len(e.Versions) == 0 {
		e.empty = 1
	}
}
