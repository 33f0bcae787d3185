package governance

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/policy"
	"althing/process"
	"althing/protocol/pnyx"
)

// An Action is what a Change does.
type Action string

// The actions.
const (
	Add         Action = "add"
	Remove      Action = "remove"
	Replace     Action = "replace" // by a member with the same name and number, and a new key
	SetPolicies Action = "policies"
	Withdraw    Action = "withdraw" // takes back the member's approval
)

// maxName bounds the name of a member, in bytes.
const maxName = 255

// ErrInEffect says that the configuration is already what a change asks for.
var ErrInEffect = errors.New("the change is already in effect")

// A Change is what an operator asks for.
type Change struct {
	Action   Action   `json:"action"`
	Name     string   `json:"name,omitempty"`     // of the member concerned
	PeerURLs []string `json:"peerURLs,omitempty"` // of a new member, as SCHEME://KEY@HOST:PORT
	Policies []byte   `json:"policies,omitempty"` // empty: they stay
}

// ParsePeerURLs returns the public key in the peer URLs of a new member, and the URLs in their canonical form.
func ParsePeerURLs(urls []string) (key signing.Public, clean []string, err error) {
	const form = "expected SCHEME://KEY@HOST:PORT, with http or https and the public key that althing keys new prints"
	if len(urls) == 0 {
		return key, nil, errors.New("the new member has no peer URL: " + form)
	}
	for i, raw := range urls {
		var k signing.Public
		u, err := url.Parse(strings.TrimSpace(raw))
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.User == nil || u.Path != "" ||
			u.RawQuery != "" || k.UnmarshalText([]byte(u.User.Username())) != nil || !signing.Valid(k[:]) {
			return key, nil, fmt.Errorf("peer URL %q: %s", raw, form)
		}
		if host, port, err := net.SplitHostPort(u.Host); err != nil || host == "" || port == "" {
			return key, nil, fmt.Errorf("peer URL %q: %s", raw, form)
		}
		if i > 0 && k != key {
			return key, nil, errors.New("the peer URLs have different keys: a member has one")
		}
		key, clean = k, append(clean, u.Scheme+"://"+k.String()+"@"+u.Host)
	}
	slices.Sort(clean)
	return key, slices.Compact(clean), nil
}

// Plan returns the document that a change makes of the last one in a chain. The chain has the documents of all eras
// after the first, or that of the first alone.
func Plan(chain []*Document, c *Change) (*Document, error) {
	now := chain[len(chain)-1]
	if err := now.Members.validate(); err != nil {
		return nil, fmt.Errorf("%w: restart this member with --member-keys, which names the founders", err)
	}
	next := &Document{Cluster: now.Cluster, Era: now.Era + 1, Parent: now.Digest(), Previous: now.Members,
		Members: slices.Clone(now.Members), LastReplica: now.LastReplica, LastNumber: now.LastNumber,
		Policies: now.Policies}
	if len(c.Policies) > 0 {
		next.Policies = c.Policies
	}
	if err := next.changeMembers(chain, c); err != nil {
		return nil, err
	}
	samePolicies := bytes.Equal(next.Policies, now.Policies)
	if samePolicies && slices.Equal(next.Members.Voters(), now.Members.Voters()) {
		return nil, ErrInEffect
	}
	if err := next.Members.validate(); err != nil {
		return nil, err
	}
	if err := next.CheckPolicies(); err != nil {
		if samePolicies {
			return nil, fmt.Errorf("the policies do not fit the new members: %w; add --policies with a file "+
				"that does", err)
		}
		return nil, fmt.Errorf("%w; the members' numbers would be %s", err, next.Members.numbers())
	}
	if p, err := policy.Parse(next.Policies); !samePolicies && err == nil && p.Suspect() != nil {
		return nil, p.Suspect()
	}
	if size := len(next.Encode()); size > pnyx.MaxDocument {
		return nil, fmt.Errorf("the members and policies would take %d bytes, and the limit is %d: shorten the "+
			"policies", size, pnyx.MaxDocument)
	}
	return next, nil
}

