package crdt

import (
	"iter"
	"slices"
	"sort"
	"strings"
	"sync/atomic"

	"althing/clock"
)

// A packedMap is a large dotMap that was decoded, and whose entries stay in their encoded form. A program that decodes
// a state, changes a few elements and encodes it again then pays for one validating pass and a copy, instead of several
// allocations per element. It behaves exactly like the dotMap with the same entries.
type packedMap struct {
	base  packed
	edits []edit // by key
	count int    // of the entries that exist
	// last is what get has decoded last, because callers go down one path several times. Readers may share a state.
	last atomic.Pointer[entry]
}

// An edit overrides the base of a packedMap. A nil store is a removal.
type edit struct {
	entry
	at       int  // how many entries of the base precede it
	replaces bool // the base has its key
}

func (m *packedMap) orNil() store {
	if m.count == 0 {
		return nil
	}
	return m
}

func (m *packedMap) findEdit(key string) (int, bool) {
	return sort.Find(len(m.edits), func(i int) int { return strings.Compare(key, m.edits[i].key) })
}

// get returns the store of a key, or nil. A caller that changes it must pass it to set.
func (m *packedMap) get(key string) store {
	if i, ok := m.findEdit(key); ok {
		return m.edits[i].store
	}
	if last := m.last.Load(); last != nil && last.key == key {
		return last.store
	}
	i, ok := m.base.find(key)
	if !ok {
		return nil
	}
	e := m.base.decode(i)
	m.last.Store(&e)
	return e.store
}

// set replaces the store of a key. A nil store removes the key.
func (m *packedMap) set(key string, s store) {
	i, edited := m.findEdit(key)
	at, inBase := m.base.find(key)
	if edited && m.edits[i].store != nil || !edited && inBase {
		m.count--
	}
	if s != nil {
		m.count++
	}
	switch needed := s != nil || inBase; {
	case edited && needed:
		m.edits[i].store = s
	case edited:
		m.edits = slices.Delete(m.edits, i, i+1)
	case needed:
		m.edits = slices.Insert(m.edits, i, edit{entry{key, s}, at, inBase})
	}
}

// A piece is a part of a packedMap: the unchanged entries from..to-1 of its base, and then an edit unless its store is
// nil.
type piece struct {
	from, to int
	entry
}

// pieces returns all entries in order.
func (m *packedMap) pieces() iter.Seq[piece] {
	return func(yield func(piece) bool) {
		from := 0
		for _, e := range m.edits {
			if (from < e.at || e.store != nil) && !yield(piece{from, e.at, e.entry}) {
				return
			}
			if from = e.at; e.replaces {
				from++
			}
		}
		yield(piece{from: from, to: m.base.len()})
	}
}

func (m *packedMap) eachKey(yield func(string) bool) {
	for p := range m.pieces() {
		for i := p.from; i < p.to; i++ {
			if !yield(m.base.key(i)) {
				return
			}
		}
		if p.store != nil && !yield(p.key) {
			return
		}
	}
}

// unpack decodes all entries.
func (m *packedMap) unpack() []entry {
	all := make([]entry, 0, m.count)
	for p := range m.pieces() {
		for i := p.from; i < p.to; i++ {
			all = append(all, m.base.decode(i))
		}
		if p.store != nil {
			all = append(all, p.entry)
		}
	}
	return all
}

func (m *packedMap) clone() store {
	c := &packedMap{base: m.base, edits: slices.Clone(m.edits), count: m.count}
	for i, e := range c.edits {
		if e.store != nil {
			c.edits[i].store = e.store.clone()
		}
	}
	return c
}

func (m *packedMap) dots(to []clock.Dot) []clock.Dot {
	to = slices.Grow(to, m.count)
	var refs []dotRef
	for p := range m.pieces() {
		for i := p.from; i < p.to; i++ {
			refs = m.base.refs(i, refs)
			for _, x := range refs {
				to = append(to, x.dot(&m.base.ctx))
			}
		}
		if p.store != nil {
			to = p.store.dots(to)
		}
	}
	return to
}

func (m *packedMap) append(b []byte, c *Context) []byte {
	const slack = 256 // for a few edits, and for what follows this map
	w := packer{b: slices.Grow(appendUint(b, uint64(m.count)), len(m.base.bytes)+slack), ctx: c}
	m.write(&w)
	return w.b
}

