package adversary

import (
	"reflect"
	"slices"

	"althing/process"
)

// anonymous returns the structs in m that say they are by process.Anonymous. They have no signature.
func anonymous(m process.Msg) (all []reflect.Value) {
	if _, quotes := m.(process.Quoting); !quotes {
		return nil
	}
	for _, n := range walk(nil, m) {
		if n.field >= 0 && n.Type() == reflect.TypeFor[process.ID]() && n.Uint() == uint64(process.Anonymous) {
			all = append(all, n.parent)
		}
	}
	return all
}

// confineAnonymous treats the anonymous parts of a forgery as the adversary's own, unless the original has them too.
func confineAnonymous(forgery, original process.Msg) {
	honest := anonymous(original)
	for _, v := range anonymous(forgery) {
		if !slices.ContainsFunc(honest, func(h reflect.Value) bool {
			return reflect.DeepEqual(h.Interface(), v.Interface())
		}) {
			confine(v)
		}
	}
}
