package althing

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/quorum"
	"althing/server/member/core"
	"althing/server/node/transport"
	"althing/server/rsm"
)

// A roster describes a cluster to a member that joins it or has missed a change. Its JSON form is a wire format.
type roster struct {
	Cluster  uint64       `json:"cluster"`
	Protocol Protocol     `json:"protocol"`
	Members  []rsm.Member `json:"members"`
	Learners []process.ID `json:"learners,omitempty"`
	// Last is the highest replica ID that was ever assigned. It is 0 while removed members are still needed.
	Last process.ID `json:"last,omitempty"`
}

// An introduction is one member's statement of the roster. It is signed if members may be Byzantine.
type introduction struct {
	Roster    []byte         `json:"library"` // JSON
	Signer    signing.Public `json:"signer,omitzero"`
	Signature []byte         `json:"signature,omitempty"`
}

const (
	// rosterContext keeps the signature of a roster from being valid for anything else.
	rosterContext = "althing library roster\x00"
	// barrierTimeout is how long a member waits for a quorum before it answers a request for the roster.
	barrierTimeout = time.Second
)

// A rosterService exchanges rosters outside the log, and keeps the peer directory and the keyring up to date. With
// crash faults, one linearizable roster is believed. Otherwise f+1 members with known keys must have signed it.
type rosterService struct {
	*host
	keyring *signing.Keyring // nil with crash faults
	// claimsRemoval reports whether a Byzantine peer refuses this member as a removed one.
	claimsRemoval func() bool
}

// witnessesOf returns f+1 for a group of n.
func witnessesOf(n int) int { return quorum.MostFaults(n, quorum.Byzantine) + 1 }

func (s *rosterService) init() (err error) {
	if !s.byzantine {
		return nil
	}
	id, private := s.self.Identity(), s.config.Keys.Private
	if known := id.Keys[id.Replica]; known != signing.Of(private) {
		return fmt.Errorf("Config.Keys.Private has the public key %s, but the cluster knows this member by %s",
			signing.Of(private), known)
	}
	s.keyring, err = signing.NewKeyring(private, id.Keys, id.Cluster, id.Protocol+" "+variant, group)
	return err
}

// introduce implements node.Options.Introduce.
func (s *rosterService) introduce(ctx context.Context) ([]byte, error) {
	n := s.peers.Node()
	if n == nil {
		return nil, errors.New("this member is still starting")
	}
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	// A Byzantine fault-tolerant cluster may lack a quorum until the new member takes part.
	if _, err := n.Group(group).Barrier(ctx); err != nil && !s.byzantine {
		return nil, errors.New("this member has no quorum")
	}
	now := s.store.Summary()
	r := roster{s.self.Cluster(), s.config.Protocol, now.Members, now.Group.Learners, now.Last}
	if st, _ := n.Group(group).Status(); st.Role == process.Regrouping {
		r.Last = 0
	}
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	in := introduction{Roster: text}
	if k := s.config.Keys.Private; s.byzantine {
		in.Signer, in.Signature = signing.Of(k), ed25519.Sign(k, append([]byte(rosterContext), text...))
	}
	return json.Marshal(in)
}

// A rosterAnswer is the outcome of asking one address.
type rosterAnswer struct {
	roster
	signer signing.Public
	err    error
}

func (s *rosterService) ask(ctx context.Context, address string) (a rosterAnswer) {
	var in introduction
	b, err := transport.AskVia(ctx, s.config.env.DialContext, address, s.config.TLS)
	switch {
	case err != nil:
	case json.Unmarshal(b, &in) != nil || json.Unmarshal(in.Roster, &a.roster) != nil:
		err = errors.New("it is no replica of this library")
	case a.Protocol != s.config.Protocol:
		err = fmt.Errorf("it runs protocol %s, but Config.Protocol is %s", a.Protocol, s.config.Protocol)
	case s.byzantine && !ed25519.Verify(in.Signer[:], append([]byte(rosterContext), in.Roster...), in.Signature):
		err = errors.New("its signature is invalid")
	}
	if a.signer = in.Signer; err != nil {
		return rosterAnswer{err: fmt.Errorf("%s: %w", address, err)}
	}
	return a
}

// poll asks the peers' addresses, and those that the answers name, until accept returns true.
func (s *rosterService) poll(ctx context.Context, self string, peers []string, accept func(*rosterAnswer) bool) bool {
	return core.Poll(ctx, self, peers, s.ask, func(a rosterAnswer) (more []string, done bool) {
		for _, m := range a.Members {
			more = append(more, m.Address)
		}
		return more, accept(&a)
	})
}

// statement returns what the signers of a roster must agree on.
func (r *roster) statement() string { return fmt.Sprintf("%d %#v", r.Cluster, r.Members) }

