package etcd

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"strconv"

	"golang.org/x/crypto/scrypt"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/kv/auth"
)

// In a Byzantine fault-tolerant cluster, a member that is shown a password can act as its user. So a password also
// stands for an Ed25519 key pair (see auth.User.PasswordKey), and other members see only signatures.

// Headers with which a proxy signs in a user without showing the password.
const (
	// HeaderSalt on Authenticate asks for the salt of the user's password key, in place of a token.
	HeaderSalt = "althing-password-salt"
	// HeaderProof on Authenticate has a signature of SignInText by the password key.
	HeaderProof = "althing-password-proof-bin"
)

const (
	// saltBytes is the part of a bcrypt hash with its cost and its salt, as in "$2a$10$" and 22 characters.
	saltBytes = 29
	// passwordBytes is how much of a password bcrypt reads.
	passwordBytes = 72
	// maxScryptLog bounds the memory of one derivation to 32 MiB.
	maxScryptLog = 15
	// maxDerivations bounds those that run at one time: any client of a proxy can start one.
	maxDerivations = 2
)

var derivations = make(chan struct{}, maxDerivations)

// PasswordKey derives the key of a password. The salt is its bcrypt hash, or the first saltBytes of that. A guess
// costs about as much as one against the hash.
func PasswordKey(password string, salt []byte) (ed25519.PrivateKey, error) {
	if len(salt) < saltBytes {
		return nil, errInvalidHash
	}
	cost, err := strconv.ParseUint(string(salt[4:6]), 10, 8)
	if err != nil {
		return nil, errInvalidHash
	}
	derivations <- struct{}{}
	defer func() { <-derivations }()
	seed, err := scrypt.Key([]byte(password[:min(len(password), passwordBytes)]), salt[:saltBytes],
		1<<min(cost+4, maxScryptLog), 8, 1, ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("derive the key of a password: %w", err)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// AddPasswordKey adds the password key to the change that a request stands for, if the request has a password.
func AddPasswordKey(c *auth.Change, request proto.Message) error {
	r, ok := request.(interface{ GetPassword() string })
	if !ok || r.GetPassword() == "" || len(c.Secret) != auth.HashBytes {
		return nil
	}
	// A new user's hashedPassword gives way to the plain one, so the hash is always of this password.
	key, err := PasswordKey(r.GetPassword(), c.Secret)
	if err == nil {
		public := signing.Of(key)
		c.Secret = append(c.Secret, public[:]...)
	}
	return err
}

// SignInText is what a password key signs to say that a client key is its user's. A replay gains nothing for any
// other client.
func SignInText(cluster uint64, client signing.Public) []byte {
	return append(binary.BigEndian.AppendUint64([]byte("althing sign-in\x00"), cluster), client[:]...)
}
