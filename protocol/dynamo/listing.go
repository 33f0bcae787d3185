package dynamo

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
)

// To list keys, a host reads a KeyPage from each node, and has MergeKeys combine them. Any node may have the only copy
// of a key, so the result is their union, but without the stale copies: a key is left out if some node knows all writes
// that others list it for, and yet shows nothing. That node has seen them deleted, replaced or expired, and a read that
// merged both copies would show what it shows. A node that merely lacks a write hides nothing.

// maxAbsentKeys bounds the records without a value in a page.
const maxAbsentKeys = 10_000

// A KeyQuery selects a page of keys.
type KeyQuery struct {
	Prefix string
	Cursor uint64  // the first leaf; see Listed
	Limit  int     // The page ends with the leaf in which it reaches so many keys.
	Now    Instant // by which deadlines have passed
}

// A KeyPage is what one node knows of the keys of some leaves.
type KeyPage struct {
	next   uint64 // the first leaf that it does not cover; 0: there is none
	keys   []listedKey
	absent map[string]crdt.Context // the pasts of records that show nothing, without what their places have seen
	seen   map[place]crdt.Context

	// These are needed only while the page is filled.
	query     KeyQuery
	ring      uint64
	handedOff Places
	leaf      uint64 // of the last record
}

type listedKey struct {
	name string
	leaf uint64
	dots []clock.Dot // of its versions; none if the node runs an earlier release
}

// BeginKeys begins a page. The host then passes the records of From(q.Cursor) to Add, and calls EndKeys. The records
// may be later than this call, but not earlier.
func (r *Replica) BeginKeys(q KeyQuery) *KeyPage {
	p := &KeyPage{query: q, ring: r.version(), handedOff: r.HandedOff(), absent: map[string]crdt.Context{},
		seen: map[place]crdt.Context{}}
	for i := range r.places {
		if h := &r.places[i]; h.place >= place(q.Cursor>>8) && r.owns(h.place) && len(h.left) == 0 {
			p.seen[h.place] = h.seen.Clone()
		}
	}
	return p
}

// Add takes the next records, and reports whether the page has room for more.
func (p *KeyPage) Add(records []process.Record) (more bool) {
	for i := range records {
		x := &records[i]
		if !strings.HasPrefix(recorded(x.Key), p.query.Prefix) {
			continue
		}
		name, leaf, shows := listedAt(x, p.query.Now)
		if leaf != p.leaf && (len(p.keys) >= max(1, p.query.Limit) || len(p.absent) >= maxAbsentKeys) {
			p.next = leaf
			return false
		}
		if p.leaf = leaf; p.handedOff.Has(leaf) {
			continue
		}
		e := parseEntry(x.Value)
		if shows {
			p.keys = append(p.keys, listedKey{name, leaf, e.dots()})
			continue
		}
		for j := range e.Versions {
			e.Past.Add(e.Versions[j].Dot)
		}
		p.absent[name] = e.Past
	}
	return true
}

// EndKeys completes a page. After a change of the ring, this node may have erased a place whose records were still to
// be read, and their absence would pass for deletes. The page then claims nothing for whole places.
func (r *Replica) EndKeys(p *KeyPage) {
	maps.DeleteFunc(p.seen, func(at place, _ crdt.Context) bool {
		return r.version() != p.ring || p.next != 0 && at > place(p.next>>8)
	})
}

// knows reports whether the node has taken account of all versions of a key.
func (p *KeyPage) knows(k *listedKey) bool {
	past, seen := p.absent[k.name], p.seen[place(k.leaf>>8)]
	unknown := func(d clock.Dot) bool { return !past.Has(d) && !seen.Has(d) }
	return len(k.dots) > 0 && !slices.ContainsFunc(k.dots, unknown)
}

// MergeKeys returns the keys of the leaves that all pages cover, and the cursor for the rest; 0 if there is none.
func MergeKeys(pages []*KeyPage) (names []string, next uint64) {
	type replica struct {
		*listedKey
		page *KeyPage
	}
	var copies []replica
	for _, p := range pages {
		if p.next != 0 && (next == 0 || p.next < next) {
			next = p.next
		}
		for i := range p.keys {
			copies = append(copies, replica{&p.keys[i], p})
		}
	}
	slices.SortFunc(copies, func(a, b replica) int {
		return cmp.Or(cmp.Compare(a.leaf, b.leaf), strings.Compare(a.name, b.name))
	})
	for len(copies) > 0 && (next == 0 || copies[0].leaf < next) {
		n := 1
		for n < len(copies) && copies[n].name == copies[0].name {
			n++
		}
		supersedes := func(p *KeyPage) bool {
			stands := func(c replica) bool { return c.page == p || !p.knows(c.listedKey) }
			return !slices.ContainsFunc(copies[:n], stands)
		}
		if !slices.ContainsFunc(pages, supersedes) {
			names = append(names, copies[0].name)
		}
		copies = copies[n:]
	}
	return names, next
}

// AppendNames appends the page in the form of earlier releases, which has only the keys.
func (p *KeyPage) AppendNames(b []byte) []byte {
	b = wire.AppendUints(b, p.next, uint64(len(p.keys)))
	for i := range p.keys {
		b = wire.AppendUints(wire.AppendString(b, p.keys[i].name), p.keys[i].leaf)
	}
	return b
}

// AppendBinary implements encoding.BinaryAppender. The page begins with what AppendNames writes.
func (p *KeyPage) AppendBinary(b []byte) ([]byte, error) {
	b = p.AppendNames(b)
	for i := range p.keys {
		b = appendDots(b, p.keys[i].dots)
	}
	b = wire.AppendUints(b, uint64(len(p.absent)))
	for _, name := range slices.Sorted(maps.Keys(p.absent)) {
		past := p.absent[name]
		b = appendContext(wire.AppendString(b, name), &past)
	}
	b = wire.AppendUints(b, uint64(len(p.seen)))
	for _, at := range slices.Sorted(maps.Keys(p.seen)) {
		seen := p.seen[at]
		b = appendContext(wire.AppendUints(b, uint64(at)), &seen)
	}
	return b, nil
}

// UnmarshalBinary reads what AppendBinary or AppendNames wrote.
func (p *KeyPage) UnmarshalBinary(b []byte) error {
	d := &wire.Decoder{B: b}
	*p = KeyPage{next: d.Uint(), absent: map[string]crdt.Context{}, seen: map[place]crdt.Context{}}
	for range d.Count(2) {
		p.keys = append(p.keys, listedKey{name: string(d.Bytes()), leaf: d.Uint()})
	}
	if d.Done() {
		return nil
	}
	for i := range p.keys {
		p.keys[i].dots = dots(d)
	}
	for range d.Count(2) {
		name := string(d.Bytes())
		p.absent[name] = context(d)
	}
	for range d.Count(2) {
		at := where(d)
		p.seen[at] = context(d)
	}
	if !d.Done() {
		return errors.New("dynamo: not a page of keys")
	}
	return nil
}