// numbers lists the members as a file of policies does.
func (g Members) numbers() string {
	var all []string
	for _, m := range g {
		all = append(all, fmt.Sprintf("%s: %d", m.Name, m.Number))
	}
	return "{" + strings.Join(all, ", ") + "}"
}

// changeMembers leaves the members as they are if an earlier change has done the same.
func (d *Document) changeMembers(chain []*Document, c *Change) error {
	old := d.Previous.Named(c.Name)
	unknown := fmt.Errorf("there is no member %q; the members are %s", c.Name, d.Previous.numbers())
	switch c.Action {
	case SetPolicies:
		if len(c.Policies) == 0 {
			return errors.New("the file of policies is empty")
		}
		return nil
	case Remove:
		if old != nil {
			d.remove(old)
		} else if !slices.ContainsFunc(chain, func(o *Document) bool { return o.Previous.Named(c.Name) != nil }) {
			return unknown
		}
		return nil
	case Add, Replace:
	default:
		return fmt.Errorf("there is no change %q: expected add, remove, replace, policies or withdraw", c.Action)
	}
	key, urls, err := ParsePeerURLs(c.PeerURLs)
	switch {
	case err != nil:
		return err
	case old != nil && slices.Equal(old.PeerURLs, urls):
		return nil
	case old != nil && c.Action == Add:
		return fmt.Errorf("there is a member %s already: choose another name, or replace that one", c.Name)
	case old == nil && c.Action == Replace:
		return unknown
	case old != nil && len(d.Previous) == 1:
		return errors.New("the only member cannot be replaced: add the new one, and then remove the old one")
	case slices.ContainsFunc(chain, func(o *Document) bool { return o.Members.HasKey(key) || o.Previous.HasKey(key) }):
		return fmt.Errorf("the key %s is or was that of a member: create another one with althing keys new", key)
	}
	return d.admit(Member{Name: c.Name, Key: key, PeerURLs: urls}, old)
}

func (d *Document) remove(old *Member) {
	d.Members = slices.DeleteFunc(d.Members, func(m Member) bool { return m.Replica == old.Replica })
}

// CheckName returns an error for a member's name that could be misread in a list such as --member-keys.
func CheckName(name string) error {
	unfit := func(r rune) bool { return !unicode.IsGraphic(r) || unicode.IsSpace(r) || r == ',' || r == '=' }
	if name == "" || len(name) > maxName || strings.ContainsFunc(name, unfit) {
		return fmt.Errorf("name %.80q: expected 1 to %d bytes without spaces, commas and equals signs", name, maxName)
	}
	return nil
}

// admit numbers and adds a member, in the place of old unless that is nil.
func (d *Document) admit(m Member, old *Member) error {
	if err := CheckName(m.Name); err != nil {
		return err
	}
	if max(d.LastReplica, d.LastNumber) == math.MaxUint16 {
		return errors.New("all replica IDs have been used: restore a backup to a new cluster")
	}
	d.LastReplica++
	if old != nil {
		m.Number = old.Number
		d.remove(old)
	} else {
		d.LastNumber++
		m.Number = d.LastNumber
	}
	sum := sha256.Sum256(wire.AppendBytes(wire.AppendUints(nil, d.Cluster, d.Era), m.Key[:]))
	// As in every cluster, the low bits of a member ID are the replica ID.
	m.Replica, m.ID = d.LastReplica, binary.BigEndian.Uint64(sum[:])<<16|uint64(d.LastReplica)
	d.Members = append(d.Members, m)
	return nil
}

// Founding returns the document of era 1. Members without a number get their replica IDs.
func Founding(cluster uint64, founders Members, policies []byte) *Document {
	d := &Document{Cluster: cluster, Era: 1, Members: slices.Clone(founders), Policies: policies}
	for i := range d.Members {
		m := &d.Members[i]
		if m.Number == 0 {
			m.Number = m.Replica
		}
		d.LastReplica, d.LastNumber = max(d.LastReplica, m.Replica), max(d.LastNumber, m.Number)
	}
	return d
}

// Stays reports whether a replica is a member both in this era and in the one before.
func (d *Document) Stays(id process.ID) bool {
	return d.Previous.Replica(id) != nil && d.Members.Replica(id) != nil
}
