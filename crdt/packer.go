package crdt

// A packer writes the entries of a map, with their dots relative to ctx.
type packer struct {
	b      []byte
	starts []int // nil if only the bytes are needed
	ctx    *Context
	refs   []dotRef // memory that is used again

	// The result is often equal to its model. So nothing is written as long as it is the first entries of that.
	model    *packed
	deferred int // so many; negative after they have been written
}

// newPacker returns a packer for done, whose result will be much like model.
func newPacker(c *Context, model *packed) packer { return packer{ctx: c, model: model} }

func (w *packer) deferring() bool { return w.model != nil && w.deferred >= 0 }

// catchUp writes the deferred entries.
func (w *packer) catchUp() {
	if !w.deferring() {
		return
	}
	n, bytes, entries := w.deferred, len(w.model.bytes), w.model.len()
	w.b, w.starts, w.deferred = make([]byte, 0, bytes+bytes/16), make([]int, 0, entries+entries/16+1), -1
	w.copy(w.model, 0, n)
}

func (w *packer) done() packed {
	if w.deferred == w.model.len() {
		return *w.model
	}
	w.catchUp()
	return packed{string(w.b), append(w.starts, len(w.b)), *w.ctx, w.model.shape}
}

func (w *packer) begin() {
	if w.catchUp(); w.starts != nil {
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
	if w.deferring() && p == w.model && from == w.deferred {
		w.deferred = to
		return
	}
	if w.catchUp(); w.starts != nil {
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
