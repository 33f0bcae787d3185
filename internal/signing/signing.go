// Package signing manages the Ed25519 keys with which the members of a Byzantine fault-tolerant group sign their
// messages. Each member has its private key in a file and knows the public keys of all members. A member's key never
// changes.
package signing

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
)

// A Public is the public key of a member.
type Public [ed25519.PublicKeySize]byte

// String returns the key in the form that flags and URLs use.
func (p Public) String() string { return base64.RawURLEncoding.EncodeToString(p[:]) }

// MarshalText implements encoding.TextMarshaler.
func (p Public) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Public) UnmarshalText(b []byte) error {
	k, err := base64.RawURLEncoding.Strict().DecodeString(string(b))
	if err != nil || len(k) != len(p) {
		return fmt.Errorf("%q is no public key: expected the 43 letters that althing keys prints", b)
	}
	copy(p[:], k)
	return nil
}

// Of returns the public key of a private one.
func Of(k ed25519.PrivateKey) (p Public) {
	copy(p[:], k[ed25519.SeedSize:])
	return p
}

const block = "PRIVATE KEY" // PKCS #8, as openssl writes it

// Create writes a new private key to a file that only its owner can read. The file must not exist:
// whoever loses the key of a member loses the member.
func Create(name string) (Public, error) {
	_, k, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return Public{}, err
	}
	b, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return Public{}, err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return Public{}, err
	}
	err = pem.Encode(f, &pem.Block{Type: block, Bytes: b})
	return Of(k), errors.Join(err, f.Sync(), f.Close())
}

// Load reads a private key.
func Load(name string) (ed25519.PrivateKey, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o077 != 0 {
		return nil, fmt.Errorf("%s can be read by others than its owner, so the key may be known: run "+
			"chmod 600 %[1]s, or make a new key", name)
	}
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	p, _ := pem.Decode(b)
	if p == nil || p.Type != block {
		return nil, fmt.Errorf("%s has no private key: create one with althing keys new", name)
	}
	k, err := x509.ParsePKCS8PrivateKey(p.Bytes)
	if err != nil {
		return nil, fmt.Errorf("read the private key in %s: %w", name, err)
	}
	e, ok := k.(ed25519.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("the key in %s is of another kind than Ed25519: create one with althing keys new", name)
	}
	return e, nil
}
