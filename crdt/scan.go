package crdt

import (
	"math"
	"math/bits"

	"althing/clock"
)

const (
	// minPackedEntries is the size from which a decoded map stays packed. Below it, decoding costs little.
	minPackedEntries = 32
	// minMarkedBytes is the size of a state from which a dotMarks pays.
	minMarkedBytes = 256
)

// A dotRef is an encoded dot: its span in a context, its offset there, and the position of its bytes.
type dotRef struct {
	span, offset uint64
	from, to     int
}

func (x *dotRef) dot(c *Context) clock.Dot {
	s := &c.spans[x.span]
	return clock.Dot{Actor: s.actor, Seq: s.first + x.offset}
}

// A scanner validates encoded stores without decoding them. It accepts exactly what reader.store accepts. Its methods
// take a position in s and return the next one; after a mistake that is invalid, and stays so.
type scanner struct {
	s     string
	ctx   *Context
	marks *dotMarks // if set, it gets the dots
	refs  []dotRef  // otherwise this does
}

const invalid = math.MaxInt

// uvarint reads a varint of one byte. It is small enough to be inlined.
func uvarint(s string, at int) (uint64, int) {
	if uint(at) < uint(len(s)) && s[at] < 0x80 {
		return uint64(s[at]), at + 1
	}
	return 0, invalid
}

// longUvarint reads any varint in its shortest form.
func longUvarint(s string, at int) (uint64, int) {
	if at < len(s)-2 && s[at] >= 0x80 {
		switch a, b, c := uint64(s[at]), uint64(s[at+1]), uint64(s[at+2]); {
		case b-1 < 0x7f:
			return a&0x7f | b<<7, at + 2
		case b >= 0x80 && c-1 < 0x7f:
			return a&0x7f | b&0x7f<<7 | c<<14, at + 3
		}
	}
	r := reader{s: s[min(at, len(s)):]}
	if v := r.uint(); !r.bad {
		return v, len(s) - len(r.s)
	}
	return 0, invalid
}

// entries scans n entries of a map, and stores their positions in starts unless that is nil.
func (s *scanner) entries(at int, n uint64, sh *shape, depth int, starts []int) int {
	if depth > MaxDepth {
		return invalid
	}
	in, last, i := s.s, "", uint64(0)
	for ; i < n; i++ {
		if starts != nil && sh == awShape && i > 0 {
			done := 0
			at, last, done = s.usualElements(at, last, starts[i:n])
			if i += uint64(done); i == n {
				break
			}
		}
		if starts != nil {
			starts[i] = at
		}
		size, next := uvarint(in, at)
		if next == invalid {
			size, next = longUvarint(in, at)
		}
		if next == invalid || size > uint64(len(in)-next) {
			return invalid
		}
		at = next + int(size)
		key := in[next:at]
		below := sh.below(key)
		count, next := uvarint(in, at)
		if next == invalid {
			count, next = longUvarint(in, at)
		}
		if below == nil || count == 0 || i > 0 && last >= key {
			return invalid
		}
		if last = key; below.isMap() {
			at = s.entries(next, count, below, depth+1, nil)
		} else {
			at = s.dots(next, count, below)
		}
	}
	return at
}

// usualElements is the fast path of entries for sets. It scans elements that follow last, as long as they are short and
// have one valid dot of usual size, and leaves all else to its caller. It returns the last one, and their number.
func (s *scanner) usualElements(at int, last string, starts []int) (next int, _ string, n int) {
	const longest = 1 + 0x7f + 2 + 4 // the length, the key, the count and the span, and the offset
	in, spans, marks := s.s, s.ctx.spans, s.marks
	for ; n < len(starts) && at < len(in)-longest && in[at] < 0x80; n++ {
		end := at + 1 + int(in[at])
		key, dot := in[at+1:end], in[end:end+6]
		// The length of the offset varies at random, so it is decoded without a branch.
		word := uint32(dot[2]) | uint32(dot[3])<<8 | uint32(dot[4])<<16 | uint32(dot[5])<<24
		width := bits.TrailingZeros32(^word&0x80808080) + 1 // in bits; 33 if it is longer than the word
		word &= uint32(1<<(width&63) - 1)
		span, offset := uint64(dot[1]), uint64(word&0x7f|word>>1&0x3f80|word>>2&0x1fc000|word>>3&0xfe00000)
		if dot[0] != 1 || span >= uint64(min(len(spans), 0x80)) || width > 32 || (word|1)>>((width-8)&31) == 0 ||
			offset > spans[span].last-spans[span].first || last >= key || !marks.add(span, offset) {
			break
		}
		starts[n], at, last = at, end+2+width/8, key
	}
	return at, last, n
}

