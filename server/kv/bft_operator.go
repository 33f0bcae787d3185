package kv

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"

	"althing/internal/signing"
	"althing/process"
)

// In a Byzantine fault-tolerant group, a membership change needs an operator's signature. Otherwise a single member
// could remove the honest ones.

// SignMembers returns the Cmd of a Members request that an operator has signed. The Outgoing of g are the
// voters that are to be changed, so it changes no other group.
func SignMembers(k ed25519.PrivateKey, cluster uint64, g process.Group, c MemberChange) []byte {
	c.Operator, c.Signature = signing.Of(k), nil
	c.Signature = signing.SignCommands(k, cluster, 0, [][]byte{EncodeMembers(g, c)})[0]
	return EncodeMembers(g, c)
}

// ErrNoOperator says that no operator whom this store knows has signed a change of the group.
var ErrNoOperator = errors.New("the change is not signed by an operator of this cluster")

// CheckOperatorSignature returns an error unless an operator has signed the Cmd of a Members request.
func (s *Store) CheckOperatorSignature(cmd []byte) error {
	g, c, err := DecodeMembers(cmd)
	if err != nil {
		return err
	}
	sig := c.Signature
	c.Signature = nil
	by := &Signed{Client: c.Operator, Signature: sig, Command: EncodeMembers(g, c)}
	if !slices.Contains(s.opts.Operators, c.Operator) || !s.VerifySignature(by) {
		return ErrNoOperator
	}
	if !g.Joint() {
		return fmt.Errorf("%w: it does not name the members that it changes", ErrCommand)
	}
	return nil
}

// allowsChange reports whether members may vote for the Cmd of a Members request.
func (s *Store) allowsChange(cmd []byte) bool {
	if s.opts.Prescribed != nil {
		if g, _, err := process.CutGroup(cmd); err != nil || !slices.Equal(g.Voters, g.Outgoing) {
			return s.opts.Prescribed(cmd)
		}
	}
	return s.CheckOperatorSignature(cmd) == nil
}
