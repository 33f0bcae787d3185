package kv

import (
	"crypto/sha256"
	"errors"
	"slices"

	"althing/internal/signing"
	"althing/server/kv/auth"
)

// From cluster version 1 on, and while authentication is on, no single member can change users and roles. A change
// needs one of these:
//
//   - the signature of the password key of a user with the role root: see auth.User.PasswordKey
//   - the signature of a client for which f+1 members attest such a user
//   - the same As from f+1 members, each of which has authenticated the user by other means than a password

// ErrUnconfirmed says that a change of users and roles has been recorded, and waits for more members to submit it.
var ErrUnconfirmed = errors.New("without a password, a change of users or roles takes effect only when f+1 members " +
	"have received it: repeat the same command at another member, giving any new password as a hash, or sign in " +
	"with a password")

// maxSecretBytes bounds the secret of tokens, which any member may set and every batch rewrites.
const maxSecretBytes = 64

// confirm records a member's attestation that a user requests a change, and returns nil once f+1 members have made it.
func (w *applyBatch) confirm(c *As) error {
	m := &w.s.meta
	// The revision voids a vote as soon as any other change is made.
	sum := sha256.Sum256(Encode(&As{auth.Identity{User: c.Who.User, Revision: m.access.Revision}, c.Command}))
	text := string(sum[:])
	w.s.clients.Lock()
	defer w.s.clients.Unlock()
	w.addAttestation(&AuthAttestation{Client: changeBallot, Who: auth.Identity{User: text}})
	same := slices.DeleteFunc(slices.Clone(w.s.attestations[changeBallot].byMember), func(x attestation) bool {
		return x.who.User != text || !m.voteCounts(x.by)
	})
	if len(same) <= m.faults() {
		return ErrUnconfirmed
	}
	w.setAttestations(changeBallot, nil)
	return nil
}

// MayAdminister reports whether a change of users and roles that a key has signed would be permitted now.
func (s *Store) MayAdminister(client signing.Public) bool {
	p := s.pub.Load()
	if p == nil {
		return false
	}
	s.clients.RLock()
	defer s.clients.RUnlock()
	t := p.meta.access
	return t.IsRootKey(client[:]) || t.CheckRoot(s.attestations[client].identity(&p.meta)) == nil
}
