package plain

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
)

// Encode returns the canonical form of x, or an error that names the part of x that is not plain data.
func Encode(x any) ([]byte, error) {
	var e encoder
	e.dynamic(reflect.ValueOf(x))
	if err := cmp.Or(e.err, e.overlap()); err != nil {
		return nil, err
	}
	return e.b, nil
}

type encoder struct {
	b     []byte
	err   error // the first
	seen  map[reference]uint64
	spans []span
	inKey bool // it encodes the key of a map
}

// A span is the memory that a pointer or a slice refers to.
type span struct {
	from, to uintptr
	typ      reflect.Type
}

func (e *encoder) uint(n uint64)   { e.b = binary.AppendUvarint(e.b, n) }
func (e *encoder) float(f float64) { e.uint(math.Float64bits(f)) }

// dynamic encodes the content of an interface, with its type.
func (e *encoder) dynamic(v reflect.Value) {
	if !v.IsValid() {
		e.uint(0)
		return
	}
	n, err := register(v.Type())
	if err != nil {
		e.err = cmp.Or(e.err, err)
		return
	}
	e.uint(n)
	e.value(v)
}

func (e *encoder) value(v reflect.Value) {
	switch k := v.Kind(); {
	case k == reflect.Bool && v.Bool():
		e.uint(1)
	case k == reflect.Bool:
		e.uint(0)
	case v.CanInt():
		e.b = binary.AppendVarint(e.b, v.Int())
	case v.CanUint():
		e.uint(v.Uint())
	case v.CanFloat():
		e.float(v.Float())
	case v.CanComplex():
		e.float(real(v.Complex()))
		e.float(imag(v.Complex()))
	case k == reflect.String:
		e.uint(uint64(v.Len()))
		e.b = append(e.b, v.String()...)
	case k == reflect.Struct:
		for i := range v.NumField() {
			e.value(v.Field(i))
		}
	case k == reflect.Interface:
		e.dynamic(v.Elem())
	case k == reflect.Array:
		e.elements(v)
	case k == reflect.Slice && v.IsNil():
		e.uint(0)
	case k == reflect.Slice:
		e.uint(uint64(v.Len()) + 1)
		e.cover(v, v.Len())
		e.elements(v)
	case k == reflect.Pointer && e.inKey:
		e.err = cmp.Or(e.err, fmt.Errorf("a map key contains a %v, and pointers have no order: use an ID", v.Type()))
	case k == reflect.Pointer && e.mark(v):
		e.cover(v, 1)
		e.value(v.Elem())
	case k == reflect.Map && e.mark(v):
		e.entries(v)
	}
}

func (e *encoder) elements(v reflect.Value) {
	for i := range v.Len() {
		e.value(v.Index(i))
	}
}

// mark encodes the marker of a pointer or a map, and reports whether its target must follow.
func (e *encoder) mark(v reflect.Value) bool {
	if v.IsNil() {
		e.uint(isNil)
		return false
	}
	ref := reference{v.Pointer(), v.Type()}
	if n, ok := e.seen[ref]; ok {
		e.uint(firstSeen + n)
		return false
	}
	if e.seen == nil {
		e.seen = map[reference]uint64{}
	}
	e.seen[ref] = uint64(len(e.seen))
	e.uint(isNew)
	return true
}

// entries encodes a map in the order of its encoded keys. The values follow the sort, because the numbers of shared
// targets depend on the order in which they are met.
func (e *encoder) entries(m reflect.Value) {
	type entry struct {
		key   []byte
		value reflect.Value
	}
	all := make([]entry, 0, m.Len())
	for i := m.MapRange(); i.Next(); {
		key := encoder{inKey: true}
		key.value(i.Key())
		e.err = cmp.Or(e.err, key.err)
		all = append(all, entry{key.b, i.Value()})
	}
	slices.SortFunc(all, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
	e.uint(uint64(len(all)))
	for _, x := range all {
		e.b = append(e.b, x.key...)
		e.value(x.value)
	}
}

// cover records the memory of the n elements that a pointer or a slice refers to.
func (e *encoder) cover(v reflect.Value, n int) {
	if size := uintptr(n) * v.Type().Elem().Size(); size > 0 {
		e.spans = append(e.spans, span{v.Pointer(), v.Pointer() + size, v.Type()})
	}
}

// overlap returns an error for a pointer into the middle of another part of the value. In a copy it would point to
// separate memory, and a write through it would silently be lost.
func (e *encoder) overlap() error {
	slices.SortFunc(e.spans, func(a, b span) int {
		return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to))
	})
	var outer span // the one that reaches furthest
	for _, s := range e.spans {
		if s.from < outer.to && (s.typ.Kind() == reflect.Pointer || outer.typ.Kind() == reflect.Pointer) {
			return fmt.Errorf("a %v points into a %v, which a copy cannot preserve: use an index", s.typ, outer.typ)
		}
		if s.to > outer.to {
			outer = s
		}
	}
	return nil
}
