package kv

import (
	"althing/process"
	"althing/server/kv/auth"
)

// In an open network, anybody can get an entry into the log. Such an entry may do what a client may, but never what
// takes a member: it cannot vote, raise or clear an alarm, or change users and members.

// maxAnonymousOps bounds the operations and comparisons of such a command, at all depths. No server has applied its own
// limit, and validation takes quadratic time. It admits every flat transaction that etcd does by default.
const maxAnonymousOps = 3*128 + 1

// permitAnonymous returns an error unless a command may be applied although no member has signed its entry. The
// command has not been validated.
func (w *applyBatch) permitAnonymous(c Command) error {
	if w.proposer != process.Anonymous {
		return nil
	}
	m := &w.s.meta
	switch outer := c.(type) {
	case *Signed:
		// A refusal leaves the number unused, so nobody can void a command by copying it into an anonymous entry. At
		// cluster version 0, a flood of signers could lock out all others.
		inner, err := outer.inner()
		switch {
		case err != nil || m.version == 0:
			return auth.ErrDenied
		case m.access.On && w.s.attestations[outer.Client].identity(m).User == "":
			return auth.ErrNoName
		}
		return clientMay(inner) // See also permitSigned.
	case *As:
		c = outer.Command
	}
	if _, many := c.(*Batch); many || m.access.On { // Anybody could name any user.
		return auth.ErrDenied
	}
	return clientMay(c)
}

// clientMay returns an error unless a command is one of a client, and its cost is bounded.
func clientMay(c Command) error {
	switch c := c.(type) {
	case *Compact, *LeaseGrant, *LeaseRenew, *LeaseRevoke:
		return nil
	case Op:
		left := maxAnonymousOps
		return spendOps(c, &left)
	case *Batch:
		for _, one := range c.Commands {
			if err := clientMay(one); err != nil {
				return err
			}
		}
		return nil
	}
	return auth.ErrDenied
}

// spendOps takes an operation and those in it from a budget. It refuses a put with IgnoreValue, whose few bytes would
// make every miner store a large value again.
func spendOps(o Op, left *int) error {
	*left--
	switch o := o.(type) {
	case *Put:
		if o.IgnoreValue {
			return auth.ErrDenied
		}
	case *Txn:
		*left -= len(o.Compare)
		for _, ops := range [...][]Op{o.Then, o.Else} {
			for _, inner := range ops {
				if err := spendOps(inner, left); err != nil {
					return err
				}
			}
		}
	}
	if *left < 0 {
		return ErrTooManyOps
	}
	return nil
}

// neverForgotten reports whether a number from the future would keep a signer in the crowded share of anonymous entries
// for good. A member checks the number before it submits a command, but a stranger does not.
func (w *applyBatch) neverForgotten(c *Signed) bool {
	return w.proposer == process.Anonymous && w.s.crowded(w.proposer) &&
		c.Number > w.s.meta.clock+uint64(MaxClockAhead)
}
