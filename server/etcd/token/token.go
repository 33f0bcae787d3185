// Package token makes and reads the tokens that clients show instead of a password. They are JSON web
// tokens, so that any member can read what another gave out, and none has to remember them.
//
// Simple tokens, the default, are signed with a secret of the cluster. They live on while they are used: each
// member remembers those that it has seen of late. Others are signed with keys that the operator gives to the
// members, or to somebody else who issues tokens; those end when they say.
package token

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// SimpleLife is how long a simple token lives after its last use, unless the operator says otherwise.
const SimpleLife = 5 * time.Minute

// mostSeen bounds the tokens that a member remembers. One that is forgotten is read anew, and a simple one
// then ends when it says.
const mostSeen = 1 << 16

var (
	// ErrInvalid says that a token is none of this cluster, or has ended.
	ErrInvalid = errors.New("invalid auth token")
	// ErrVerifyOnly says that there is no key to sign with.
	ErrVerifyOnly = errors.New("tokens are issued elsewhere")
)

// Claims are what a token says: who showed a password, at which revision of users and roles.
type Claims struct {
	User     string
	Revision uint64
	Password string // encrypted; only of administrators of a Byzantine fault-tolerant cluster
}

// An Issuer makes and reads tokens.
type Issuer struct {
	method       jwt.SigningMethod
	sign, verify any // nil: the secret of the cluster
	life         time.Duration
	now          func() time.Time

	mu     sync.Mutex
	secret []byte // that seen were signed with
	seen   map[string]seen
}

type seen struct {
	Claims
	until time.Time
}

// onWire is the form of a token, as etcd has it.
type onWire struct {
	User     string `json:"username"`
	Revision uint64 `json:"revision"`
	Password string `json:"althing_password,omitempty"`
	jwt.RegisteredClaims
}

// Simple returns an issuer of simple tokens. A life of 0 is SimpleLife.
func Simple(life time.Duration) *Issuer {
	if life <= 0 {
		life = SimpleLife
	}
	return &Issuer{method: jwt.SigningMethodHS256, life: life, now: time.Now}
}

// Issue returns a token. The secret is that of the cluster.
func (i *Issuer) Issue(secret []byte, c Claims) (string, error) {
	key := i.sign
	switch {
	case i.verify == nil:
		key = secret
	case key == nil:
		return "", ErrVerifyOnly
	}
	text, err := jwt.NewWithClaims(i.method, &onWire{User: c.User, Revision: c.Revision, Password: c.Password,
		RegisteredClaims: jwt.RegisteredClaims{ExpiresAt: jwt.NewNumericDate(i.now().Add(i.life))}}).SignedString(key)
	if err != nil {
		return "", fmt.Errorf("sign a token: %w", err)
	}
	return text, nil
}

// VerifiesOnly reports whether tokens are issued elsewhere.
func (i *Issuer) VerifiesOnly() bool { return i.verify != nil && i.sign == nil }

// Read returns what a token says.
func (i *Issuer) Read(secret []byte, text string) (Claims, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	now := i.now()
	if !bytes.Equal(i.secret, secret) {
		i.secret, i.seen = secret, nil
	}
	s, ok := i.seen[text]
	if !ok || !now.Before(s.until) {
		delete(i.seen, text)
		var err error
		if s, err = i.parse(secret, text); err != nil {
			return Claims{}, err
		}
	}
	if i.verify == nil {
		s.until = now.Add(i.life)
	}
	i.remember(text, s)
	return s.Claims, nil
}

func (i *Issuer) parse(secret []byte, text string) (seen, error) {
	key := i.verify
	if key == nil {
		key = secret
	}
	if b, ok := key.([]byte); ok && len(b) == 0 {
		return seen{}, ErrInvalid // nothing was signed yet
	}
	var c onWire
	_, err := jwt.ParseWithClaims(text, &c, func(*jwt.Token) (any, error) { return key, nil },
		jwt.WithValidMethods([]string{i.method.Alg()}), jwt.WithExpirationRequired(), jwt.WithTimeFunc(i.now))
	if err != nil || c.User == "" {
		return seen{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return seen{Claims{c.User, c.Revision, c.Password}, c.ExpiresAt.Time}, nil
}

func (i *Issuer) remember(text string, s seen) {
	if i.seen == nil || len(i.seen) >= mostSeen {
		i.seen = make(map[string]seen)
	}
	i.seen[text] = s
}
