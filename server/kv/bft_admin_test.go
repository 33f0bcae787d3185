package kv

import (
	"testing"

	"althing/internal/signing"
	"althing/server/kv/auth"
)

// The clients whose keys are the password keys of root and of ann, who has no role.
const rootClient, annClient = 50, 51

func addUser(name string, client int) *ChangeAuth {
	key := signing.Of(clientKey(client))
	return &ChangeAuth{auth.Change{Verb: auth.AddUser, User: name,
		Secret: append(make([]byte, auth.HashBytes), key[:]...)}}
}

func addRole(name string) *ChangeAuth {
	return &ChangeAuth{auth.Change{Verb: auth.AddRole, Role: name}}
}

func (s *bftRig) enableAuth() {
	s.check(s.by(1, addUser("root", rootClient), addUser("ann", annClient),
		&ChangeAuth{auth.Change{Verb: auth.GrantRole, User: "root", Role: "root"}},
		&ChangeAuth{auth.Change{Verb: auth.Enable}}))
}

func TestOneMemberCannotChangeUsers(t *testing.T) {
	s := newBFT(t, 0, 8)
	s.enableAuth()
	s.check(s.by(byzantine, s.AsRoot(addRole("as in 0.2"))))
	s.upgrade(1, 2, 3, 4)
	before := s.Auth()
	disable := &ChangeAuth{auth.Change{Verb: auth.Disable}}
	for i, c := range []Command{addUser("eve", 1), disable, disable} {
		s.want(s.by(byzantine, c), auth.ErrNoName)
		s.want(s.by(byzantine, s.AsRoot(c)), ErrUnconfirmed)
		s.vouch(1, "root", byzantine)
		s.want(s.by(byzantine, signedBy(clientKey(1), bftCluster, uint64(i+1), c)), auth.ErrNoName)
		s.want(s.by(byzantine, signedBy(clientKey(annClient), bftCluster, uint64(i+1), c)), auth.ErrNoName)
	}
	secret := auth.Change{Verb: auth.SetSecret, Secret: make([]byte, maxSecretBytes+1)}
	s.want(s.by(byzantine, &ChangeAuth{secret}), ErrCommand)
	if s.Auth() != before {
		t.Error("users or roles have changed")
	}
}

func TestWaysToChangeUsers(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.enableAuth()
	s.check(s.by(1, signedBy(clientKey(rootClient), bftCluster, 1, addRole("by the password key"))))
	s.vouch(1, "root", 1, 2)
	s.check(s.by(1, signedBy(clientKey(1), bftCluster, 1, addRole("by a proxy"))))
	s.want(s.by(1, s.AsRoot(addRole("by two members"))), ErrUnconfirmed)
	s.want(s.by(byzantine, s.AsRoot(addRole("something else"))), ErrUnconfirmed)
	s.reopen()
	s.check(s.by(2, s.AsRoot(addRole("by two members"))))
	s.want(s.by(byzantine, s.AsRoot(addRole("by two members"))), ErrUnconfirmed)

	// A vote is void after any other change.
	s.want(s.by(1, s.AsRoot(addRole("stale"))), ErrUnconfirmed)
	s.check(s.by(1, signedBy(clientKey(rootClient), bftCluster, 2, addRole("in between"))))
	s.want(s.by(byzantine, s.AsRoot(addRole("stale"))), ErrUnconfirmed)
}

// A client must not make an honest member submit a bundle that the others refuse.
func TestMemberSubmitsOnlySensibleCommands(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.want(s.MaySubmit(1, signedBy(clientKey(1), bftCluster, 1, &LeasePromote{}), noon), ErrCommand)
}
