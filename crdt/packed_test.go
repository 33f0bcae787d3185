package crdt

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"althing/clock"
	"althing/internal/testsuite"
)

// A twin is one state in two forms: decoded with packed maps, and decoded entry by entry.
type twin struct{ packed, plain *Map }

// decodeTwin fails unless both decoders give the same verdict.
func decodeTwin(t *testing.T, b []byte) (x twin, ok bool) {
	t.Helper()
	x = twin{new(Map), new(Map)}
	r := read(b, tagMap)
	r.plain = true
	got, want := x.packed.UnmarshalBinary(b), x.plain.read(r)
	if (got == nil) != (want == nil) {
		t.Fatalf("the packed decoder says %v, and the plain one %v, of %x", got, want, b)
	}
	return x, got == nil
}

// encode fails unless both forms have the same bytes.
func (x twin) encode(t *testing.T) []byte {
	t.Helper()
	got, _ := x.packed.MarshalBinary()
	want, _ := x.plain.MarshalBinary()
	if !bytes.Equal(got, want) {
		t.Fatalf("the packed form is\n%v\nand the plain one\n%v", x.packed, x.plain)
	}
	return got
}

// randomChange returns a change of a large set, a large map, or a large set within that map.
func randomChange(rng *rand.Rand, actor uint64) func(*Map) *Map {
	name, value, n := strconv.Itoa(rng.IntN(90)), strconv.Itoa(rng.IntN(1000)), rng.IntN(2000)
	if rng.IntN(50) == 0 {
		name, value = fmt.Sprintf("%0200s", name), fmt.Sprintf("%0200s", value) // lengths of two bytes
	}
	return func(m *Map) *Map {
		switch {
		case n < 500:
			return m.Set("s").Add(actor, name)
		case n < 650:
			return m.Set("s").Remove(name)
		case n < 1000:
			return m.Register("m", name, "=").Set(actor, value)
		case n < 1150:
			return m.Counter("m", name, "+").Add(actor, int64(n-1075))
		case n < 1250:
			return m.Flag("m", name).Enable(actor)
		case n < 1400:
			return m.Remove("m", name)
		case n < 1850:
			return m.Set("m", "inner").Add(actor, name)
		case n < 1950:
			return m.Set("m", "inner").Remove(name)
		case n < 1998:
			return m.RemoveSeen(m.Seen("m", name))
		}
		return m.Remove([]string{"s", "m"}[n%2])
	}
}

// Replicas change, join, clone and decode their states at random. Deltas arrive out of order, so that contexts have
// gaps, and in some runs replicas share an actor by mistake. The packed form must never differ from the plain one.
func TestPackedEqualsPlain(t *testing.T) {
	packedJoins := 0
	for seed := range uint64(testsuite.Size(4, 100)) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var replicas [3]twin
		var deltas []twin
		for i := range replicas {
			replicas[i] = twin{new(Map), new(Map)}
			for n := range 125 * (seed % 2) { // The numbers of spans grow from one byte to two.
				replicas[i].packed.ctx.Add(clock.Dot{Seq: 2*n + 1})
				replicas[i].plain.ctx.Add(clock.Dot{Seq: 2*n + 1})
			}
		}
		for step := range 300 {
			i := rng.IntN(len(replicas))
			x, other := &replicas[i], replicas[(i+1+rng.IntN(2))%len(replicas)]
			switch n := rng.IntN(10); {
			case n < 4:
				actor := uint64(i+1) + 3*uint64((300-step)/100) // New actors come first, which moves all spans.
				if seed%4 == 3 {
					actor = uint64(i / 2)
				}
				for range 1 + rng.IntN(20) {
					change := randomChange(rng, actor)
					deltas = append(deltas, twin{change(x.packed), change(x.plain)})
					deltas[len(deltas)-1].encode(t)
				}
			case n < 5 && len(deltas) > 0:
				other = deltas[rng.IntN(len(deltas))]
				fallthrough
			case n < 7:
				if _, ok := at(other.packed.root, []string{"mm"}).(*packedMap); ok {
					packedJoins++
				}
				x.packed.Join(other.packed)
				x.plain.Join(other.plain)
			case n < 9:
				if y, ok := decodeTwin(t, x.encode(t)); ok {
					*x = y
				} else if seed%4 != 3 {
					t.Fatalf("seed %d: a state does not decode", seed)
				}
			default:
				clone := twin{x.packed.Clone(), x.plain.Clone()}
				x.packed.Set("m", "inner").Add(9, "only in the original")
				*x = clone
			}
			other.encode(t)
			x.compare(t)
		}
	}
	if packedJoins < 50 {
		t.Errorf("only %d joins had a packed map", packedJoins)
	}
}

