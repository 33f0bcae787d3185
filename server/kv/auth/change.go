package auth

import (
	"bytes"
	"cmp"
	"slices"
)

// A Verb says what a Change does.
type Verb uint8

// The verbs, as they are stored. A number is never given a second meaning.
const (
	Enable      Verb = iota + 1 // requests must say whose they are
	Disable                     // everybody may do everything again
	SetSecret                   // Secret, unless there is one
	AddUser                     // User with Secret, the hash of the password, or with NoPassword
	DeleteUser                  // User
	SetPassword                 // Secret, for User
	GrantRole                   // Role to User
	RevokeRole                  // Role from User
	AddRole                     // Role
	DeleteRole                  // Role, from all users too
	GrantKeys                   // Grant to Role
	RevokeKeys                  // the grant for just these keys from Role
	lastVerb    = RevokeKeys
)

// A Change is one change of a Table. Only the fields that its verb names mean anything.
type Change struct {
	Verb       Verb
	User, Role string
	Secret     []byte
	NoPassword bool
	Grant      Grant
}

// A Diff names the users and roles that a change has added, changed or removed.
type Diff struct{ Users, Roles []string }

// Apply returns the table after c, which is t if c changes nothing. After an error nothing has changed.
func (t *Table) Apply(c *Change) (*Table, Diff, error) {
	switch c.Verb {
	case Enable, Disable, SetSecret:
		next, err := t.switched(c)
		return next, Diff{}, err
	case AddUser, DeleteUser, SetPassword, GrantRole, RevokeRole:
		return t.withUser(c)
	case AddRole, DeleteRole, GrantKeys, RevokeKeys:
		return t.withRole(c)
	}
	return t, Diff{}, errUnknownVerb
}

func (t *Table) switched(c *Change) (*Table, error) {
	next := *t
	switch {
	case c.Verb == SetSecret:
		if !t.On || len(t.Secret) > 0 {
			return t, nil // another member was faster
		}
		next.Secret = c.Secret
	case t.On == (c.Verb == Enable):
		return t, nil
	case c.Verb == Enable:
		switch root := t.users[Root]; {
		case root == nil:
			return t, ErrNoRoot
		case !root.Has(Root):
			return t, ErrRootWithout
		}
		next.On = true
	default:
		// Without the secret, the tokens given out so far are worth nothing.
		next.On, next.Secret = false, nil
		next.Revision++
	}
	return &next, nil
}

func (t *Table) withUser(c *Change) (*Table, Diff, error) {
	old := t.users[c.User]
	if err := t.checkUser(c, old); err != nil {
		return t, Diff{}, err
	}
	next := t.clone()
	u := &User{Name: c.User, permissions: new(permissions)}
	if old != nil {
		*u = *old
	}
	switch c.Verb {
	case DeleteUser:
		delete(next.users, c.User)
		return next, Diff{Users: []string{c.User}}, nil
	case AddUser:
		u.NoPassword, u.Hash, u.Since = c.NoPassword, c.Secret, next.Revision
	case SetPassword:
		if u.Since = next.Revision; !u.NoPassword {
			u.Hash = c.Secret
		}
	case GrantRole:
		if old.Has(c.Role) {
			return t, Diff{}, nil
		}
		u.Roles = append(slices.Clone(old.Roles), c.Role)
		slices.Sort(u.Roles)
		u.permissions = next.permissionsOf(u.Roles)
	case RevokeRole:
		u.Roles = without(old.Roles, c.Role)
		u.permissions = next.permissionsOf(u.Roles)
	}
	next.users[c.User] = u
	return next, Diff{Users: []string{c.User}}, nil
}

// checkUser tells why a change of a user cannot be made.
func (t *Table) checkUser(c *Change, old *User) error {
	mine := c.User == Root && t.On
	switch {
	case c.Verb == AddUser && c.User == "":
		return ErrNoName
	case c.Verb == AddUser && old != nil:
		return ErrUserExists
	case c.Verb == AddUser && len(t.users) >= MaxNames:
		return ErrTooMany
	case c.Verb == AddUser:
		return nil
	case mine && (c.Verb == DeleteUser || c.Verb == RevokeRole && c.Role == Root):
		return ErrManagement // nobody would be left to switch it off
	case old == nil:
		return ErrUserNotFound
	case c.Verb == GrantRole && c.Role != Root && t.roles[c.Role] == nil:
		return ErrRoleNotFound
	case c.Verb == RevokeRole && !old.Has(c.Role):
		return ErrNotGranted
	}
	return nil
}

func (t *Table) withRole(c *Change) (*Table, Diff, error) {
	old := t.roles[c.Role]
	if err := t.checkRole(c, old); err != nil {
		return t, Diff{}, err
	}
	next := t.clone()
	diff := Diff{Roles: []string{c.Role}}
	r := &Role{Name: c.Role}
	if old != nil {
		r.Grants = slices.Clone(old.Grants)
	}
	i, found := slices.BinarySearchFunc(r.Grants, c.Grant, compareGrants)
	switch {
	case c.Verb == GrantKeys && found:
		r.Grants[i] = c.Grant
	case c.Verb == GrantKeys:
		r.Grants = slices.Insert(r.Grants, i, c.Grant)
	case c.Verb == RevokeKeys && !found:
		return t, Diff{}, ErrNoGrant
	case c.Verb == RevokeKeys:
		r.Grants = slices.Delete(r.Grants, i, i+1)
	}
	next.roles[c.Role] = r
	if c.Verb == DeleteRole {
		delete(next.roles, c.Role)
	}
	for name, u := range next.users {
		if !u.Has(c.Role) {
			continue
		}
		changed := *u
		if c.Verb == DeleteRole {
			changed.Roles = without(u.Roles, c.Role)
			diff.Users = append(diff.Users, name)
		}
		changed.permissions = next.permissionsOf(changed.Roles)
		next.users[name] = &changed
	}
	slices.Sort(diff.Users) // every replica writes the same in the same order
	return next, diff, nil
}

// checkRole tells why a change of a role cannot be made.
func (t *Table) checkRole(c *Change, old *Role) error {
	switch {
	case c.Verb == AddRole && c.Role == "":
		return ErrNoRoleName
	case c.Verb == AddRole && old != nil:
		return ErrRoleExists
	case c.Verb == AddRole && len(t.roles) >= MaxNames:
		return ErrTooMany
	case c.Verb == AddRole:
		return nil
	case c.Verb == DeleteRole && c.Role == Root && t.On:
		return ErrManagement
	case c.Verb == GrantKeys && !c.Grant.valid():
		return ErrManagement
	case old == nil:
		return ErrRoleNotFound
	}
	return nil
}

// valid reports whether the grant names a key at least.
func (g *Grant) valid() bool {
	s := spanOf(g.Key, g.End)
	return len(g.Key) > 0 && (s.open || bytes.Compare(s.from, s.to) < 0)
}

func compareGrants(a, b Grant) int {
	return cmp.Or(bytes.Compare(a.Key, b.Key), bytes.Compare(a.End, b.End))
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}
