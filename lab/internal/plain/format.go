package plain

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Name returns the name of the type of x, without its package and without the star of a pointer.
func Name(x any) string {
	t := reflect.TypeOf(x)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Name() == "" {
		return t.String()
	}
	return t.Name()
}

// Format describes a value that Encode accepts. A struct appears as name=value for its fields that are not zero.
// Equal values have equal text: it has no addresses, and maps are sorted.
func Format(x any) string {
	v := reflect.ValueOf(x)
	text := formatter{}.value(v)
	if reflect.Indirect(v).Kind() == reflect.Struct {
		return text[1 : len(text)-1] // without the braces
	}
	return text
}

// Describe returns the Name of x with its Format in braces.
func Describe(x any) string { return Name(x) + "{" + Format(x) + "}" }

// A formatter has the pointers and maps that lead to the current value, so that a cycle ends.
type formatter map[reference]bool

func (f formatter) value(v reflect.Value) string {
	if !v.IsValid() {
		return "nil"
	}
	if k := v.Kind(); k == reflect.Pointer || k == reflect.Map {
		ref := reference{v.Pointer(), v.Type()}
		if f[ref] {
			return "(cycle)"
		}
		f[ref] = true
		defer delete(f, ref)
	}
	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		return f.value(v.Elem())
	case reflect.Interface:
		if v.Elem().Kind() == reflect.Struct {
			return v.Elem().Type().Name() + f.value(v.Elem())
		}
		return f.value(v.Elem())
	case reflect.Struct:
		return "{" + f.fields(v) + "}"
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, f.value(v.Index(i)))
		}
	case reflect.Map:
		for i := v.MapRange(); i.Next(); {
			parts = append(parts, f.value(i.Key())+":"+f.value(i.Value()))
		}
		slices.Sort(parts)
	default:
		return scalar(v)
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func (f formatter) fields(v reflect.Value) string {
	var parts []string
	for i := range v.NumField() {
		switch field, name := v.Field(i), v.Type().Field(i).Name; {
		case field.IsZero():
		case field.Kind() == reflect.Bool:
			parts = append(parts, name)
		default:
			parts = append(parts, name+"="+f.value(field))
		}
	}
	return strings.Join(parts, " ")
}

// scalar describes a number, a boolean or a string. An integer with a String method, such as an enum, uses that.
func scalar(v reflect.Value) string {
	switch {
	case v.Type() == reflect.TypeFor[time.Duration]():
		return time.Duration(v.Int()).Round(time.Microsecond).String()
	case v.Kind() == reflect.String:
		return strconv.Quote(v.String())
	case v.CanInt(): // Methods cannot be called on the value of an unexported field, but on a copy.
		return fmt.Sprint(reflect.ValueOf(v.Int()).Convert(v.Type()))
	case v.CanUint():
		return fmt.Sprint(reflect.ValueOf(v.Uint()).Convert(v.Type()))
	}
	return fmt.Sprint(v)
}
