package adversary

import (
	"reflect"
	"slices"

	"althing/process"
)

// A site is a position in the message types: a field of a struct, or the elements of a slice.
type site struct {
	owner reflect.Type
	field int // -1: an element
}

// A node is one value inside a message.
type node struct {
	reflect.Value
	site
	parent reflect.Value // the struct or slice that holds it
}

// name returns the name of the node's field, or "" for an element.
func (n *node) name() string {
	if n.field < 0 {
		return ""
	}
	return n.owner.Field(n.field).Name
}

// walk appends all values inside m, outer ones first. Byte strings and arrays are leaves.
func walk(nodes []node, m process.Msg) []node {
	return descend(slices.Grow(nodes, 32), reflect.ValueOf(m))
}

func descend(nodes []node, v reflect.Value) []node {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return descend(nodes, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanSet() {
				nodes = descend(append(nodes, node{f, site{v.Type(), i}, v}), f)
			}
		}
	case reflect.Slice:
		for i := 0; !isBytes(v) && i < v.Len(); i++ {
			nodes = descend(append(nodes, node{v.Index(i), site{v.Type(), -1}, v}), v.Index(i))
		}
	}
	return nodes
}

func isBytes(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8
}

// clone returns a copy of m that shares no memory with it. Unexported fields stay zero: they only cache digests.
func clone(m process.Msg) process.Msg { return deepCopy(reflect.ValueOf(m)).Interface().(process.Msg) }

func deepCopy(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	copyInto(c, v)
	return c
}

func copyInto(dst, src reflect.Value) {
	switch src.Kind() {
	case reflect.Pointer:
		if !src.IsNil() {
			dst.Set(reflect.New(src.Type().Elem()))
			copyInto(dst.Elem(), src.Elem())
		}
	case reflect.Interface:
		if !src.IsNil() {
			dst.Set(deepCopy(src.Elem()))
		}
	case reflect.Struct:
		for i := range src.NumField() {
			if f := dst.Field(i); f.CanSet() {
				copyInto(f, src.Field(i))
			}
		}
	case reflect.Slice:
		if src.IsNil() {
			return
		}
		dst.Set(reflect.MakeSlice(src.Type(), src.Len(), src.Len()))
		if isBytes(src) {
			reflect.Copy(dst, src)
			return
		}
		for i := range src.Len() {
			copyInto(dst.Index(i), src.Index(i))
		}
	default:
		dst.Set(src)
	}
}
