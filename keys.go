package althing

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/internal/signing"
)

// Keys are the signing keys of a Byzantine fault-tolerant cluster. A member's key never changes.
type Keys struct {
	Private ed25519.PrivateKey
	// Members has public keys by name: those of all founders, or for a joining member those of the current members. It
	// is read only at the first start.
	Members map[string]ed25519.PublicKey
	// Operators may change the members; see [SignedBy]. All members must have the same. Without one, nobody can.
	Operators []ed25519.PublicKey
}

// LoadKeys reads the keys of the named member from a directory:
//
//	NAME.key          its private key, from "althing keys new NAME.key > NAME.pub"
//	*.pub             the public keys of the members
//	operators/*.pub   those of the operators
func LoadKeys(dir, name string) (k Keys, err error) {
	if k.Private, err = LoadPrivateKey(filepath.Join(dir, name+".key")); err != nil {
		return Keys{}, err
	}
	if k.Members, err = loadPublicKeys(dir); err != nil {
		return Keys{}, err
	}
	operators, err := loadPublicKeys(filepath.Join(dir, "operators"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return Keys{}, err
	}
	for _, public := range operators {
		k.Operators = append(k.Operators, public)
	}
	return k, nil
}

// LoadPrivateKey reads an Ed25519 key in PKCS #8 PEM, as "althing keys new" and OpenSSL write it.
func LoadPrivateKey(file string) (ed25519.PrivateKey, error) { return signing.Load(file) }

func loadPublicKeys(dir string) (map[string]ed25519.PublicKey, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := make(map[string]ed25519.PublicKey)
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".pub")
		if !ok {
			continue
		}
		var public signing.Public
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err == nil {
			err = public.UnmarshalText(bytes.TrimSpace(text))
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", filepath.Join(dir, e.Name()), err)
		}
		all[name] = public[:]
	}
	return all, nil
}

func (k *Keys) check(p Protocol) error {
	if !p.Byzantine() {
		return nil
	}
	if len(k.Private) != ed25519.PrivateKeySize {
		return fmt.Errorf("protocol %s needs Config.Keys with this member's private key; see LoadKeys", p)
	}
	owners := make(map[string]string)
	for name, public := range k.Members {
		if len(public) != ed25519.PublicKeySize {
			return fmt.Errorf("Config.Keys: the key of member %s is not an Ed25519 public key", name)
		}
		if other, taken := owners[string(public)]; taken {
			return fmt.Errorf("Config.Keys: members %s and %s have the same key", min(name, other), max(name, other))
		}
		owners[string(public)] = name
	}
	if slices.ContainsFunc(k.Operators, func(o ed25519.PublicKey) bool { return len(o) != ed25519.PublicKeySize }) {
		return errors.New("Config.Keys: the key of an operator is not an Ed25519 public key")
	}
	return nil
}

// publicKey converts a key whose length has been checked. nil becomes the zero key.
func publicKey(k ed25519.PublicKey) (p signing.Public) {
	copy(p[:], k)
	return p
}