// join waits until this member is in the roster, and returns its identity.
func (s *rosterService) join() (id *core.Identity, why error) {
	c := &s.config
	others := maps.Clone(c.Peers)
	if delete(others, c.Name); len(others) == 0 {
		return nil, errors.New("Config.Join needs the address of a running member in Config.Peers")
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.Timeout)
	defer cancel()
	for rank := 0; ; {
		var tally signing.Tally
		for name, k := range c.Keys.Members {
			if name != c.Name && s.byzantine && publicKey(k) != signing.Of(c.Keys.Private) {
				tally.Trusted = append(tally.Trusted, publicKey(k))
			}
		}
		if s.poll(ctx, c.Peers[c.Name], slices.Collect(maps.Values(others)), func(a *rosterAnswer) bool {
			var err error
			if a.err != nil && rank == 0 && (why == nil || ctx.Err() == nil) {
				why = a.err
			} else if a.err == nil { // A roster explains more than a failed connection.
				id, err = s.identify(a, &tally)
				why, rank = err, 1
			}
			return id != nil
		}) {
			return id, nil
		}
		if !c.env.Sleep(ctx, c.heartbeat()) {
			return nil, fmt.Errorf("could not join within Config.Timeout: %w", why)
		}
	}
}

// identify returns the identity of a joining member, once a roster with it can be believed.
func (s *rosterService) identify(a *rosterAnswer, tally *signing.Tally) (*core.Identity, error) {
	c := &s.config
	me := (&rsm.Membership{Members: a.Members}).Named(c.Name)
	needed := witnessesOf(max(len(tally.Trusted)+1, len(a.Members)))
	switch {
	case me.Replica == 0:
		return nil, fmt.Errorf("the cluster has no member %s: call AddMember at one of its members", c.Name)
	case !s.byzantine && !slices.Contains(a.Learners, me.Replica):
		return nil, fmt.Errorf("member %s is a voter, but its data are not in %s: call ReplaceMember at another "+
			"member", c.Name, c.Dir)
	case c.Peers[c.Name] != "" && c.Peers[c.Name] != me.Address:
		return nil, fmt.Errorf("member %s was added with the address %s, but Config.Peers has %s", c.Name, me.Address,
			c.Peers[c.Name])
	case !s.byzantine:
	case me.Key != signing.Of(c.Keys.Private):
		return nil, fmt.Errorf("member %s was added with another key than Config.Keys.Private", c.Name)
	case tally.Count(a.statement(), a.signer) < needed:
		return nil, fmt.Errorf("fewer than %d of Config.Keys.Members confirm the member list", needed)
	}
	id := core.NewIdentity(c.Name, a.Cluster)
	id.Replica, id.Member, id.Peers = me.Replica, uint64(me.Replica), make(map[process.ID]string)
	for _, m := range a.Members {
		id.Peers[m.Replica] = m.Address
	}
	if s.byzantine {
		id.Keys = keysOf(a.Members)
	}
	return id, nil
}

// learnKeys adds the keys of new members to the keyring and the identity. It never replaces one.
func (s *rosterService) learnKeys(members []rsm.Member) {
	if s.keyring == nil {
		return
	}
	err := s.self.Update(func(id *core.Identity) bool {
		before := len(id.Keys)
		id.Keys = maps.Clone(id.Keys)
		for _, m := range members {
			if _, known := id.Keys[m.Replica]; !known && s.keyring.Learn(m.Replica, m.Key) == nil {
				id.Keys[m.Replica] = m.Key
			}
		}
		return len(id.Keys) > before
	})
	if err != nil { // After a restart, the keys are learned again.
		s.log.Error("could not save the keys of added members", "error", err)
	}
}

// run does the upkeep of the peer directory. In a Byzantine fault-tolerant group, it also consults the others when this
// member seems to have missed a change.
func (s *rosterService) run(ctx context.Context) {
	var failures uint64
	for s.config.env.Sleep(ctx, core.PollInterval) {
		s.peers.Refresh(s.store.Summary().Index)
		s.peers.Prune()
		if err := s.peers.SaveLogEnds(core.SaveLogEndsEvery); err != nil {
			s.log.Debug("could not save the reported log ends of the other members", "error", err)
		}
		if s.byzantine && (s.keyring.Failures() != failures || s.claimsRemoval()) {
			failures = s.keyring.Failures()
			s.consult(ctx)
		}
	}
}

// witnesses returns the keys of the other members as this one knows them, and how many of them include an honest one.
func (s *rosterService) witnesses() (trusted []signing.Public, needed int) {
	voters, keys := s.voters(), s.self.Identity().Keys
	if logged := s.Group.LoggedVoters(); logged != nil && s.store.Summary().Index == 0 {
		voters = logged
	}
	n := 1
	for _, id := range voters {
		if id == s.ID {
			continue
		}
		if n++; keys[id] != (signing.Public{}) { // Anybody can sign for the zero key.
			trusted = append(trusted, keys[id])
		}
	}
	return trusted, witnessesOf(n)
}

// consult learns the keys of new members, or this member's removal, from f+1 others. Their rosters may be replayed:
// replica IDs are never reused, so neither fact can be outdated.
func (s *rosterService) consult(ctx context.Context) {
	id := s.self.Identity()
	trusted, needed := s.witnesses()
	tally := signing.Tally{Trusted: trusted}
	s.poll(ctx, id.Peers[s.ID], slices.Collect(maps.Values(id.Peers)), func(a *rosterAnswer) bool {
		listed := (&rsm.Membership{Members: a.Members}).Numbered(s.ID).Replica != 0
		switch {
		case a.Cluster != id.Cluster:
		case !listed && s.ID <= a.Last && tally.Count("removed", a.signer) >= needed:
			s.life.Fail(ErrRemoved)
			return true
		case tally.Count(a.statement(), a.signer) >= needed:
			s.learnKeys(a.Members)
		}
		return false
	})
}
