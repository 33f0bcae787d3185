package auth

import (
	"errors"
	"maps"
	"slices"
)

// Root is the name of the user, and of the role, that may do everything.
const Root = "root"

// MaxNames bounds the users, and the roles, of a table: all are in memory.
const MaxNames = 100_000

// What is wrong with a request or a change. Each is what etcd tells in the same case.
var (
	ErrNoRoot         = errors.New("root user does not exist")
	ErrRootWithout    = errors.New("root user does not have root role")
	ErrNoName         = errors.New("user name is empty")
	ErrUserExists     = errors.New("user name already exists")
	ErrUserNotFound   = errors.New("user name not found")
	ErrNoRoleName     = errors.New("role name is empty")
	ErrRoleExists     = errors.New("role name already exists")
	ErrRoleNotFound   = errors.New("role name not found")
	ErrNotGranted     = errors.New("role is not granted to the user")
	ErrNoGrant        = errors.New("permission is not granted to the role")
	ErrManagement     = errors.New("invalid auth management")
	ErrDenied         = errors.New("permission denied")
	ErrOld            = errors.New("revision of auth store is old")
	ErrTooMany        = errors.New("too many users or roles")
	errUnknownVerb    = errors.New("unknown change of users or roles")
	errMalformedTable = errors.New("malformed user or role")
)

// A Table holds all users and roles. Nobody changes one that others can see.
type Table struct {
	On       bool   // requests must say whose they are
	Revision uint64 // from 1
	Secret   []byte // signs the tokens that members give out; nil until it is needed

	users map[string]*User
	roles map[string]*Role
}

// A User is who may send requests.
type User struct {
	Name       string
	Hash       []byte // of the password, by bcrypt; see also PasswordKey
	NoPassword bool   // known by a certificate alone
	Roles      []string
	Since      uint64 // revision of the table that gave the user this password

	permissions *permissions // what the roles allow; of the Table that holds the user
}

// A Role is a set of grants.
type Role struct {
	Name   string
	Grants []Grant // by Key and End, each pair once
}

// A Grant allows to read or write keys. Key and End name them as in a request for a range.
type Grant struct {
	Key, End    []byte
	Read, Write bool
}

// New returns the table of a store that nobody has added users to.
func New() *Table { return &Table{Revision: 1} }

// Used reports whether t differs from New.
func (t *Table) Used() bool {
	return t != nil && (t.On || t.Revision > 1 || len(t.Secret) > 0 || len(t.users) > 0 || len(t.roles) > 0)
}

// User returns a user, nil if there is none of that name.
func (t *Table) User(name string) *User { return t.users[name] }

// Role returns a role, nil if there is none of that name.
func (t *Table) Role(name string) *Role { return t.roles[name] }

// Users returns the names of all users, in order.
func (t *Table) Users() []string { return slices.Sorted(maps.Keys(t.users)) }

// Roles returns the names of all roles, in order.
func (t *Table) Roles() []string { return slices.Sorted(maps.Keys(t.roles)) }

// Has reports whether the user has the role.
func (u *User) Has(role string) bool { return slices.Contains(u.Roles, role) }

// Fill adds users and roles that were stored. Only the owner of a new table may call it.
func (t *Table) Fill(users []*User, roles []*Role) {
	t.users, t.roles = make(map[string]*User, len(users)), make(map[string]*Role, len(roles))
	for _, r := range roles {
		slices.SortFunc(r.Grants, compareGrants)
		t.roles[r.Name] = r
	}
	for _, u := range users {
		slices.Sort(u.Roles)
		u.permissions = t.permissionsOf(u.Roles)
		t.users[u.Name] = u
	}
}

// clone returns a copy of t that may be changed, at the next revision.
func (t *Table) clone() *Table {
	next := *t
	next.Revision++
	next.users, next.roles = maps.Clone(t.users), maps.Clone(t.roles)
	if next.users == nil {
		next.users = make(map[string]*User)
	}
	if next.roles == nil {
		next.roles = make(map[string]*Role)
	}
	return &next
}

// WithoutSecret returns the table without the secret that signs tokens.
func (t *Table) WithoutSecret() *Table {
	next := *t
	next.Secret = nil
	return &next
}
