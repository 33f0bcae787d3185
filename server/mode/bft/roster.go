package bft

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/process"
	"althing/quorum"
	"althing/server/member/core"
)

// A roster is the member list of a Byzantine fault-tolerant cluster, with the public keys. A member that lacks keys,
// because it joins or has missed a change, accepts a roster that f+1 members whose keys it has have signed.
type roster struct {
	Cluster  uint64                        `json:"cluster"`
	Protocol string                        `json:"protocol"`
	Members  []*pb.Member                  `json:"members"`
	Keys     map[process.ID]signing.Public `json:"keys"`
	// LastReplica is the highest replica ID that had been assigned before Members was read. It tells a member that was
	// removed from one whose addition the signer has not applied yet. It is 0 while the cluster may still need its
	// removed members, and from earlier releases.
	LastReplica process.ID `json:"lastReplica,omitempty"`
	// Variant is that of the signer's identity, for a joiner whose flags do not determine it.
	Variant string `json:"variant,omitempty"`
	// Names has those of the members that were admitted under a name.
	Names map[process.ID]string `json:"names,omitempty"`
}

// A signedRoster is one member's statement of the roster.
type signedRoster struct {
	Roster    []byte         `json:"roster"` // JSON
	Signer    signing.Public `json:"signer"`
	Signature []byte         `json:"signature"`
}

const (
	// rosterContext keeps the signature of a roster from being valid for anything else.
	rosterContext = "althing roster\x00"
	// refreshPause is the shortest time between two polls, which a Byzantine member can cause at will.
	refreshPause = 2 * time.Second
)

func (r *roster) sign(k ed25519.PrivateKey) (*signedRoster, error) {
	b, err := json.Marshal(r)
	return &signedRoster{b, signing.Of(k), ed25519.Sign(k, append([]byte(rosterContext), b...))}, err
}

// open returns the roster; nil if s is nil, forged or malformed.
func (s *signedRoster) open() *roster {
	r := new(roster)
	if s == nil || !ed25519.Verify(s.Signer[:], append([]byte(rosterContext), s.Roster...), s.Signature) ||
		json.Unmarshal(s.Roster, r) != nil || slices.Contains(r.Members, nil) {
		return nil
	}
	return r
}

// A tally counts the signatures that trusted members have given to each roster.
type tally struct {
	signing.Tally
	need  int
	grows bool // a roster of a larger group needs the signatures of f+1 of that group
}

// joinTally returns the tally of a joiner, whose operator has named the keys of the others.
func joinTally(others []signing.Public) *tally {
	return &tally{Tally: signing.Tally{Trusted: others}, need: witnesses(len(others) + 1), grows: true}
}

// witnesses returns f+1: among so many members of a group of n, one is honest.
func witnesses(n int) int { return quorum.MostFaults(n, quorum.Byzantine) + 1 }

// add counts the signature of a roster, and reports whether that has enough.
func (t *tally) add(r *roster, signer signing.Public) bool {
	// Other releases sign more or fewer fields.
	b, err := json.Marshal(roster{Cluster: r.Cluster, Protocol: r.Protocol, Members: r.Members, Keys: r.Keys,
		Variant: r.Variant, Names: r.Names})
	if err != nil {
		return false
	}
	n := t.Count(string(b), signer)
	return n >= t.need && (!t.grows || n >= witnesses(len(r.Members)))
}

// poll asks all addresses at once, and those that the answers name. It passes each roster with a valid signature to
// accept, and returns the first that is accepted; nil if there is none. An old roster can be replayed.
func (m *Mode) poll(ctx context.Context, addresses []string, accept func(*roster, signing.Public) bool) *roster {
	h := m.Host
	config, err := h.PeerTLS.Server()
	if err != nil {
		return nil // Opening the node reports the error.
	}
	ask := func(ctx context.Context, address string) (s *signedRoster) {
		if answer, err := h.Ask(ctx, address, config); err != nil || json.Unmarshal(answer.Signed, &s) != nil {
			return nil
		}
		return s
	}
	var accepted *roster
	core.Poll(ctx, core.HostOf(h.PeerURLs...), addresses, ask, func(s *signedRoster) (more []string, done bool) {
		r := s.open()
		if r == nil {
			return nil, false
		}
		if accept(r, s.Signer) {
			accepted = r
		}
		for _, member := range r.Members {
			more = append(more, core.HostOf(member.PeerURLs...))
		}
		return more, accepted != nil
	})
	return accepted
}

// watchKeys polls the other members for their keys whenever a signature did not verify. A member that has missed a
// change needs the new members' keys to verify the state that contains them.
func (m *Mode) watchKeys(ctx context.Context) {
	var seen uint64
	for pause := core.PollInterval; m.Host.Sleep(ctx, pause); {
		pause = core.PollInterval
		if failures := m.keyring.Failures(); failures != seen {
			seen, pause = failures, refreshPause
			m.refreshKeys(ctx)
		}
	}
}

// knownMembers returns a tally that trusts the other members as this one knows them, and their addresses.
func (m *Mode) knownMembers() (*tally, []string) {
	h, self := m.Host, m.Host.Self.Identity()
	known, addresses := self.Keys, slices.Collect(maps.Values(self.Peers))
	group := slices.Collect(maps.Keys(known))
	if members := h.Store.Members(); len(members) > 0 { // The keys of removed members are kept, but not trusted.
		group = nil
		for _, r := range members {
			group, addresses = append(group, process.ID(r.Replica)), append(addresses, core.HostOf(r.PeerURLs...))
		}
	}
	if g := h.Group; g != nil && g.LoggedVoters() != nil && len(h.Store.Members()) == 0 { // The store is being rebuilt.
		group = slices.Clone(g.LoggedVoters())
	}
	if !slices.Contains(group, self.Replica) { // A removed member belongs to the old group until the new one runs.
		group = append(group, self.Replica)
	}
	t := &tally{need: witnesses(len(group))}
	for _, id := range group {
		if k, ok := known[id]; ok && id != self.Replica {
			t.Trusted = append(t.Trusted, k)
		}
	}
	return t, addresses
}

// refreshKeys adds the keys that this member lacks, and corrects those that it was given in error.
func (m *Mode) refreshKeys(ctx context.Context) {
	h, self := m.Host, m.Host.Self.Identity()
	known := self.Keys
	t, addresses := m.knownMembers()
	r := m.poll(ctx, addresses, func(r *roster, signer signing.Public) bool {
		differs := func(id process.ID) bool { return r.Keys[id] != known[id] }
		return t.add(r, signer) && r.Cluster == self.Cluster && r.Keys[self.Replica] == known[self.Replica] &&
			slices.ContainsFunc(slices.Collect(maps.Keys(r.Keys)), differs)
	})
	if r == nil {
		return
	}
	h.Log.Info("learned the public keys of the current members from the others", "members", len(r.Keys))
	m.updateKeys(func(all map[process.ID]signing.Public) {
		if len(h.Store.Members()) == 0 { // A joiner trusts all members whose keys it has saved.
			clear(all)
		}
		for id, k := range r.Keys {
			m.learnKey(all, id, k)
		}
	})
}