func (m *packedMap) write(w *packer) {
	same := w.ctx.extends(&m.base.ctx)
	for p := range m.pieces() {
		if same {
			w.copy(&m.base, p.from, p.to)
		} else {
			w.translate(&m.base, p.from, p.to)
		}
		w.encode(p.entry)
	}
}

// flatten returns all entries, encoded relative to c, which has their dots.
func (m *packedMap) flatten(c *Context) packed {
	if len(m.edits) == 0 && c.extends(&m.base.ctx) {
		return m.base
	}
	w := newPacker(c, &m.base)
	m.write(&w)
	return w.done()
}

func (m *packedMap) without(seen *Context) store {
	w := newPacker(&m.base.ctx, &m.base)
	for i := range m.base.len() {
		w.keepUnseen(&m.base, i, seen)
	}
	left := &packedMap{base: w.done()}
	left.count = left.base.len()
	for _, e := range m.edits {
		left.set(e.key, joined(nil, e.store, nil, seen))
	}
	return left.orNil()
}

// join encodes both sides relative to one context, so that equal entries have equal bytes, and merges the bytes.
func (m *packedMap) join(own *Context, other store, theirs *Context) store {
	o, ok := other.(*packedMap)
	if !ok {
		o = &packedMap{base: packed{starts: []int{0}, shape: m.base.shape}}
		for _, e := range entriesOf(other) {
			o.set(e.key, e.store)
		}
	}
	both := own.Union(theirs)
	a, b := m.flatten(&both), o.flatten(&both)
	if theirs.Covers(own) && (!own.Covers(theirs) || b.len() < a.len()) {
		a, b, own, theirs = b, a, theirs, own // The later state is the model, because it may well be the result.
	}
	w := newPacker(&both, &a)
	for i, j := 0, 0; i < a.len() || j < b.len(); {
		switch n := equalEntries(&a, i, &b, j); {
		case n > 0:
			w.copy(&a, i, i+n)
			i, j = i+n, j+n
		case j == b.len() || i < a.len() && a.key(i) < b.key(j):
			w.keepUnseen(&a, i, theirs)
			i++
		case i == a.len() || b.key(j) < a.key(i):
			w.keepUnseen(&b, j, own)
			j++
		default:
			w.join(own, &a, i, &b, j, theirs)
			i, j = i+1, j+1
		}
	}
	base := w.done()
	return (&packedMap{base: base, count: base.len()}).orNil()
}

// equalEntries returns how many entries of a from i on are those of b from j on. It compares many at once, because the
// states that are joined are mostly alike.
func equalEntries(a *packed, i int, b *packed, j int) (n int) {
	most := min(a.len()-i, b.len()-j)
	for step := 1; step > 0 && n < most; {
		step = min(step, most-n)
		if a.bytes[a.starts[i+n]:a.starts[i+n+step]] == b.bytes[b.starts[j+n]:b.starts[j+n+step]] {
			n, step = n+step, 2*step
		} else {
			step /= 2
		}
	}
	return n
}

// A packed is the valid encoded entries of a map, in the order of their keys. It never changes.
type packed struct {
	bytes  string
	starts []int   // of each entry in bytes, and the end of the last
	ctx    Context // to which the dots refer; the context of a state is replaced, and never changed in place
	shape  *shape
}

func (p *packed) len() int           { return len(p.starts) - 1 }
func (p *packed) entry(i int) string { return p.bytes[p.starts[i]:p.starts[i+1]] }

func (p *packed) key(i int) string {
	r := reader{s: p.entry(i)}
	return r.text()
}

func (p *packed) find(key string) (int, bool) {
	return sort.Find(p.len(), func(i int) int { return strings.Compare(key, p.key(i)) })
}

func (p *packed) decode(i int) entry {
	r := reader{s: p.entry(i)}
	key := r.text()
	return entry{key, r.store(&p.ctx, p.shape.below(key), 0)}
}

// refs returns the dots of an entry, with their positions in it. It reuses the memory of room.
func (p *packed) refs(i int, room []dotRef) []dotRef {
	s := scanner{s: p.entry(i), ctx: &p.ctx, refs: room[:0]}
	s.entries(0, 1, p.shape, 0, nil)
	return s.refs
}

// extends reports whether each dot of old has the same encoding relative to c.
func (c *Context) extends(old *Context) bool {
	return len(old.spans) <= len(c.spans) && slices.EqualFunc(old.spans, c.spans[:len(old.spans)],
		func(a, b span) bool { return compareSpans(a, b) == 0 })
}
