package adversary

import (
	"reflect"
	"unsafe"
)

// footprint returns the bytes that are reachable from x. It counts shared memory once, and ignores unused capacity.
// Unlike Process.AppendState, it cannot leave out a field.
func footprint(x any) int {
	m := meter{seen: map[unsafe.Pointer]struct{}{}}
	return m.behind(reflect.ValueOf(x))
}

type meter struct {
	seen map[unsafe.Pointer]struct{}
}

// first reports whether the memory that v refers to is met for the first time.
func (m *meter) first(v reflect.Value) bool {
	before := len(m.seen)
	m.seen[v.UnsafePointer()] = struct{}{}
	return len(m.seen) > before
}

// behind returns the bytes that v refers to, without those of v itself.
func (m *meter) behind(v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Interface:
		return m.behind(v.Elem())
	case reflect.Pointer:
		if !v.IsNil() && m.first(v) {
			return int(v.Type().Elem().Size()) + m.behind(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			size += m.behind(v.Field(i))
		}
	case reflect.Slice:
		if v.Len() > 0 && m.first(v) {
			return v.Len()*int(v.Type().Elem().Size()) + m.elements(v)
		}
	case reflect.Array:
		return m.elements(v)
	case reflect.Map:
		if v.Len() > 0 && m.first(v) {
			size = v.Len() * int(v.Type().Key().Size()+v.Type().Elem().Size())
			for i := v.MapRange(); i.Next(); {
				size += m.behind(i.Key()) + m.behind(i.Value())
			}
		}
	}
	return size
}

func (m *meter) elements(v reflect.Value) (size int) {
	if v.Type().Elem().Kind() <= reflect.Complex128 { // Numbers refer to nothing.
		return 0
	}
	for i := range v.Len() {
		size += m.behind(v.Index(i))
	}
	return size
}