// dots scans the n dots of a dotSet or a dotFun.
func (s *scanner) dots(at int, n uint64, sh *shape) int {
	in, spans := s.s, s.ctx.spans
	var lastSpan, lastOffset uint64
	for i := range n {
		span, next := uvarint(in, at)
		if next == invalid {
			span, next = longUvarint(in, at)
		}
		offset, end := longUvarint(in, next)
		if end == invalid || span >= uint64(len(spans)) || offset > spans[span].last-spans[span].first ||
			i > 0 && (span < lastSpan || span == lastSpan && offset <= lastOffset) {
			return invalid
		}
		if s.marks == nil {
			s.refs = append(s.refs, dotRef{span, offset, at, end})
		} else if !s.marks.add(span, offset) {
			return invalid
		}
		if at, lastSpan, lastOffset = end, span, offset; sh.values == nil {
			continue
		}
		size, next := uvarint(in, at)
		if next == invalid {
			size, next = longUvarint(in, at)
		}
		if next == invalid || size > uint64(len(in)-next) || !sh.values(in[next:next+int(size)]) {
			return invalid
		}
		at = next + int(size)
	}
	return at
}

// packedMap reads the n entries of a map without decoding them.
func (r *reader) packedMap(c *Context, sh *shape, depth, n int) store {
	s, starts := scanner{s: r.s, ctx: c, marks: r.marks}, make([]int, n+1)
	if s.marks == nil {
		s.marks = new(dotMarks)
	}
	end := s.entries(0, uint64(n), sh, depth, starts)
	if !r.require(end != invalid) {
		return nil
	}
	starts[n], r.s = end, r.s[end:]
	return &packedMap{base: packed{s.s[:end], starts, *c, sh}, count: n}
}

// dotMarks is a bitmap of the dots of a context, which finds duplicates faster than a sort. The zero value has no
// bitmap, and finds none.
type dotMarks struct {
	first []uint64 // the bit of the first dot of each span
	bits  []uint64
}

// newDotMarks returns nil if the bitmap would have more than so many words.
func newDotMarks(c *Context, words int) *dotMarks {
	m, total := &dotMarks{first: make([]uint64, len(c.spans))}, uint64(0)
	for i, s := range c.spans {
		m.first[i] = total
		if total += s.last - s.first + 1; total/64 >= uint64(words) {
			return nil
		}
	}
	m.bits = make([]uint64, total/64+1)
	return m
}

// add marks a dot, and reports whether it was unmarked.
func (m *dotMarks) add(span, offset uint64) bool {
	if m.bits == nil {
		return true
	}
	n := m.first[span] + offset
	word, bit := &m.bits[n/64], uint64(1)<<(n%64)
	was := *word
	*word |= bit
	return was&bit == 0
}

// unmarked returns the dots of c that add did not get.
func (m *dotMarks) unmarked(c *Context) (rest Context) {
	for i, s := range c.spans {
		for offset := uint64(0); offset <= s.last-s.first; offset++ {
			if n := m.first[i] + offset; m.bits[n/64]&(1<<(n%64)) == 0 {
				rest.Add(clock.Dot{Actor: s.actor, Seq: s.first + offset})
			}
		}
	}
	return rest
}
