package crdt

import (
	"iter"
	"slices"
	"sort"
	"strings"

	"althing/clock"
)

// A packedMap is a large dotMap that was decoded, and whose entries stay in their encoded form. A program that decodes
// a state, changes a few elements and encodes it again then pays for one validating pass and a copy, instead of several
// allocations per element. It behaves exactly like the dotMap with the same entries.
type packedMap struct {
	base  packed
	edits []edit // by key
	count int    // of the entries that exist
	last  entry  // what get has decoded last, because callers go down one path several times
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
	if m.last.store == nil || m.last.key != key {
		i, ok := m.base.find(key)
		if !ok {
			return nil
		}
		m.last = m.base.decode(i)
	}
	return m.last.store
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
	w := newPacker(c, len(m.base.bytes), m.count)
	m.write(&w)
	return w.done(m.base.shape)
}

func (m *packedMap) without(seen *Context) store {
	left := &packedMap{base: m.base}
	w, from := packer{}, 0 // The entries from there on are unchanged so far, and not yet written.
	for i := range m.base.len() {
		some, all := w.seen(&m.base, i, seen)
		if !some {
			continue
		}
		if from == 0 {
			w = newPacker(&m.base.ctx, len(m.base.bytes), m.base.len())
		}
		if w.copy(&m.base, from, i); !all {
			e := m.base.decode(i)
			w.encode(entry{e.key, e.store.without(seen)})
		}
		from = i + 1
	}
	if from > 0 {
		w.copy(&m.base, from, m.base.len())
		left.base = w.done(m.base.shape)
	}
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
	w := newPacker(&both, max(len(a.bytes), len(b.bytes)), max(a.len(), b.len()))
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
	base := w.done(a.shape)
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

// A packer writes the entries of a map, with their dots relative to ctx.
type packer struct {
	b      []byte
	starts []int // nil if only the bytes are needed
	ctx    *Context
	refs   []dotRef // memory that is used again
}

// newPacker returns a packer for done, with room for a little more than so many bytes and entries.
func newPacker(c *Context, bytes, entries int) packer {
	return packer{b: make([]byte, 0, bytes+bytes/16), starts: make([]int, 0, entries+entries/16+1), ctx: c}
}

func (w *packer) done(sh *shape) packed {
	return packed{string(w.b), append(w.starts, len(w.b)), *w.ctx, sh}
}

func (w *packer) begin() {
	if w.starts != nil {
		w.starts = append(w.starts, len(w.b))
	}
}

// encode writes an entry, unless it is empty.
func (w *packer) encode(e entry) {
	if e.store != nil {
		w.begin()
		w.b = e.store.append(appendText(w.b, e.key), w.ctx)
	}
}

// copy writes entries whose context w.ctx extends.
func (w *packer) copy(p *packed, from, to int) {
	if w.starts != nil {
		shift := len(w.b) - p.starts[from]
		for _, start := range p.starts[from:to] {
			w.starts = append(w.starts, start+shift)
		}
	}
	w.b = append(w.b, p.bytes[p.starts[from]:p.starts[to]]...)
}

// translate writes entries of any context.
func (w *packer) translate(p *packed, from, to int) {
	for i := from; i < to; i++ {
		w.begin()
		w.refs = p.refs(i, w.refs)
		e, done := p.entry(i), 0
		for _, x := range w.refs {
			w.b, done = w.ctx.appendDot(append(w.b, e[done:x.from]...), x.dot(&p.ctx)), x.to
		}
		w.b = append(w.b, e[done:]...)
	}
}

// seen reports whether c has some dots of an entry, and whether it has all.
func (w *packer) seen(p *packed, i int, c *Context) (some, all bool) {
	w.refs, all = p.refs(i, w.refs), true
	for _, x := range w.refs {
		has := c.Has(x.dot(&p.ctx))
		some, all = some || has, all && has
	}
	return some, all
}

// keepUnseen writes what seen has not seen of an entry.
func (w *packer) keepUnseen(p *packed, i int, seen *Context) {
	switch some, all := w.seen(p, i, seen); {
	case !some:
		w.copy(p, i, i+1)
	case !all:
		e := p.decode(i)
		w.encode(entry{e.key, e.store.without(seen)})
	}
}

// join writes the join of two entries with the same key. Usually one has replaced the other, and neither is decoded.
func (w *packer) join(own *Context, a *packed, i int, b *packed, j int, theirs *Context) {
	someA, allA := w.seen(a, i, theirs)
	someB, allB := w.seen(b, j, own)
	switch {
	case allB && !someA:
		w.copy(a, i, i+1)
	case allA && !someB:
		w.copy(b, j, j+1)
	default:
		x, y := a.decode(i), b.decode(j)
		w.encode(entry{x.key, x.store.join(own, y.store, theirs)})
	}
}
