package plain

import (
	"encoding/binary"
	"math"
	"reflect"
)

// Decode returns a new copy of the value that b encodes. The bytes must come from Encode in this process.
func Decode(b []byte) any {
	var x any
	d := decoder{b: b}
	d.value(reflect.ValueOf(&x).Elem())
	return x
}

type decoder struct {
	b    []byte
	seen []reflect.Value // pointers and maps, in the order of their first appearance
}

func (d *decoder) uint() uint64 {
	n, size := binary.Uvarint(d.b)
	d.b = d.b[size:]
	return n
}

func (d *decoder) float() float64 { return math.Float64frombits(d.uint()) }

// value decodes into v, which is settable and zero.
func (d *decoder) value(v reflect.Value) {
	switch k := v.Kind(); {
	case k == reflect.Bool:
		v.SetBool(d.uint() == 1)
	case v.CanInt():
		n, size := binary.Varint(d.b)
		d.b = d.b[size:]
		v.SetInt(n)
	case v.CanUint():
		v.SetUint(d.uint())
	case v.CanFloat():
		v.SetFloat(d.float())
	case v.CanComplex():
		v.SetComplex(complex(d.float(), d.float()))
	case k == reflect.String:
		n := d.uint()
		v.SetString(string(d.b[:n]))
		d.b = d.b[n:]
	case k == reflect.Struct:
		for i := range v.NumField() {
			d.value(Field(v, i))
		}
	case k == reflect.Interface:
		if t, ok := registry.types.Load(d.uint()); ok {
			v.Set(d.new(t.(reflect.Type)))
		}
	case k == reflect.Array:
		d.elements(v)
	case k == reflect.Slice:
		if n := int(d.uint()) - 1; n >= 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			d.elements(v)
		}
	default:
		d.target(v)
	}
}

func (d *decoder) new(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	d.value(v)
	return v
}

func (d *decoder) elements(v reflect.Value) {
	for i := range v.Len() {
		d.value(v.Index(i))
	}
}

// target decodes a pointer or a map. It is remembered before its content, which may refer to it.
func (d *decoder) target(v reflect.Value) {
	switch marker, t := d.uint(), v.Type(); {
	case marker == isNil:
	case marker >= firstSeen:
		v.Set(d.seen[marker-firstSeen])
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		d.seen = append(d.seen, v)
		d.value(v.Elem())
	default:
		v.Set(reflect.MakeMap(t))
		d.seen = append(d.seen, v)
		for range d.uint() {
			v.SetMapIndex(d.new(t.Key()), d.new(t.Elem()))
		}
	}
}
