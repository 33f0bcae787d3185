// Package governance defines how a consortium changes its members and policies. It is pure.
//
// A [Document] describes the configuration of one era. Each member derives the next one from the current one and a
// [Change] that its operator has signed (see [Approval]). The derivation is deterministic, so members that approve the
// same change approve the same bytes, and package pnyx puts them in force once a quorum has. A [History] of these
// decisions links the keys of any two eras.
package governance

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/quorum"
)

// documentFormat is the first number of an encoded Document.
const documentFormat = 1

// A Member is one organisation's replica.
type Member struct {
	Name string
	// Number stands for the organisation in policies. A replacement inherits it, and no other member ever gets it.
	Number  process.ID
	Replica process.ID
	ID      uint64 // in the member list of the etcd API
	Key     signing.Public
	// PeerURLs are those with which it was admitted, with its key in them. A founder has none.
	PeerURLs []string
}

// Members are a group, ascending by replica.
type Members []Member

// Voters returns the replicas.
func (g Members) Voters() []process.ID {
	ids := make([]process.ID, len(g))
	for i := range g {
		ids[i] = g[i].Replica
	}
	return ids
}

// Faults returns how many Byzantine members the group tolerates.
func (g Members) Faults() int { return quorum.MostFaults(len(g), quorum.Byzantine) }

// Quorum returns how many members must endorse a transaction, or approve a change.
func (g Members) Quorum() int {
	q, _ := quorum.ByzantineSize(len(g), g.Faults()) // It is 0 without members.
	return q
}

func (g Members) find(is func(Member) bool) *Member {
	if i := slices.IndexFunc(g, is); i >= 0 {
		return &g[i]
	}
	return nil
}

// Named returns the member with a name, or nil.
func (g Members) Named(name string) *Member {
	return g.find(func(m Member) bool { return m.Name == name })
}

// Replica returns the member with a replica ID, or nil.
func (g Members) Replica(id process.ID) *Member {
	return g.find(func(m Member) bool { return m.Replica == id })
}

// Numbered returns the member with a number, or nil.
func (g Members) Numbered(n process.ID) *Member {
	return g.find(func(m Member) bool { return m.Number == n })
}

// HasKey reports whether a member has a public key.
func (g Members) HasKey(k signing.Public) bool {
	return g.find(func(m Member) bool { return m.Key == k }) != nil
}

// without returns a member that others lack, or nil.
func (g Members) without(others Members) *Member {
	return g.find(func(m Member) bool { return others.Replica(m.Replica) == nil })
}

// validate returns an error unless replicas ascend, and each member has a name, a number and a key of its own.
func (g Members) validate() error {
	if len(g) == 0 || len(g) > process.MaxGroup {
		return fmt.Errorf("a consortium has from 1 to %d members, not %d", process.MaxGroup, len(g))
	}
	for i, m := range g {
		if err := CheckName(m.Name); err != nil {
			return err
		}
		switch before := g[:i]; {
		case m.Replica == 0 || m.Number == 0 || i > 0 && m.Replica <= g[i-1].Replica:
			return fmt.Errorf("member %q has an invalid number", m.Name)
		case before.Named(m.Name) != nil || before.Numbered(m.Number) != nil || before.HasKey(m.Key):
			return fmt.Errorf("member %q shares its name, number or key with another one", m.Name)
		}
	}
	return nil
}

func (g Members) append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(len(g)))
	for _, m := range g {
		b = wire.AppendUints(wire.AppendString(b, m.Name), uint64(m.Number), uint64(m.Replica), m.ID)
		b = wire.AppendUints(wire.AppendBytes(b, m.Key[:]), uint64(len(m.PeerURLs)))
		for _, u := range m.PeerURLs {
			b = wire.AppendString(b, u)
		}
	}
	return b
}

