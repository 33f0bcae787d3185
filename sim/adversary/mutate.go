package adversary

import (
	"math"
	"reflect"
	"slices"

	"althing/process"
	"althing/sim/rng"
)

// A mutator changes messages.
type mutator struct {
	rng.Source
	corpus corpus
	ids    int // replica IDs up to this one exist
}

// choose returns a node of m that ok accepts. Each site is equally likely, however long the lists are.
func (u *mutator) choose(m process.Msg, ok func(*node) bool) (node, bool) {
	var sites []site
	nodes := slices.DeleteFunc(walk(nil, m), func(n node) bool { return !ok(&n) })
	for _, n := range nodes {
		if !slices.Contains(sites, n.site) {
			sites = append(sites, n.site)
		}
	}
	if len(sites) == 0 {
		return node{}, false
	}
	at := rng.Pick(&u.Source, sites)
	return rng.Pick(&u.Source, slices.DeleteFunc(nodes, func(n node) bool { return n.site != at })), true
}

// mutate changes one value inside m, in place.
func (u *mutator) mutate(m process.Msg) {
	signatures := u.Below(20) == 0 // A broken signature usually just gets the message dropped.
	n, ok := u.choose(m, func(n *node) bool { return signatures || !isSignature(n) })
	if !ok {
		return
	}
	before := deepCopy(n.Value)
	if u.Below(3) > 0 || !u.splice(&n) {
		u.alter(&n)
	}
	if (n.CanUint() || n.Kind() == reflect.Array) && u.Below(2) == 0 {
		propagate(m, &n, before)
	}
}

func isSignature(n *node) bool { return isBytes(n.Value) && n.Type().Name() == "Signature" }

// propagate repeats the change of n in all fields of that name that had the same value, so that the message stays
// consistent: a view, for example, changes together with the views of the messages that it quotes.
func propagate(m process.Msg, n *node, before reflect.Value) {
	for _, o := range walk(nil, m) {
		if o.Type() == n.Type() && o.Equal(before) && o.name() == n.name() {
			o.Set(n.Value)
		}
	}
}

// splice replaces a value by one from the corpus, if there is one. This replays old certificates.
func (u *mutator) splice(n *node) bool {
	v, ok := u.corpus.part(n.site, n.Type(), &u.Source)
	if ok {
		n.Set(v)
	}
	return ok
}

// alter changes a value according to its type.
func (u *mutator) alter(n *node) {
	switch {
	case n.Type() == reflect.TypeFor[process.ID]():
		n.SetUint(uint64(u.Below(u.ids + 3)))
	case n.Kind() == reflect.Uint8: // usually an enumeration
		n.SetUint(uint64(u.Below(16)))
	case n.CanUint():
		n.SetUint(u.number(n.Uint()))
	case n.CanInt():
		n.SetInt(int64(u.number(uint64(n.Int()))))
	case n.Kind() == reflect.Bool:
		n.SetBool(!n.Bool())
	case n.Kind() == reflect.String:
		n.SetString(string(u.bytes([]byte(n.String()))))
	case isBytes(n.Value):
		n.SetBytes(u.bytes(n.Bytes()))
	case n.Kind() == reflect.Slice:
		u.list(n.Value)
	case n.Kind() == reflect.Array && n.Len() > 0 && n.Index(0).CanUint() && u.Below(4) > 0:
		e := n.Index(u.Below(n.Len()))
		e.SetUint(e.Uint() ^ 1)
	case n.IsZero():
		u.splice(n)
	default:
		n.SetZero()
	}
}

// number returns a neighbor of was, which passes most range checks, or a boundary value, which tests them.
func (u *mutator) number(was uint64) uint64 {
	if u.Below(3) > 0 {
		near := []uint64{was + 1, was + 1, was - 1, was + 2, was - 2, was + uint64(u.Below(8)),
			was + uint64(u.Scale(8, 4096))}
		return rng.Pick(&u.Source, near)
	}
	return rng.Pick(&u.Source, []uint64{0, 0, 1, 1 << 20, 1 << 32, math.MaxInt64, 1 << 63, math.MaxUint64 - 1,
		math.MaxUint64})
}

