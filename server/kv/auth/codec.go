package auth

import (
	"encoding/binary"
	"slices"

	"althing/internal/wire"
)

const (
	flagNoPassword byte = 1 << iota
	flagRead
	flagWrite
)

// Append appends the bytes of a change: what CutChange reads.
func (c *Change) Append(b []byte) []byte {
	b = append(b, byte(c.Verb), wire.Flag(c.NoPassword, flagNoPassword)|c.Grant.flags())
	b = wire.AppendString(b, c.User)
	b = wire.AppendString(b, c.Role)
	for _, v := range [...][]byte{c.Secret, c.Grant.Key, c.Grant.End} {
		b = wire.AppendBytes(b, v)
	}
	return b
}

func (g *Grant) flags() byte { return wire.Flag(g.Read, flagRead) | wire.Flag(g.Write, flagWrite) }

func (g *Grant) set(flags byte) { g.Read, g.Write = flags&flagRead != 0, flags&flagWrite != 0 }

// CutChange reads what Append wrote. The change shares the bytes.
func CutChange(d *wire.Decoder) *Change {
	c := &Change{Verb: Verb(d.Byte())}
	d.Know(c.Verb >= 1 && c.Verb <= lastVerb)
	flags := d.Flags(flagNoPassword | flagRead | flagWrite)
	c.NoPassword = flags&flagNoPassword != 0
	c.Grant.set(flags)
	c.User, c.Role = string(d.Bytes()), string(d.Bytes())
	c.Secret, c.Grant.Key, c.Grant.End = d.Bytes(), d.Bytes(), d.Bytes()
	return c
}

// Record returns a user as it is stored, without the name.
func (u *User) Record() []byte {
	b := []byte{wire.Flag(u.NoPassword, flagNoPassword)}
	b = binary.AppendUvarint(b, u.Since)
	b = wire.AppendBytes(b, u.Hash)
	return wire.AppendStrings(b, u.Roles)
}

// ReadUser reads what Record wrote.
func ReadUser(name string, b []byte) (*User, error) {
	d := wire.Decoder{B: slices.Clone(b)}
	u := &User{Name: name, NoPassword: d.Flags(flagNoPassword) != 0, Since: d.Uint(), Hash: d.Bytes(),
		Roles: d.Strings()}
	if !d.Done() || name == "" || !slices.IsSorted(u.Roles) {
		return nil, errMalformedTable
	}
	return u, nil
}

// Record returns a role as it is stored, without the name.
func (r *Role) Record() []byte {
	b := binary.AppendUvarint(nil, uint64(len(r.Grants)))
	for i := range r.Grants {
		g := &r.Grants[i]
		b = wire.AppendBytes(wire.AppendBytes(append(b, g.flags()), g.Key), g.End)
	}
	return b
}

// ReadRole reads what Record wrote.
func ReadRole(name string, b []byte) (*Role, error) {
	d := wire.Decoder{B: slices.Clone(b)}
	r := &Role{Name: name}
	for range d.Count(3) {
		var g Grant
		g.set(d.Flags(flagRead | flagWrite))
		g.Key, g.End = d.Bytes(), d.Bytes()
		r.Grants = append(r.Grants, g)
	}
	if !d.Done() || name == "" || !slices.IsSortedFunc(r.Grants, compareGrants) {
		return nil, errMalformedTable
	}
	return r, nil
}
