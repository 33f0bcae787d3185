package diskfault

import (
	"maps"
	"path"
	"slices"
	"strings"

	"althing/sim/rng"
)

// block is the unit in which a file system loses data.
const block = 4 << 10

// Draw returns up to three faults in some parts, for a member whose peers are intact. They leave one copy of its
// identity, term and vote, and never destroy a batch together with its identifier.
func (m *Member) Draw(r *rng.Source, parts []Part) (faults []Fault) {
	for range 1 + r.Below(3) {
		if f, ok := m.draw(r, rng.Pick(r, parts)); ok && compatible(faults, f) {
			faults = append(faults, f)
		}
	}
	return faults
}

// compatible reports whether a member that has some faults keeps what no peer could restore after a further one.
func compatible(faults []Fault, f Fault) bool {
	switch f.Part {
	case Identity:
		return !hit(faults, Identity)
	case Identifiers:
		return !hit(faults, Identifiers, Segment, Record)
	case Segment, Record:
		return !hit(faults, Identifiers)
	}
	return true
}

func hit(faults []Fault, parts ...Part) bool {
	return slices.ContainsFunc(faults, func(f Fault) bool { return slices.Contains(parts, f.Part) })
}

// draw returns a fault in any part but Record, if the member has that part.
func (m *Member) draw(r *rng.Source, part Part) (Fault, bool) {
	f := Fault{Part: part, Kind: Kind(r.Below(int(kinds)))}
	switch part {
	case Segment:
		return m.inSegment(r, f)
	case Identifiers:
		return m.inIdentifiers(r, f)
	case Identity:
		return m.inFile(r, f, "member.json")
	case Partitions:
		return m.inStore(r, f, "data")
	}
	if len(m.stores) == 0 {
		return f, false
	}
	return m.inStore(r, f, rng.Pick(r, slices.Sorted(maps.Values(m.stores))))
}

func (m *Member) inSegment(r *rng.Source, f Fault) (Fault, bool) {
	if len(m.batches) == 0 {
		return f, false
	}
	// Recent batches are the most likely to be needed, and the last one is the hardest case.
	back := r.Scale(1, len(m.batches))
	if r.Below(4) == 0 {
		back = 1
	}
	b := m.batches[len(m.batches)-back]
	f.Path = b.path
	return place(r, f, b.from, b.to, 0, max(b.to, m.slot(b.path, 0))), true
}

// slot returns the offset of one of the two identifiers at the end of a segment.
func (m *Member) slot(path string, i int) int64 {
	size := m.files[path]
	return size - int64(2-i)*min(size/slotShare/sector*sector, maxSlotBytes)
}

func (m *Member) inIdentifiers(r *rng.Source, f Fault) (Fault, bool) {
	if f.Kind >= Truncate || len(m.batches) == 0 || r.Below(2) == 0 {
		return m.inFile(r, f, "wal/identifiers")
	}
	f.Path = m.batches[len(m.batches)-1].path
	at := m.slot(f.Path, r.Below(2))
	return place(r, f, at, at+batchHeader, at, at+block), true
}

func (m *Member) inStore(r *rng.Source, f Fault, dir string) (Fault, bool) {
	if f.Kind == Delete && r.Below(4) == 0 {
		f.Path = dir
		return f, len(m.list(dir+"/", f.Kind)) > 0
	}
	return m.inFile(r, f, dir+"/")
}

func (m *Member) inFile(r *rng.Source, f Fault, prefix string) (Fault, bool) {
	paths := m.list(prefix, f.Kind)
	if len(paths) == 0 {
		return f, false
	}
	f.Path = rng.Pick(r, paths)
	if size := m.files[f.Path]; size > 0 {
		f = place(r, f, 0, size, 0, size)
	}
	return f, true
}

// list returns the files with a prefix to which a kind of damage makes a difference. Those of a running scrub
// are links to the others.
func (m *Member) list(prefix string, k Kind) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.files)), func(p string) bool {
		return !strings.HasPrefix(p, prefix) || m.files[p] == 0 && k != Delete || path.Base(p) == "LOCK" ||
			path.Ext(p) == ".damaged" || strings.Contains(p, "/state-check/")
	})
}

// place puts a fault at a byte in [from, to). A zeroed block around that byte stays within [low, high).
func place(r *rng.Source, f Fault, from, to, low, high int64) Fault {
	f.Offset, f.Bit = from+int64(r.Below(int(to-from))), r.Below(8)
	switch {
	case f.Kind == ZeroBlock:
		start := f.Offset / block * block
		f.Offset = max(low, start)
		f.Length = min(high, start+block) - f.Offset
	case f.Kind == Truncate && r.Below(2) == 0:
		f.Offset = from // A cut between two batches, or an empty file, leaves nothing that is malformed.
	}
	return f
}

// LosesData reports whether some faults are in a WAL segment or in a store.
func LosesData(faults []Fault) bool { return hit(faults, Segment, Record, Store, Partitions) }
