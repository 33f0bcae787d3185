package etcd

import (
	"encoding/base64"
	"errors"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/kv/auth"
)

var errInvalidHash = status.Error(codes.InvalidArgument,
	"etcdserver: hashedPassword is not a bcrypt hash in base64: send such a hash, or send password instead")

// passwordHash returns the hash to store for the two password fields of a request. As in etcd, a plain password takes
// precedence. If both are empty the hash is empty, and no password matches it.
func passwordHash(password, hashed string, cost int) ([]byte, error) {
	if password != "" {
		return hash(password, cost)
	}
	if hashed == "" {
		return nil, nil
	}
	h, err := base64.StdEncoding.DecodeString(hashed)
	if err == nil {
		_, err = bcrypt.Cost(h)
	}
	if err != nil || len(h) > auth.HashBytes {
		return nil, errInvalidHash
	}
	return h, nil
}

func hash(password string, cost int) ([]byte, error) {
	h, err := bcrypt.GenerateFromPassword([]byte(password), cost)
	if errors.Is(err, bcrypt.ErrPasswordTooLong) {
		return nil, errLongPassword
	}
	return h, err
}

func hasPassword(u *auth.User, password string) bool {
	return u != nil && !u.NoPassword && bcrypt.CompareHashAndPassword(u.Hash, []byte(password)) == nil
}
