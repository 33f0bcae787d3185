package dynamo

import (
	"bytes"
	"cmp"
	"slices"
	"sort"

	"althing/clock"
	"althing/crdt"
	"althing/process"
	"althing/protocol/internal/roster"
)

// maxCloud bounds the gaps in what a place has seen. Writes beyond more gaps are not noted
// there, but only with their keys, until a comparison closes the gaps.
const maxCloud = 64

// copiedCloud takes its place for writes that a comparison brings. These come in no order, and each gap is in the
// record of every key that is copied after it.
const copiedCloud = 2

// A holding is what a replica remembers of a place beside its records.
type holding struct {
	place place
	// seen has writes of which the records have taken account: the value is there, or was
	// replaced or deleted. It is empty unless the replica owns the place, or has owned it and
	// is about to leave it.
	seen  crdt.Context
	count uint64   // of its own writes here since the start
	tree  []uint64 // hashes of the leaves; nil: all 0
	hints int64    // keys that owners are to get from here
	empty int64    // records without a version: see tidy

	// deadlines counts the writes of records with a deadline since the start: see Sweep.
	deadlines uint64

	// left has the owners that know all that is here: a replica that no longer owns the place
	// leaves it when all do. It is forgotten with each change, and in a crash.
	left []process.ID
	// synced has the owners that were sent all keys of the place under this ring. It is forgotten in a crash.
	synced []process.ID

	// damaged says that the audit of this start found other records than the log accounts for. dropped is what the
	// place had seen before the audits of this rebuild; it serves only to report what could not be recovered.
	damaged bool
	dropped crdt.Context
}

// find returns what is remembered of a place; nil before the first write there.
func (r *Replica) find(p place) *holding {
	if i, ok := r.search(p); ok {
		return &r.places[i]
	}
	return nil
}

// holding is find for a place that is about to change.
func (r *Replica) holding(p place) *holding {
	i, ok := r.search(p)
	if !ok {
		r.places = slices.Insert(r.places, i, holding{place: p})
	}
	return &r.places[i]
}

// search returns where a place is among the holdings, or would be. slices.BinarySearchFunc would copy each holding.
func (r *Replica) search(p place) (i int, found bool) {
	if i = p.partition(); i < len(r.places) && r.places[i].place == p { // all keys have the same number of copies
		return i, true
	}
	return sort.Find(len(r.places), func(i int) int { return cmp.Compare(p, r.places[i].place) })
}

// note adds a write to those seen, and reports whether it did.
func (h *holding) note(d clock.Dot, copied bool) bool {
	most := maxCloud
	if copied {
		most = copiedCloud
	}
	if h.seen.Has(d) || d.Seq > 1 && !h.seen.Has(clock.Dot{Actor: d.Actor, Seq: d.Seq - 1}) &&
		h.seen.Cloud() >= most {
		return false
	}
	h.seen.Add(d)
	return true
}

// mix changes the hash of a leaf.
func (h *holding) mix(leaf int, hash uint64) {
	if hash != 0 && h.tree == nil {
		h.tree = make([]uint64, leaves)
	}
	if hash != 0 {
		h.tree[leaf] ^= hash
	}
}

// groups returns the upper level of the hash tree.
func (h *holding) groups() []uint64 {
	all := make([]uint64, groups)
	for i, hash := range h.tree {
		all[i/(leaves/groups)] ^= hash * uint64(2*i+1) // equal hashes in two leaves must not cancel out
	}
	return all
}

// owns reports whether this replica is to hold the keys of a place.
func (r *Replica) owns(p place) bool { return slices.Contains(r.ring.owners(p), r.cfg.Self) }

// whole reports whether this replica answers for the place as a whole: it owns it, or has not
// left it yet.
func (r *Replica) whole(p place) bool {
	h := r.find(p)
	return r.owns(p) || h != nil && h.seen.Len() > 0
}

// owed returns the owners that are to get a key from here. If one of them is no owner any more,
// all owners are to get it: who took its place is not known. A replica that answers for the whole
// place keeps no hints, because its comparisons carry every key.
func (r *Replica) owed(p place, owed []process.ID) []process.ID {
	if len(owed) == 0 || r.whole(p) {
		return nil
	}
	owners := r.ring.owners(p)
	for _, id := range owed {
		if len(owners) > 0 && !slices.Contains(owners, id) {
			return roster.Union(owners, nil)
		}
	}
	return owed
}

// load returns what the record of a key and its place know together.
func (r *Replica) load(k *key) entry {
	e := parseEntry(r.raw(k).Value)
	if h := r.find(k.place); h != nil {
		e.Past.Join(&h.seen)
	}
	for i := range e.Versions {
		e.Past.Add(e.Versions[i].Dot)
	}
	e.owed = r.owed(k.place, e.owed)
	return e
}

