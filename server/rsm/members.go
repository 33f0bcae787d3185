package rsm

import (
	"cmp"
	"crypto/ed25519"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
)

// A Member is an entry of the member list. Its JSON form is a wire format.
type Member struct {
	Replica process.ID     `json:"replica"`
	Name    string         `json:"name"`
	Address string         `json:"address"`
	Key     signing.Public `json:"key,omitzero"`
}

func (m *Member) append(b []byte) []byte {
	b = wire.AppendString(wire.AppendString(wire.AppendUints(b, uint64(m.Replica)), m.Name), m.Address)
	return wire.AppendBytes(b, m.Key[:])
}

func decodeMember(d *wire.Decoder) Member {
	return Member{Replica: decodeID(d), Name: string(d.Bytes()), Address: string(d.Bytes()), Key: decodeKey(d)}
}

func decodeKey(d *wire.Decoder) (k signing.Public) {
	b := d.Bytes()
	d.Require(len(b) == len(k))
	copy(k[:], b)
	return k
}

// A Membership is the member list with the protocol's view of it. Its slices are immutable.
type Membership struct {
	Group   process.Group
	Members []Member   // ascending by Replica
	Last    process.ID // the highest replica ID that was ever assigned
	Version uint64     // counts the changes
}

// NewMembership returns the membership of a cluster's founders.
func NewMembership(founders []Member) Membership {
	m := Membership{Members: founders}
	for _, f := range founders {
		m.Group.Voters, m.Last = append(m.Group.Voters, f.Replica), f.Replica
	}
	return m
}

// Named returns the member with a name. Its Replica is 0 if there is none.
func (m *Membership) Named(name string) Member {
	return m.find(func(o Member) bool { return o.Name == name })
}

// Numbered returns the member with a replica ID. Its Replica is 0 if there is none.
func (m *Membership) Numbered(id process.ID) Member {
	return m.find(func(o Member) bool { return o.Replica == id })
}

func (m *Membership) find(is func(Member) bool) Member {
	if i := slices.IndexFunc(m.Members, is); i >= 0 {
		return m.Members[i]
	}
	return Member{}
}

// Removed reports whether a replica was once a member, and no longer is.
func (m *Membership) Removed(id process.ID) bool { return id <= m.Last && !m.Group.Has(id) }

// apply follows the protocol to a new group, and reports whether anything has changed. A record exists as long as its
// replica is in the group.
func (m *Membership) apply(g process.Group, c *Change) bool {
	// A change of address leaves the group as it is, so only the version keeps a Byzantine member from replaying it.
	u, members := c.Upsert, slices.Clone(m.Members)
	upserts := u.Replica > m.Last || u.Replica != 0 && c.Version == m.Version
	if !upserts && g.Equal(&m.Group) {
		return false
	}
	if upserts {
		members = append(slices.DeleteFunc(members, func(o Member) bool { return o.Replica == u.Replica }), u)
		slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.Replica, b.Replica) })
	}
	m.Members = slices.DeleteFunc(members, func(o Member) bool { return !g.Has(o.Replica) })
	m.Group, m.Last = g, max(m.Last, slices.Max(g.Members()))
	m.Version++
	return true
}

func (m *Membership) append(b []byte) []byte {
	b = wire.AppendBytes(b, process.AppendGroup(nil, m.Group))
	b = wire.AppendUints(b, uint64(m.Last), m.Version, uint64(len(m.Members)))
	for i := range m.Members {
		b = m.Members[i].append(b)
	}
	return b
}

func decodeMembership(d *wire.Decoder) Membership {
	g, rest, err := process.CutGroup(d.Bytes())
	d.Require(err == nil && len(rest) == 0)
	m := Membership{Group: g, Last: decodeID(d), Version: d.Uint()}
	for range d.Count(len(signing.Public{})) {
		m.Members = append(m.Members, decodeMember(d))
	}
	return m
}

// A Change is what a Members entry has beside the new group.
type Change struct {
	Version uint64 // of the Membership that it is based on
	Upsert  Member // added or updated, unless its Replica is 0

	operator  signing.Public
	signature []byte
}

// Command returns the Cmd of a Members request.
func (c Change) Command(g process.Group) []byte {
	b := c.Upsert.append(wire.AppendUints(process.AppendGroup(nil, g), c.Version))
	return wire.AppendBytes(wire.AppendBytes(b, c.operator[:]), c.signature)
}

// SignedCommand is like Command for a Byzantine fault-tolerant cluster, in which an operator authorizes each change.
// The Outgoing of g must be the current voters, so that the signature changes no other group.
func (c Change) SignedCommand(g process.Group, cluster uint64, operator ed25519.PrivateKey) []byte {
	c.operator = signing.Of(operator)
	c.signature = ed25519.Sign(operator, c.signedText(g, cluster))
	return c.Command(g)
}

func (c Change) signedText(g process.Group, cluster uint64) []byte {
	c.signature = nil
	return append(wire.AppendUints([]byte("althing library members\x00"), cluster), c.Command(g)...)
}

// authorized reports whether one of the operators has signed the change.
func (c Change) authorized(g process.Group, cluster uint64, operators []signing.Public) bool {
	return g.Joint() && slices.Contains(operators, c.operator) &&
		ed25519.Verify(c.operator[:], c.signedText(g, cluster), c.signature)
}

// decodeChange reads the Cmd of a Members entry. A protocol's own entries have only the group.
func decodeChange(cmd []byte) (g process.Group, c Change, ok bool) {
	g, rest, err := process.CutGroup(cmd)
	d := wire.Decoder{B: rest}
	if len(rest) > 0 {
		c = Change{Version: d.Uint(), Upsert: decodeMember(&d), operator: decodeKey(&d), signature: d.Bytes()}
	}
	return g, c, err == nil && g.Valid() && d.Done()
}
