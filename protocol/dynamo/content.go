package dynamo

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"althing/crdt"
	"althing/protocol/internal/hlc"
)

// A data type is one that package crdt has: a counter, a set, or a map. Its key has a version for each node that
// takes changes; see change.
func (c Content) dataType() bool { return c >= Counter }

// joined returns the join of all versions of a data type. One that is damaged counts for nothing.
func joined[T any, S crdt.State[T]](versions []Version) S {
	var all S
	for i := range versions {
		var one S = new(T)
		switch _, w := binary.Uvarint(versions[i].Value); {
		case w <= 0 || one.UnmarshalBinary(versions[i].Value[w:]) != nil:
		case all == nil:
			all = one
		default:
			all.Join((*T)(one))
		}
	}
	if all == nil {
		all = new(T)
	}
	return all
}

// show fills in what a reader sees at a time: the siblings, the elements of a set, or the fields of a hash or a map.
func (o *Object) show(a *Answer, c Content, view View, now Instant) {
	a.Found = len(o.Versions) > 0
	switch {
	case !a.Found:
	case c == Counter:
		n := joined[crdt.PNCounter](o.Versions).Value()
		a.Values = []Shown{{Value: strconv.AppendInt(nil, n, 10)}}
	case c == Set:
		for e := range joined[crdt.AWSet](o.Versions).All() {
			a.Values = append(a.Values, Shown{Value: []byte(e)})
		}
	case c == Any:
		peek(o.Versions, now).show(a, view)
	case c.dataType():
		a.Fields = below(joined[crdt.Map](o.Versions), nil, nil)
	default:
		for _, v := range unexpired(o.Versions, now) {
			a.Values = append(a.Values, Shown{v.Value, v.Dot, hlc.Time(v.At), v.Deadline})
		}
		a.Found = len(a.Values) > 0
	}
}

// below appends all fields below a path; of inner maps, their fields.
func below(m *crdt.Map, path []string, fields []Field) []Field {
	for name, kind := range m.Fields(path...) {
		f := Field{Path: append(slices.Clip(path), name), Kind: kind}
		switch kind {
		case crdt.Nested:
			fields = below(m, f.Path, fields)
			continue
		case crdt.Counter:
			f.Values = [][]byte{strconv.AppendInt(nil, m.Counter(f.Path...).Value(), 10)}
		case crdt.Flag:
			f.Values = [][]byte{[]byte("true")}
		case crdt.Register:
			for _, v := range m.Register(f.Path...).Values() {
				f.Values = append(f.Values, []byte(v))
			}
		case crdt.Set:
			for e := range m.Set(f.Path...).All() {
				f.Values = append(f.Values, []byte(e))
			}
		}
		fields = append(fields, f)
	}
	return fields
}

// shows reports whether readers are shown anything at a time.
func (o *Object) shows(c Content, now Instant) bool {
	var a Answer
	o.show(&a, c, View{Partial: true}, now)
	return len(a.Values)+len(a.Fields) > 0
}

// text returns the answer as text: the token, and each value behind a space, quoted as in Go. Equal siblings are one,
// and each field comes before its value.
func (a *Answer) text(c Content) []byte {
	var values []string
	for i := range a.Values {
		values = append(values, string(a.Values[i].Value))
	}
	if len(values) > 0 && a.Values[0].Dot.Seq > 0 {
		slices.Sort(values)
		values = slices.Compact(values)
	}
	for i := range a.Fields {
		f := &a.Fields[i]
		if name := strings.Join(f.Path, pathSeparator); c == Map {
			values = append(values, name+" "+f.Kind.String())
		} else if name != "" {
			values = append(values, name)
		}
		values = append(values, string(bytes.Join(f.Values, []byte{'\n'})))
	}
	b := []byte(a.Token)
	for _, v := range values {
		b = strconv.AppendQuote(append(b, ' '), v)
	}
	return b
}

// short says how many there are of how many.
func short(name string, have, want int) string { return fmt.Sprintf("%s: %d of %d", name, have, want) }
