package dynamo

import (
	"errors"
	"math"
	"slices"
	"time"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/roster"
)

var errMalformed = errors.New("dynamo: not a message")

// Decode reads what AppendBinary wrote of any message or record here, and nothing else. The
// message shares b.
func Decode(b []byte) (process.Msg, error) {
	d := &wire.Decoder{B: b}
	m := decode(d, d.Byte())
	if m == nil || !d.Done() {
		return nil, errMalformed
	}
	return m, nil
}

func decode(d *wire.Decoder, tag byte) process.Msg {
	switch tag {
	case tagPut:
		m := &Put{ID: question(d), Key: string(d.Bytes()), Owner: id(d)}
		f := d.Flags(7)
		m.Early, m.Back, m.Brief, m.Object = f&1 != 0, f&2 != 0, f&4 != 0, object(d)
		return m
	case tagDone:
		m := &Done{ID: question(d)}
		f := d.Flags(3)
		m.Early, m.Brief, m.Key, m.Object = f&1 != 0, f&2 != 0, string(d.Bytes()), object(d)
		return m
	case tagGet:
		m := &Get{ID: question(d), Key: string(d.Bytes())}
		if len(d.B) > 0 {
			m.Known = d.Uint()
			d.Require(m.Known != 0)
		}
		return m
	case tagGot:
		return &Got{question(d), object(d)}
	case tagPing:
		return &Ping{d.Uint()}
	case tagPong:
		return &Pong{d.Uint()}
	case tagRing:
		return &Ring{roster.IDs(d), roster.IDs(d), zoning(d)}
	case tagHeld:
		m := &Held{Life: d.Uint(), Ring: Ring{Members: roster.IDs(d), Removed: roster.IDs(d)}}
		for range d.Count(1) {
			m.Places = append(m.Places, where(d))
		}
		m.Ring.Zoning = zoning(d)
		return m
	case tagCompare:
		m := &Compare{ID: question(d), Place: where(d)}
		d.Require(d.Count(1) == groups)
		for range groups {
			m.Groups = append(m.Groups, d.Uint())
		}
		return m
	case tagDiffer:
		return &Differ{question(d), tree(d), context(d)}
	case tagList:
		m := &List{ID: question(d), Place: where(d), From: string(d.Bytes()), To: string(d.Bytes())}
		for range d.Count(2) {
			m.Items = append(m.Items, Item{string(d.Bytes()), d.Uint()})
		}
		return m
	case tagKeys:
		return &Keys{question(d), string(d.Bytes()), d.Strings()}
	case tagOpen:
		return &Open{question(d), string(d.Bytes()), id(d), d.Flags(1) != 0}
	case tagResume:
		m := &Resume{Now: time.Duration(d.Uint())}
		kind := d.Uint()
		d.Require(kind <= math.MaxUint8)
		m.Req = process.Request{Kind: process.Kind(kind), Client: d.Uint(), Seq: d.Uint()}
		m.Key, m.Req.Cmd, m.Object, m.Informed = string(d.Bytes()), d.Bytes(), object(d), d.Flags(1) != 0
		return m
	}
	return decodeRecord(d, tag)
}

func decodeRecord(d *wire.Decoder, tag byte) process.Msg {
	switch tag {
	case tagTaken:
		return &Taken{where(d), dots(d), leaf(d), d.Uint(), d.Int(), d.Int(), d.Strings()}
	case tagSeen:
		return &Seen{where(d), context(d)}
	case tagLeft:
		return &Left{where(d)}
	case tagLife:
		return &Life{d.Uint()}
	case tagState:
		m := &State{Life: d.Uint(), Ring: Ring{Members: roster.IDs(d), Removed: roster.IDs(d)}}
		for i := range d.Count(6) {
			m.Places = append(m.Places, Place{Place: where(d), Seen: context(d), Tree: tree(d), Hints: d.Int(),
				Empty: d.Int()})
			d.Require(i == 0 || m.Places[i-1].Place < m.Places[i].Place)
		}
		m.Lost = d.Strings()
		if m.Life&rebuildBit != 0 {
			for i := range m.Places {
				m.Places[i].Dropped = context(d)
			}
		}
		m.Ring.Zoning = zoning(d)
		return m
	}
	return nil
}

func id(d *wire.Decoder) process.ID {
	n := d.Uint()
	d.Require(n <= math.MaxUint16)
	return process.ID(n)
}

func where(d *wire.Decoder) place {
	n := d.Uint()
	d.Require(n <= math.MaxUint32)
	return place(n)
}

func question(d *wire.Decoder) Question { return Question(d.Uint()) }

func leaf(d *wire.Decoder) uint64 {
	n := d.Uint()
	d.Require(n < leaves)
	return n
}

func context(d *wire.Decoder) (c crdt.Context) {
	d.Require(c.UnmarshalBinary(d.Bytes()) == nil)
	return c
}

func object(d *wire.Decoder) Object { return Object{Past: context(d), Versions: versions(d)} }

func versions(d *wire.Decoder) []Version {
	n := d.Count(4)
	vs := slices.Grow([]Version(nil), n)
	for i := range n {
		v := Version{Dot: clock.Dot{Actor: d.Uint(), Seq: d.Uint()}}
		if v.Dot.Seq == 0 {
			v.Deadline, v.Dot.Seq = Instant(d.Uint()), d.Uint()
			d.Require(v.Deadline > 0)
		}
		v.At, v.Value = clock.Hybrid(d.Uint()), d.Bytes()
		d.Require(v.Dot.Seq > 0 && (i == 0 || vs[i-1].Dot.Compare(v.Dot) < 0))
		vs = append(vs, v)
	}
	return vs
}

func dots(d *wire.Decoder) []clock.Dot {
	var ds []clock.Dot
	for range d.Count(2) {
		ds = append(ds, clock.Dot{Actor: d.Uint(), Seq: d.Uint()})
	}
	return ds
}

func tree(d *wire.Decoder) []Leaf {
	var ls []Leaf
	for i := range d.Count(2) {
		ls = append(ls, Leaf{leaf(d), d.Uint()})
		d.Require(i == 0 || ls[i-1].Number < ls[i].Number)
	}
	return ls
}
