package lab

import (
	"fmt"
	"reflect"
	"slices"

	"althing/lab/internal/plain"
)

// durableFields are the index paths of the fields of a node that are tagged as durable.
type durableFields [][]int

// findDurable returns the durable fields of a struct and of the structs nested in it. A tag that would have no effect
// is an error, because the field would silently be lost in a crash.
func findDurable(t reflect.Type) (durableFields, error) {
	var all durableFields
	for i := range t.NumField() {
		f := t.Field(i)
		switch tag, tagged := f.Tag.Lookup("lab"); {
		case tag == "durable":
			all = append(all, []int{i})
		case tagged:
			return nil, fmt.Errorf(`%v.%s has the tag lab:%q: expected lab:"durable"`, t, f.Name, tag)
		case f.Type.Kind() == reflect.Struct:
			nested, err := findDurable(f.Type)
			if err != nil {
				return nil, err
			}
			for _, path := range nested {
				all = append(all, slices.Insert(path, 0, i))
			}
		case containsTag(f.Type, map[reflect.Type]bool{}):
			return nil, fmt.Errorf("%v.%s is not durable, so the tags within it have no effect: tag the field itself",
				t, f.Name)
		}
	}
	return all, nil
}

func containsTag(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return containsTag(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			if _, tagged := t.Field(i).Tag.Lookup("lab"); tagged || containsTag(t.Field(i).Type, seen) {
				return true
			}
		}
	}
	return false
}

// A disk has pointers to the values of a node's durable fields. Traces show its name.
type disk []any

// of returns the durable part of n, which shares memory with n.
func (d durableFields) of(n Node) disk {
	saved := make(disk, len(d))
	for i, path := range d {
		v := reflect.ValueOf(n).Elem()
		for _, index := range path {
			v = plain.Field(v, index)
		}
		saved[i] = v.Addr().Interface()
	}
	return saved
}

// restore sets the durable fields of n.
func (d durableFields) restore(n Node, saved disk) {
	for i, field := range d.of(n) {
		reflect.ValueOf(field).Elem().Set(reflect.ValueOf(saved[i]).Elem())
	}
}