func (u *mutator) bytes(b []byte) []byte {
	switch k := u.Below(4); {
	case k == 0 || len(b) == 0:
		return append(b, byte(u.Below(256)))
	case k == 1:
		return b[:u.Below(len(b))]
	case k == 2:
		return nil
	}
	b[u.Below(len(b))] ^= 1 << u.Below(8)
	return b
}

// list drops, repeats, reorders or adds elements.
func (u *mutator) list(v reflect.Value) {
	elements := make([]reflect.Value, v.Len())
	for i := range elements {
		elements[i] = v.Index(i)
	}
	n := len(elements)
	switch i, k := u.Below(n), u.Below(8); {
	case k == 0 || n == 0:
		e, ok := u.corpus.part(site{v.Type(), -1}, v.Type().Elem(), &u.Source)
		if !ok {
			e = reflect.Zero(v.Type().Elem())
		}
		elements = slices.Insert(elements, u.Below(n+1), e)
	case k == 1:
		elements = slices.Delete(elements, i, i+1)
	case k == 2:
		elements = elements[:i]
	case k == 3:
		elements = elements[i : i+1]
	case k == 4:
		elements = slices.Insert(elements, i, elements[i])
	case k == 5:
		elements[i], elements[n-1] = elements[n-1], elements[0]
	case k == 6:
		elements[i], elements[(i+1)%n] = elements[(i+1)%n], elements[i]
	default:
		elements = slices.Repeat(elements[i:i+1], n)
	}
	setList(v, elements)
}

// setList makes the slice v hold copies of the elements.
func setList(v reflect.Value, elements []reflect.Value) {
	list := reflect.MakeSlice(v.Type(), len(elements), len(elements))
	for i, e := range elements {
		copyInto(list.Index(i), e)
	}
	v.Set(list)
}

// maxRepeats bounds the elements that inflate adds to a list, because each may need a signature.
const maxRepeats = 2000

// inflate pads one string or list of m, so that the encoding has almost size bytes.
func (u *mutator) inflate(m process.Msg, size int) {
	lists := u.Below(4) == 0
	n, ok := u.choose(m, func(n *node) bool {
		if n.Kind() == reflect.String || isBytes(n.Value) {
			return !lists && !isSignature(n)
		}
		return lists && n.Kind() == reflect.Slice && n.Len() > 0
	})
	const prefixGrowth = 3 // A longer string has a longer length prefix.
	before := len(encode(m))
	room := size - before - prefixGrowth
	switch {
	case !ok || room <= 0:
	case n.Kind() == reflect.String:
		n.SetString(n.String() + string(slices.Repeat([]byte{'x'}, room)))
	case !lists:
		n.SetBytes(append(n.Bytes(), slices.Repeat([]byte{'x'}, room)...))
	default:
		e := n.Index(u.Below(n.Len()))
		n.Set(reflect.Append(n.Value, deepCopy(e)))
		for range min(room/max(len(encode(m))-before, 1), maxRepeats) - 1 {
			n.Set(reflect.Append(n.Value, deepCopy(e)))
		}
	}
}

// vouch makes m describe a forged application state: fields that hold a digest or an index get that state's.
func vouch(m process.Msg, s *process.State) {
	for _, n := range walk(nil, m) {
		switch {
		case isBytes(n.Value) && n.Len() == len(s.Digest):
			n.SetBytes(slices.Clone(s.Digest))
		case n.Kind() == reflect.Uint64 && n.name() == "Index":
			n.SetUint(s.Index)
		}
	}
}

func encode(m process.Msg) []byte {
	b, _ := m.AppendBinary(nil) // It never fails, by its contract.
	return b
}