func cutMembers(d *wire.Decoder) (g Members) {
	for range d.Count(len(signing.Public{})) {
		m := Member{Name: string(d.Bytes()), Number: process.ID(d.Uint()), Replica: process.ID(d.Uint()), ID: d.Uint()}
		copy(m.Key[:], d.Bytes())
		for range d.Count(1) {
			m.PeerURLs = append(m.PeerURLs, string(d.Bytes()))
		}
		g = append(g, m)
	}
	return g
}

// A Document is the configuration of one era. That of era 1 is never encoded: each founder derives it from its flags.
type Document struct {
	Cluster uint64
	Era     uint64
	// Parent is the Digest of the Document before, and Previous are its members. Parent is empty up to era 2.
	Parent   []byte
	Previous Members
	Members  Members
	// LastReplica and LastNumber are the highest that any member has ever had.
	LastReplica, LastNumber process.ID
	Policies                []byte // as policy.Parse reads them; empty: none
}

// Encode returns the canonical form.
func (d *Document) Encode() []byte {
	b := wire.AppendUints(nil, documentFormat, d.Cluster, d.Era, uint64(d.LastReplica), uint64(d.LastNumber))
	return wire.AppendBytes(d.Members.append(d.Previous.append(wire.AppendBytes(b, d.Parent))), d.Policies)
}

// Digest identifies the document. It is empty in era 1.
func (d *Document) Digest() []byte {
	if d.Era == 1 {
		return nil
	}
	sum := sha256.Sum256(d.Encode())
	return sum[:]
}

// Decode reads what Encode wrote, and nothing else.
func Decode(b []byte) (*Document, error) {
	in := &wire.Decoder{B: b}
	if format := in.Uint(); format != documentFormat {
		return nil, fmt.Errorf("the configuration has format %d, but this release reads only format %d", format,
			documentFormat)
	}
	d := &Document{Cluster: in.Uint(), Era: in.Uint(), LastReplica: process.ID(in.Uint()),
		LastNumber: process.ID(in.Uint()), Parent: in.Bytes(), Previous: cutMembers(in), Members: cutMembers(in),
		Policies: in.Bytes()}
	if !in.Done() || d.Era < 2 || !bytes.Equal(d.Encode(), b) {
		return nil, errors.New("the configuration is malformed")
	}
	if err := errors.Join(d.Previous.validate(), d.Members.validate()); err != nil {
		return nil, err
	}
	return d, nil
}

// Configuration returns the document in the form that the protocol agrees on.
func (d *Document) Configuration() pnyx.Configuration {
	return pnyx.Configuration{Era: d.Era, Voters: d.Members.Voters(), Document: d.Encode()}
}

// Open returns the document of a configuration after era 1.
func Open(c *pnyx.Configuration) (*Document, error) {
	d, err := Decode(c.Document)
	if err == nil && (d.Era != c.Era || !slices.Equal(d.Members.Voters(), c.Voters)) {
		return nil, errors.New("the configuration contradicts its document")
	}
	return d, err
}

// Difference returns the member that has joined in this era and the one that has left. Each may be nil.
func (d *Document) Difference() (joined, left *Member) {
	if d.Era == 1 {
		return nil, nil
	}
	return d.Members.without(d.Previous), d.Previous.without(d.Members)
}

// Describe says how the document differs from the one before, which has the given policies.
func (d *Document) Describe(policies []byte) string {
	var text string
	switch joined, left := d.Difference(); {
	case joined != nil && left != nil:
		text = fmt.Sprintf("replace %s by %v", left.Name, joined.PeerURLs)
	case joined != nil:
		text = fmt.Sprintf("add %s at %v", joined.Name, joined.PeerURLs)
	case left != nil:
		text = "remove " + left.Name
	default:
		return "set the policies " + Fingerprint(d.Policies)
	}
	if !bytes.Equal(policies, d.Policies) {
		text += ", and set the policies " + Fingerprint(d.Policies)
	}
	return text
}

// Fingerprint returns the start of what sha256sum prints for a file with the policies.
func Fingerprint(policies []byte) string {
	sum := sha256.Sum256(policies)
	return fmt.Sprintf("%x", sum[:4])
}
