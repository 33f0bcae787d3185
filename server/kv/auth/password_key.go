package auth

import (
	"bytes"
	"crypto/ed25519"
)

// HashBytes is the length of a bcrypt hash.
const HashBytes = 60

// PasswordKey returns the public half of a key pair that is derived from the user's password, or nil. With it, a
// member verifies that somebody knows the password, without learning it.
//
// It follows the bcrypt hash in Hash. Go's bcrypt ignores such bytes, so earlier releases, backups and etcd carry it.
func (u *User) PasswordKey() ed25519.PublicKey {
	if u.NoPassword || len(u.Hash) != HashBytes+ed25519.PublicKeySize {
		return nil
	}
	return u.Hash[HashBytes:]
}

// IsRootKey reports whether a key is the password key of a user with the role root.
func (t *Table) IsRootKey(key ed25519.PublicKey) bool {
	for _, u := range t.users {
		if own := u.PasswordKey(); own != nil && bytes.Equal(own, key) && u.Has(Root) {
			return true
		}
	}
	return false
}
