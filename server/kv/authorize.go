package kv

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"althing/server/kv/auth"
)

// authorize returns the command to execute, or why it is denied. The users and roles at this position in the log
// decide, not those that the proposing member knew.
func (w *applyBatch) authorize(c Command) (Command, error) {
	as, named := c.(*As)
	switch {
	case !w.s.meta.access.On && named:
		return as.Command, nil
	case !w.s.meta.access.On:
		return c, nil
	case w.s.opts.Byzantine && raises(c): // A Byzantine member could use up the revisions, in any user's name.
		return nil, auth.ErrDenied
	case named:
		err := w.permit(as.Who, as.Command)
		if _, changes := as.Command.(*ChangeAuth); err == nil && changes && w.s.meta.version > 0 {
			err = w.confirm(as)
		}
		return as.Command, err
	}
	switch c := c.(type) {
	case Op, *LeaseGrant, *LeaseRevoke, *Batch:
		return nil, auth.ErrNoName
	case *ChangeAuth:
		if c.Verb != auth.SetSecret {
			return nil, auth.ErrNoName
		}
		if w.s.meta.version > 0 && len(c.Secret) > maxSecretBytes {
			return nil, ErrCommand
		}
	}
	return c, nil // of a member itself, or checked by it; for one that is signed, see permitSigned
}

// permit returns an error unless a user may do all of a command.
func (w *applyBatch) permit(who auth.Identity, c Command) error {
	if _, revokes := c.(*LeaseRevoke); revokes && w.s.meta.desc != nil && w.s.meta.access.CheckRoot(who) != nil {
		return ErrSharded // its keys are elsewhere: the member has to look at them, and to ask in its own name
	}
	return PermitCommand(w.s.meta.access, who, c, w.permitLease)
}

// PermitCommand returns an error unless a user may do all of a command. lease says whether the user may write all keys
// of a lease.
func PermitCommand(t *auth.Table, who auth.Identity, c Command, lease func(auth.Identity, int64) error) error {
	if rules := t.CheckRoot(who); !errors.Is(rules, auth.ErrDenied) {
		return rules // everything is allowed, or it is not known who asks
	}
	if t.User(who.User) == nil {
		return auth.ErrDenied
	}
	switch c := c.(type) {
	case Op:
		return permitOp(t, who, c, lease)
	case *LeaseGrant:
		return nil
	case *LeaseRenew:
		return lease(who, c.ID)
	case *LeaseRevoke:
		for _, id := range c.IDs {
			if err := lease(who, id); err != nil {
				return err
			}
		}
		return nil
	}
	return auth.ErrDenied
}

// permitLease returns an error if a lease has a key that the user may not write: the lease deletes it.
func (w *applyBatch) permitLease(who auth.Identity, lease int64) error {
	if _, ok := w.s.leases[lease]; !ok {
		return nil
	}
	keys, err := attached(w.reader(), lease)
	must(err)
	return permitKeys(w.s.meta.access, who, auth.Write, keys)
}

func permitKeys(t *auth.Table, who auth.Identity, right auth.Right, keys [][]byte) error {
	for _, k := range keys {
		if err := t.Permit(who, right, k, nil); err != nil {
			return err
		}
	}
	return nil
}

// PermitOp returns an error unless a user may do an operation that only reads.
func PermitOp(t *auth.Table, who auth.Identity, o Op) error {
	return permitOp(t, who, o, func(auth.Identity, int64) error { return auth.ErrDenied })
}

// permitOp returns an error unless a user may do an operation, and all that it might do.
func permitOp(t *auth.Table, who auth.Identity, o Op, lease func(auth.Identity, int64) error) error {
	type need struct {
		right    auth.Right
		key, end []byte
	}
	var needs []need
	switch o := o.(type) {
	case *Range:
		needs = append(needs, need{auth.Read, o.Key, o.End})
	case *Put:
		needs = append(needs, need{auth.Write, o.Key, nil})
		if o.PrevKV {
			needs = append(needs, need{auth.Read, o.Key, nil})
		}
		if o.Lease != 0 {
			if err := lease(who, o.Lease); err != nil {
				return err
			}
		}
	case *DeleteRange:
		needs = append(needs, need{auth.Write, o.Key, o.End})
		if o.PrevKV {
			needs = append(needs, need{auth.Read, o.Key, o.End})
		}
	case *Txn:
		for i := range o.Compare {
			needs = append(needs, need{auth.Read, o.Compare[i].Key, o.Compare[i].End})
		}
		for _, ops := range [...][]Op{o.Then, o.Else} {
			for _, inner := range ops {
				if err := permitOp(t, who, inner, lease); err != nil {
					return err
				}
			}
		}
	}
	for _, n := range needs {
		if err := t.Permit(who, n.right, n.key, n.end); err != nil {
			return err
		}
	}
	return nil
}

// PermitLease returns an error unless a user has a right to all keys of a lease.
func PermitLease(t *auth.Table, who auth.Identity, right auth.Right, leaseKeys func() ([][]byte, error)) error {
	if rules := t.CheckRoot(who); !errors.Is(rules, auth.ErrDenied) {
		return rules
	}
	keys, err := leaseKeys()
	if errors.Is(err, ErrLeaseNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return permitKeys(t, who, right, keys)
}

func (w *applyBatch) onChangeAccess(c *auth.Change) error {
	next, diff, err := w.s.meta.access.Apply(c)
	if err != nil {
		return err
	}
	w.setAccess(next)
	must(writeAuth(next, diff, func(k, record []byte) error {
		w.replace(k, record)
		return nil
	}))
	return nil
}

// writeAuth calls set with the keys and records of the users and roles that a change names; no record: it is gone.
func writeAuth(t *auth.Table, d auth.Diff, set func(k, record []byte) error) error {
	var err error
	for _, name := range d.Users {
		var record []byte
		if u := t.User(name); u != nil {
			record = u.Record()
		}
		err = errors.Join(err, set(append([]byte{tableUser}, name...), record))
	}
	for _, name := range d.Roles {
		var record []byte
		if r := t.Role(name); r != nil {
			record = r.Record()
		}
		err = errors.Join(err, set(append([]byte{tableRole}, name...), record))
	}
	return err
}

// readAuth fills a table with the users and roles that are stored.
func readAuth(r pebble.Reader, t *auth.Table) error {
	var users []*auth.User
	var roles []*auth.Role
	err := eachOf(r, tableUser, func(k, v []byte) error {
		u, err := auth.ReadUser(string(k[1:]), v)
		users = append(users, u)
		return err
	})
	err = errors.Join(err, eachOf(r, tableRole, func(k, v []byte) error {
		role, err := auth.ReadRole(string(k[1:]), v)
		roles = append(roles, role)
		return err
	}))
	if err == nil {
		t.Fill(users, roles)
	}
	return err
}

// AsRoot returns a command of a member itself, which needs no user: it is done in the name of root, who may do all.
func (s *Store) AsRoot(c Command) Command {
	return &As{Who: auth.Identity{User: auth.Root, Revision: s.Auth().Revision}, Command: c}
}