// compare fails unless both forms show the same.
func (x twin) compare(t *testing.T) {
	t.Helper()
	x.encode(t)
	show := func(m *Map) string {
		var fields []string
		for name, kind := range m.Fields("m") {
			fields = append(fields, name+kind.String())
		}
		return fmt.Sprint(m.String(), m.Size(), m.len([]string{"ss"}), slices.Collect(m.Set("s").All()), fields)
	}
	if got, want := show(x.packed), show(x.plain); got != want {
		t.Fatalf("the packed form shows\n%s\nand the plain one\n%s", got, want)
	}
	if x.plain.root == nil {
		return
	}
	live := contextOf(x.plain.root.dots(nil))
	if got, want := x.packed.Removed(), x.plain.ctx.Without(&live); !got.Equal(&want) {
		t.Fatalf("removed are %v, want %v", got, want)
	}
}

// Both decoders must refuse the same damaged bytes, and what they accept must be canonical.
func TestPackedRefusesWhatPlainRefuses(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	accepted, refused := 0, 0
	// The later ones make offsets of three and more bytes, and contexts that are too large for a bitmap.
	for _, earlier := range []uint64{1, 20_000, 1 << 22, 1 << 40} {
		m := newMap(causal{ctx: Context{[]span{{2, 1, earlier}}}})
		for m.len([]string{"ss"}) < minPackedEntries || m.len([]string{"mm"}) < minPackedEntries {
			randomChange(rng, 1+rng.Uint64N(2))(m)
		}
		valid, _ := m.MarshalBinary()
		for range 3000 {
			b, i := slices.Clone(valid), rng.IntN(len(valid))
			switch rng.IntN(6) {
			case 0:
				b = b[:i]
			case 1:
				b = slices.Insert(b, i+1, 0) // a varint that is too long
				b[i] |= 0x80
			case 2:
				b[i] = []byte{0, 0x80, 0xff}[rng.IntN(3)]
			default:
				b[i] += byte(rng.IntN(5) - 2)
			}
			x, ok := decodeTwin(t, b)
			if !ok {
				refused++
			} else if accepted++; !bytes.Equal(x.encode(t), b) {
				t.Fatalf("%x was accepted, and is not canonical", b)
			}
		}
	}
	if accepted < 1000 || refused < 1000 {
		t.Errorf("%d inputs were accepted and %d refused: too few of one kind", accepted, refused)
	}
}

// A packed map bounds the depth of what is below it exactly as a plain one does.
func TestPackedDepth(t *testing.T) {
	for depth := MaxDepth - 1; depth <= MaxDepth+2; depth++ {
		m := new(Map)
		for i := range minPackedEntries {
			m.Flag(strconv.Itoa(i)).Enable(1)
		}
		m.mark(append(slices.Repeat([]string{"mx"}, depth-1), "sx", "element"), 1)
		b, _ := m.MarshalBinary()
		if _, ok := decodeTwin(t, b); ok != (depth <= MaxDepth) {
			t.Errorf("a set at depth %d: accepted is %v", depth, ok)
		}
	}
}

// A store may accept any change of a full key that leaves ContentBytes as it is, although the encoding grows.
func TestContentBytes(t *testing.T) {
	var m Map
	m.Set("s").Add(1, "a")
	m.Register("r").Set(1, "old")
	content, size := m.ContentBytes(), m.Size().Bytes
	m.Set("s").Add(1<<60, "a")
	if m.Register("r").Set(1<<60, "new"); m.ContentBytes() != content || m.Size().Bytes <= size {
		t.Errorf("the content went from %d to %d bytes, and all from %d to %d", content, m.ContentBytes(), size,
			m.Size().Bytes)
	}
	if m.Register("r").Set(1, "more"); m.ContentBytes() != content+1 {
		t.Errorf("one more byte makes %d of %d", m.ContentBytes(), content)
	}
}
