package objects

import (
	"context"
	"crypto/sha256"
	"sync"

	"golang.org/x/crypto/bcrypt"

	"althing/server/kv"
	"althing/server/kv/auth"
)

// Users authenticates and authorizes requests with the users and roles of the etcd API.
type Users struct {
	store *kv.Store

	mu    sync.Mutex
	known map[[sha256.Size]byte]uint64 // names with passwords that were right, and the revision of users then
}

// NewUsers returns the users of a cluster.
func NewUsers(store *kv.Store) *Users {
	return &Users{store: store, known: make(map[[sha256.Size]byte]uint64)}
}

// maxKnown bounds the cache of verified password hashes. Verifying a password costs as much as a thousand requests.
const maxKnown = 10_000

var errLogin = &Refusal{Why: Denied, Text: "the user name or the password is wrong"}

// Enabled implements Guard.
func (u *Users) Enabled() bool { return u.store.Auth().On }

// Login implements Guard.
func (u *Users) Login(_ context.Context, name, password string) error {
	t := u.store.Auth()
	user := t.User(name)
	if user == nil || user.NoPassword {
		return errLogin
	}
	sum := sha256.Sum256([]byte(name + "\x00" + password))
	u.mu.Lock()
	since, ok := u.known[sum]
	u.mu.Unlock()
	if ok && since == user.Since {
		return nil
	}
	if bcrypt.CompareHashAndPassword(user.Hash, []byte(password)) != nil {
		return errLogin
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.known) >= maxKnown {
		clear(u.known)
	}
	u.known[sum] = user.Since
	return nil
}

// Allows implements Guard.
func (u *Users) Allows(user, path string, write bool) bool {
	t, right := u.store.Auth(), auth.Read
	if write {
		right = auth.Write
	}
	return t.Permit(auth.Identity{User: user, Revision: t.Revision}, right, []byte(path), nil) == nil
}
