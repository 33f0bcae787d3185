package dynamo

import (
	"errors"
	"slices"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

// A backup is the merge of what all nodes hold. The host takes a Survey of each node, and then goes through the places
// page by page: it reads a Page from each node, and has Merge make a chunk of them. Restorer reads the chunks.
//
// A record leaves a node only if that node is no owner, and only once an owner has merged it. So the pages miss no
// write that is moving, provided that those of the other nodes are read before those of the owners, and that all nodes
// have had the same ring since before the first of these reads.

// A Survey is what a backup needs to know of a node before it reads pages.
type Survey struct {
	Standing
	Members []process.ID // empty: it has not joined yet, and holds nothing
	Places  []uint64     // of which it holds something, or once did; ascending
}

// A Standing says how far a backup can rely on a node.
type Standing struct {
	Ring       uint64 // grows with each change of the ring
	Rebuilding bool   // it may have lost writes
	Filling    bool   // it has become an owner, and may not have got the keys yet
}

func (r *Replica) standing() Standing {
	return Standing{Ring: r.Status().Epoch, Rebuilding: r.fetching(), Filling: r.boot.active()}
}

func (s *Standing) append(b []byte) []byte {
	return append(wire.AppendUints(b, s.Ring), wire.Flag(s.Rebuilding, 1)|wire.Flag(s.Filling, 2))
}

func standing(d *wire.Decoder) Standing {
	ring, flags := d.Uint(), d.Flags(3)
	return Standing{Ring: ring, Rebuilding: flags&1 != 0, Filling: flags&2 != 0}
}

// Survey returns that of this node.
func (r *Replica) Survey() Survey {
	s := Survey{Standing: r.standing(), Members: slices.Clone(r.group.Members)}
	for i := range r.places {
		s.Places = append(s.Places, uint64(r.places[i].place))
	}
	return s
}

// AppendBinary implements encoding.BinaryAppender.
func (s *Survey) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(roster.AppendIDs(s.append(b), s.Members), uint64(len(s.Places)))
	return wire.AppendUints(b, s.Places...), nil
}

// UnmarshalBinary reads what AppendBinary wrote.
func (s *Survey) UnmarshalBinary(b []byte) error {
	d := &wire.Decoder{B: b}
	*s = Survey{Standing: standing(d), Members: roster.IDs(d)}
	for range d.Count(1) {
		s.Places = append(s.Places, uint64(where(d)))
	}
	if !d.Done() {
		return errors.New("dynamo: not a survey")
	}
	return nil
}

// PlaceRange returns the range of the records of a place.
func PlaceRange(p uint64) process.Range { return place(p).span() }

// A Page is what one node knew at one moment of the keys of a place, from some record on.
type Page struct {
	Standing
	Owner  bool   // of the place
	Owners int    // how many the place has
	Next   string // the first record that it does not cover

	seen    crdt.Context
	entries []pageEntry // ascending
}

// A pageEntry is a record. Its past lacks what the place has seen, and the dots of its versions.
type pageEntry struct {
	record string
	Object
}

// Page begins a page of a place, which the host completes with Fill before the node's records change.
func (r *Replica) Page(p uint64) Page {
	page := Page{Standing: r.standing(), Owner: r.owns(place(p)), Owners: len(r.ring.owners(place(p)))}
	if h := r.find(place(p)); h != nil {
		page.seen = h.seen.Clone()
	}
	return page
}

// Fill adds the records that precede next.
func (p *Page) Fill(records []process.Record, next string) {
	p.Next, p.entries = next, make([]pageEntry, len(records))
	for i, x := range records {
		p.entries[i] = pageEntry{x.Key, parseEntry(x.Value).Object}
	}
}

// AppendBinary implements encoding.BinaryAppender.
func (p *Page) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(p.append(b), wire.Flag(p.Owner, 1)), uint64(p.Owners))
	b = wire.AppendUints(appendContext(wire.AppendString(b, p.Next), &p.seen), uint64(len(p.entries)))
	for i := range p.entries {
		b = appendObject(wire.AppendString(b, p.entries[i].record), &p.entries[i].Object)
	}
	return b, nil
}

// UnmarshalBinary reads what AppendBinary wrote. The page shares b.
func (p *Page) UnmarshalBinary(b []byte) error {
	d := &wire.Decoder{B: b}
	*p = Page{Standing: standing(d), Owner: d.Flags(1) != 0, Owners: int(d.Uint()), Next: string(d.Bytes()),
		seen: context(d)}
	p.entries = make([]pageEntry, d.Count(3))
	for i := range p.entries {
		p.entries[i] = pageEntry{string(d.Bytes()), object(d)}
		d.Require(i == 0 || p.entries[i-1].record < p.entries[i].record)
	}
	if !d.Done() {
		return errors.New("dynamo: not a page")
	}
	return nil
}

// Merge merges pages of a place that begin at the same record, as far as all of them reach. It returns a chunk of the
// backup, the number of keys in it that have a value, and the record with which the next pages begin.
//
// A chunk is the place, the writes that it has seen, and up to its end the name and the versions of each key. A deleted
// key is left out: as in a node, what the place has seen stands for it.
func Merge(p uint64, pages []*Page) (chunk []byte, keys int, next string, err error) {
	next = place(p).span().To
	var seen crdt.Context
	rest := make([][]pageEntry, len(pages))
	for i, page := range pages {
		next, rest[i] = min(next, page.Next), page.entries
		seen.Join(&page.seen)
	}
	chunk = appendContext(wire.AppendUints(nil, p), &seen)
	objects := make([]Object, len(pages))
	for {
		record := next
		for _, entries := range rest {
			if len(entries) > 0 {
				record = min(record, entries[0].record)
			}
		}
		if record == next {
			return chunk, keys, next, nil
		}
		for i, entries := range rest {
			if objects[i] = (Object{}); len(entries) > 0 && entries[0].record == record {
				objects[i], rest[i] = entries[0].Object, entries[1:]
			}
		}
		k, err := parseKey(recorded(record), Partitions)
		if err != nil {
			return nil, 0, "", err
		}
		o := Object{Versions: survivors(objects, pages)}
		if o.settle(k.Content); len(o.Versions) > 0 {
			chunk = appendVersions(wire.AppendString(chunk, k.name), o.Versions)
		}
		if o.shows(k.Content, 0) {
			keys++
		}
	}
}

// survivors returns the versions that merge leaves of the records of a key in some pages. It computes no pasts, which
// would cost several times as much.
func survivors(objects []Object, pages []*Page) (all []Version) {
	replaced := func(d clock.Dot) bool {
		for i := range objects {
			if o := &objects[i]; !o.has(d) && (o.Past.Has(d) || pages[i].seen.Has(d)) {
				return true
			}
		}
		return false
	}
	for i := range objects {
		for _, v := range objects[i].Versions {
			if !slices.ContainsFunc(all, func(w Version) bool { return w.Dot == v.Dot }) && !replaced(v.Dot) {
				all = append(all, v)
			}
		}
	}
	slices.SortFunc(all, func(v, w Version) int { return v.Dot.Compare(w.Dot) })
	return all
}
