package bft

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/process"
	"althing/server/member/core"
)

// Signing has a member's private key, and the public keys that it trusts.
type Signing struct {
	Key ed25519.PrivateKey
	// Members has public keys by name: for a founder those of all founders, and for a joiner those of the founders or
	// of the current members. A member that has data has them there.
	Members map[string]signing.Public
	// Operators may change the members. Nobody can if there are none.
	Operators []signing.Public
}

// founderKeys gives the identity of a founding member the keys of all. A member's key never changes.
func (s *Signing) founderKeys(id *core.Identity, founders map[string][]string) error {
	if len(founders) == 0 {
		return errors.New("this member starts for the first time: add --initial-cluster and --member-keys, with all " +
			"founding members")
	}
	id.Keys, id.Founders = make(map[process.ID]signing.Public), len(founders)
	var missing []string
	for i, name := range slices.Sorted(maps.Keys(founders)) { // in the order of their replica IDs; see core.Found
		k, ok := s.Members[name]
		if !ok {
			missing = append(missing, name)
		}
		id.Keys[process.ID(i+1)] = k
	}
	if len(missing) > 0 {
		return fmt.Errorf("the public keys of %s are not known: add --member-keys with the keys of all founding "+
			"members, which althing keys new prints", strings.Join(missing, ", "))
	}
	return nil
}

// keyIn returns the public key in one of a member's peer URLs, as in http://KEY@host:2380. This is how the key of an
// added member reaches the others.
func keyIn(urls []string) (k signing.Public, ok bool) {
	for _, raw := range urls {
		if u, err := url.Parse(raw); err == nil && u.User != nil && k.UnmarshalText([]byte(u.User.Username())) == nil {
			return k, true
		}
	}
	return signing.Public{}, false
}

// mayJoin returns an error if a member that joins knows nobody whom it could trust.
func (s *Signing) mayJoin() error {
	switch {
	case s.Key == nil:
		return errNoKey
	case len(s.Members) == 0:
		return errors.New("this member joins a Byzantine fault-tolerant cluster: add --member-keys with the " +
			"public keys of its members")
	}
	return nil
}

// others returns the keys that the operator has named for the members other than this one. A key under this member's
// own name is its own, or that of the member which it replaces.
func (s *Signing) others(name string) (all []signing.Public) {
	for n, k := range s.Members {
		if n != name && k != signing.Of(s.Key) && !slices.Contains(all, k) {
			all = append(all, k)
		}
	}
	return all
}

// errUnconfirmed is wrapped by the error for keys that a later attempt to join may still get confirmed.
var errUnconfirmed = errors.New("too few members have confirmed them")

// errOtherKey is wrapped by the error for a joiner whose key is not the one in its peer URL.
var errOtherKey = errors.New("it was added with another one: pass the file with that key as --signing-key")

// joinKeys gives the identity of a joiner the keys of all members, if no roster was confirmed. The member list then
// comes from one member, so it may only say which replica has which of the keys that the operator has named.
func (s *Signing) joinKeys(id *core.Identity, members []*pb.Member) error {
	id.Keys = map[process.ID]signing.Public{id.Replica: signing.Of(s.Key)}
	unused := s.others(id.Name)
	named := len(unused)
	var unknown []string
	for _, m := range members {
		k, listed := keyIn(m.PeerURLs)
		if m.ID == id.Member {
			if own := signing.Of(s.Key); !listed || k != own {
				return fmt.Errorf("this member's signing key has the public key %s, but %w", own, errOtherKey)
			}
			continue
		}
		if !listed {
			k = s.Members[m.Name]
		}
		if i := slices.Index(unused, k); i >= 0 && id.Keys[core.ReplicaOf(m.ID)] == (signing.Public{}) {
			id.Keys[core.ReplicaOf(m.ID)], unused = k, slices.Delete(unused, i, i+1)
		} else {
			unknown = append(unknown, cmp.Or(m.Name, core.HostOf(m.PeerURLs...)))
		}
	}
	current, need := len(id.Keys)-1, witnesses(max(named+1, len(members)))
	if len(unknown) == 0 && witnesses(current+1) >= need {
		return nil
	}
	what := "the public keys of " + strings.Join(unknown, ", ") + " are not in --member-keys"
	if len(unknown) == 0 {
		what = fmt.Sprintf("--member-keys has %d keys that are not in the member list", len(unused))
	}
	const remedy = "start this member with --member-keys of exactly the current members, which althing keys show " +
		"prints on each of them"
	if current < need {
		return fmt.Errorf("%s, and only %d of its keys belong to current members, where %d must confirm the others: %s",
			what, current, need, remedy)
	}
	return fmt.Errorf("%s, and %w (%d must run this release and answer): %s", what, errUnconfirmed, need, remedy)
}

var errNoKey = errors.New("members sign their messages with this protocol, and this one has no key: create one " +
	"with althing keys new")

// NewKeyring returns a keyring with the keys in the identity. Its signatures are valid only for one group.
func (m *Mode) NewKeyring(group uint32) (*signing.Keyring, error) {
	k, id := m.signing.Key, m.Host.Self.Identity()
	if k == nil {
		return nil, errNoKey
	}
	if own := id.Keys[id.Replica]; own != signing.Of(k) {
		return nil, fmt.Errorf("the signing key has the public key %s, and the cluster knows member %s by %s: bring "+
			"back the member's own key", signing.Of(k), m.Host.Name, own)
	}
	return signing.NewKeyring(k, id.Keys, id.Cluster, id.ProtocolName(), group)
}

// RefreshMembers learns the keys of added members from their peer URLs. It never replaces a known key.
func (m *Mode) RefreshMembers() {
	if m.keyring == nil {
		return
	}
	m.updateKeys(func(all map[process.ID]signing.Public) {
		for _, r := range m.Host.Store.Members() {
			k, ok := keyIn(r.PeerURLs)
			if _, known := all[process.ID(r.Replica)]; ok && !known {
				m.learnKey(all, process.ID(r.Replica), k)
			}
		}
	})
}

// learnKey adds a key to the keyring and to all, if it is valid.
func (m *Mode) learnKey(all map[process.ID]signing.Public, id process.ID, k signing.Public) {
	if err := m.keyring.Learn(id, k); err != nil {
		m.Host.Log.Warn("an added member has no valid key", "error", err)
		return
	}
	all[id] = k
}

// updateKeys calls change with a copy of the identity's keys, and saves the result if it differs.
func (m *Mode) updateKeys(change func(all map[process.ID]signing.Public)) {
	err := m.Host.Self.Update(func(id *core.Identity) bool {
		before, all := id.Keys, maps.Clone(id.Keys)
		change(all)
		id.Keys = all
		return !maps.Equal(all, before)
	})
	if err != nil { // After a restart, the keys are learned again.
		m.Host.Log.Error("could not save the keys of added members in the data directory", "file", core.IdentityFile,
			"error", err)
	}
}
