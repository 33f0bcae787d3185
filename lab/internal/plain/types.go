// Package plain encodes, decodes and prints plain Go values by reflection, including their unexported fields.
//
// The encoding is canonical: equal values have equal bytes, whatever the order in which their maps were filled. It
// preserves nil, and the sharing of pointers and maps within one value, so cycles are allowed. Slices are copied one
// by one, even if they share an array. Types are encoded as numbers that only this process knows, so the bytes must
// not be stored or sent to another.
package plain

import (
	"fmt"
	"reflect"
	"sync"
	"time"
	"unsafe"
)

// The registry numbers the dynamic types of interface values from 1, because 0 stands for nil.
var registry struct {
	mu      sync.Mutex // serializes registrations
	count   uint64
	numbers sync.Map // of reflect.Type to uint64
	types   sync.Map // of uint64 to reflect.Type
}

// register checks a type on its first use, and returns its number.
func register(t reflect.Type) (uint64, error) {
	if n, ok := registry.numbers.Load(t); ok {
		return n.(uint64), nil
	}
	if t.Kind() == reflect.Pointer && t.Implements(reflect.TypeFor[error]()) {
		return 0, fmt.Errorf("%v is an error, whose copy would not equal the original: use a string or a code", t)
	}
	if err := check(t, t.String(), map[reflect.Type]bool{}); err != nil {
		return 0, err
	}
	registry.mu.Lock()
	defer registry.mu.Unlock()
	if n, ok := registry.numbers.Load(t); ok {
		return n.(uint64), nil
	}
	registry.count++
	registry.types.Store(registry.count, t)
	registry.numbers.Store(t, registry.count)
	return registry.count, nil
}

// check returns an error if a value of type t, which is found at path, may contain anything that cannot be copied.
func check(t reflect.Type, path string, seen map[reflect.Type]bool) error {
	if t == reflect.TypeFor[time.Time]() {
		return fmt.Errorf("%s is a time.Time, but simulated clocks have no date: use a time.Duration", path)
	}
	if seen[t] {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return fmt.Errorf("%s has type %v, which cannot be copied or compared: use plain data", path, t)
	case reflect.Pointer:
		return check(t.Elem(), path, seen)
	case reflect.Slice, reflect.Array:
		return check(t.Elem(), path+"[]", seen)
	case reflect.Map:
		if err := check(t.Key(), path+"[key]", seen); err != nil {
			return err
		}
		return check(t.Elem(), path+"[]", seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if err := check(t.Field(i).Type, path+"."+t.Field(i).Name, seen); err != nil {
				return err
			}
		}
	}
	return nil
}

// Field returns field i of an addressable struct. It can be read and set even if it is unexported.
func Field(v reflect.Value, i int) reflect.Value {
	f := v.Field(i)
	if f.CanSet() {
		return f
	}
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}

// A reference identifies the target of a pointer or a map. A struct and its first field differ only in their types.
type reference struct {
	address uintptr
	typ     reflect.Type
}

// Markers of pointers and maps. A higher number refers to an earlier target, counted from firstSeen.
const (
	isNil = iota
	isNew
	firstSeen
)