// raw returns the record of a key as this Step has left it.
func (r *Replica) raw(k *key) *process.Record {
	for i := range r.desk {
		if recorded(r.desk[i].Key) == k.name {
			return &r.desk[i]
		}
	}
	panic("dynamo: " + k.record() + " was not asked for")
}

// store puts e in the place of was, and saves it if it differs. Record, seen writes and hash
// tree change together: were only the record lost, its value would seem to be deleted.
func (r *Replica) store(k *key, was, e *entry, out *process.Output) {
	h, whole := r.holding(k.place), r.whole(k.place)
	m := &Taken{Place: k.place, Leaf: uint64(k.leaf)}
	for _, d := range e.settle(k.Content) {
		m.Lost = append(m.Lost, d.String()+" "+k.name)
	}
	m.Hash = digest(k.name, was.Versions) ^ digest(k.name, e.Versions)
	for i := range e.Versions {
		d := e.Versions[i].Dot
		if d.Actor == r.actor() {
			h.count = max(h.count, d.Seq)
		}
		if whole && h.note(d, k.copied) {
			m.Dots = append(m.Dots, d)
		}
	}
	rest := entry{Object: Object{Versions: e.Versions}, owed: e.owed}
	if whole || len(e.owed) > 0 { // else it has been handed over
		rest.Past = e.Past.Without(&h.seen)
		rest.Past = rest.withoutVersions()
	} else {
		rest.Versions, m.Hash = nil, digest(k.name, was.Versions)
	}
	b, record := rest.append(rest.room()), r.raw(k)
	rest.count(b)
	m.Hints, m.Empty = rest.hints-was.hints, rest.empty-was.empty
	if rest.empty > 0 && whole && len(r.bare) < maxBare && !slices.Contains(r.bare, k.name) {
		r.bare = append(r.bare, k.name)
	}
	if bytes.Equal(b, record.Value) && len(m.Dots) == 0 {
		return
	}
	h.mix(k.leaf, m.Hash)
	h.hints += m.Hints
	h.empty += m.Empty
	if rest.timed() {
		h.deadlines++
	}
	h.left, r.session.stale = nil, r.session.stale || r.session.id != 0 && r.session.place == k.place
	r.name(m.Lost)
	r.since++
	record.Value = b
	out.Write(m, []process.Record{*record})
}

// tidy looks again at the records of deleted keys. Such a record stays only until the place has
// seen all that the key has: mostly writes of other keys that were under way at the time.
func (r *Replica) tidy(out *process.Output) {
	n := min(len(r.bare), maxTidy)
	for _, name := range r.bare[:n] {
		out.Send(r.cfg.Self, &Open{Key: name, To: r.cfg.Self})
	}
	r.bare = slices.Clone(r.bare[n:])
}

// name notes the writes that the rule of the last writer has lost.
func (r *Replica) name(lost []string) {
	r.lost = append(r.lost, lost...)
	r.lost = r.lost[max(0, len(r.lost)-maxLost):]
}

// take does what a Taken did in an earlier life.
func (r *Replica) take(m *Taken) {
	h := r.holding(m.Place)
	for _, d := range m.Dots {
		h.seen.Add(d)
	}
	h.mix(int(m.Leaf), m.Hash)
	h.hints += m.Hints
	h.empty += m.Empty
	r.name(m.Lost)
}

// saved returns h as a State has it.
func (h *holding) saved() Place {
	p := Place{Place: h.place, Seen: h.seen.Clone(), Hints: h.hints, Empty: h.empty}
	for i, hash := range h.tree {
		if hash != 0 {
			p.Tree = append(p.Tree, Leaf{uint64(i), hash})
		}
	}
	return p
}

// restored returns the holding that saved described.
func restored(p *Place) holding {
	h := holding{place: p.Place, seen: p.Seen.Clone(), hints: p.Hints, empty: p.Empty, dropped: p.Dropped.Clone()}
	for _, l := range p.Tree {
		h.mix(int(l.Number), l.Hash)
	}
	return h
}

func (h *holding) clone() holding {
	c := *h
	c.seen, c.tree = h.seen.Clone(), slices.Clone(h.tree)
	c.left, c.synced = slices.Clone(h.left), slices.Clone(h.synced)
	return c
}

// state returns all that the records of this replica's log come to.
func (r *Replica) state() *State {
	s := &State{Life: r.savedLife(), Ring: *r.members(), Lost: slices.Clone(r.lost)}
	for i := range r.places {
		p := r.places[i].saved()
		if r.rebuild.active {
			p.Dropped = r.places[i].dropped.Clone()
		}
		s.Places = append(s.Places, p)
	}
	return s
}
