package kv

import (
	"althing/process"
	"althing/server/kv/auth"
)

// In an open network, anybody can get an entry into the log. Such an entry may do what a client may, but never what
// takes a member: it cannot vote, raise or clear an alarm, or change users and members.

// permitAnonymous returns an error unless a command may be applied although no member has signed its entry.
func (w *applyBatch) permitAnonymous(c Command) error {
	if w.proposer != process.Anonymous {
		return nil
	}
	switch outer := c.(type) {
	case *Signed:
		// A refusal leaves the number unused, so nobody can void a command by copying it into an anonymous entry. At
		// cluster version 0, a flood of signers could lock out all others.
		inner, err := outer.inner()
		if _, administers := inner.(*ChangeAuth); err != nil || administers || w.s.meta.version == 0 {
			return auth.ErrDenied
		}
		return nil // See permitSigned.
	case *As:
		c = outer.Command
	}
	if w.s.meta.access.On { // Anybody could name any user.
		return auth.ErrDenied
	}
	switch c.(type) {
	case Op, *Compact, *LeaseGrant, *LeaseRenew, *LeaseRevoke:
		return nil
	}
	return auth.ErrDenied
}
