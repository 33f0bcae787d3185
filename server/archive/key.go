package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"filippo.io/age"

	"althing/internal/textfile"
)

// ErrKey says that a generation cannot be read with the given key, or without one.
var ErrKey = errors.New("the key does not match")

// maxKeyFileBytes holds thousands of keys.
const maxKeyFileBytes = 1 << 20

// A Key is an identity file of age (https://age-encryption.org). Its first identity encrypts, and all of them decrypt,
// so that it can be rotated. The nil Key means no encryption.
type Key struct {
	recipient  age.Recipient
	identities []age.Identity
	ids        []string
}

// NewKeyFile returns the contents of a file with a new random key, which is post-quantum.
func NewKeyFile() ([]byte, error) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "# Althing backup key %s\n%s\n", keyID(identity.Recipient()), identity), nil
}

// LoadKey reads a key file.
func LoadKey(name string) (*Key, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ParseKey(f)
}

// ParseKey reads the contents of a key file.
func ParseKey(r io.Reader) (*Key, error) {
	errFile := errors.New("expected a file from althing backup keygen or age-keygen") // It quotes nothing secret.
	text, err := textfile.ReadAll(r, maxKeyFileBytes)
	if err != nil {
		return nil, errFile
	}
	var lines []string // In a disaster, the key is pasted from a password manager.
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\r", "\n")) {
		lines = append(lines, strings.TrimSpace(line))
	}
	identities, err := age.ParseIdentities(strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		return nil, errFile
	}
	k := &Key{identities: identities}
	for i, identity := range identities {
		var r recipient
		switch x := identity.(type) {
		case *age.HybridIdentity:
			r = x.Recipient()
		case *age.X25519Identity:
			r = x.Recipient()
		default:
			return nil, errFile
		}
		if k.ids = append(k.ids, keyID(r)); i == 0 {
			k.recipient = r
		}
	}
	return k, nil
}

// A recipient is a public key.
type recipient interface {
	age.Recipient
	fmt.Stringer
}

// keyID hides the public key, with which anyone could forge an object.
func keyID(r recipient) string {
	sum := sha256.Sum256([]byte(r.String()))
	return hex.EncodeToString(sum[:8])
}

// ID identifies the key that encrypts, and is not secret. It is "" for the nil Key.
func (k *Key) ID() string {
	if k == nil {
		return ""
	}
	return k.ids[0]
}

// opens returns an error unless k reads a generation that was written with the key of an ID.
func (k *Key) opens(id string) error {
	switch {
	case k == nil && id != "":
		return fmt.Errorf("%w: it is encrypted with key %s: name the key file", ErrKey, id)
	case k != nil && id == "": // Anyone who can write to the repository could have made it.
		return fmt.Errorf("%w: it is not encrypted: name no key file, if you trust it", ErrKey)
	case k != nil && !slices.Contains(k.ids, id):
		return fmt.Errorf("%w: it is encrypted with key %s, which the key file does not have", ErrKey, id)
	}
	return nil
}
