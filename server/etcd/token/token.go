// Package token issues and verifies the tokens with which clients authenticate. They are JSON Web Tokens (JWT), so any
// member can verify what another has issued, without shared state.
//
// Simple tokens, the default, are signed with a secret of the cluster. Each use extends their life, for which a member
// caches the tokens that it has seen recently. Other tokens are signed with keys that the operator gives to the members
// or to an external issuer, and expire at the time that they state.
package token

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// SimpleLife is how long a simple token lives after its last use, unless the operator says otherwise.
const SimpleLife = 5 * time.Minute

// maxCached bounds the cache of tokens. An evicted token is verified again, and a simple one then expires at the time
// that it states.
const maxCached = 1 << 16

var (
	// ErrInvalid says that a token is not of this cluster, or has expired.
	ErrInvalid = errors.New("invalid auth token")
	// ErrVerifyOnly says that there is no key to sign with.
	ErrVerifyOnly = errors.New("tokens are issued elsewhere")
)

// Claims are the content of a token: who signed in, at which revision of users and roles.
type Claims struct {
	User     string
	Revision uint64
	Password string // encrypted; only of administrators of a Byzantine fault-tolerant cluster
	ReadOnly bool   // it authorizes no change by itself
}

// An Issuer issues and verifies tokens.
type Issuer struct {
	method       jwt.SigningMethod
	sign, verify any  // nil: the secret of the cluster
	sliding      bool // each use extends a token's life
	life         time.Duration
	now          func() time.Time
	open         *openNetwork // nil in a closed cluster

	mu     sync.Mutex
	secret []byte // that seen were signed with
	seen   map[string]seen
}

type seen struct {
	Claims
	until time.Time
}

// onWire is the encoding of a token's claims, which is etcd's.
type onWire struct {
	User     string `json:"username"`
	Revision uint64 `json:"revision"`
	Password string `json:"althing_password,omitempty"`
	ReadOnly bool   `json:"althing_read_only,omitempty"`
	jwt.RegisteredClaims
}

// Simple returns an issuer of simple tokens. A life of 0 is SimpleLife.
func Simple(life time.Duration) *Issuer {
	if life <= 0 {
		life = SimpleLife
	}
	return &Issuer{method: jwt.SigningMethodHS256, sliding: true, life: life, now: time.Now}
}

// WithClock returns an issuer with the same keys that reads the date from now.
func (i *Issuer) WithClock(now func() time.Time) *Issuer {
	return &Issuer{method: i.method, sign: i.sign, verify: i.verify, sliding: i.sliding, life: i.life, now: now,
		open: i.open}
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
	w := &onWire{User: c.User, Revision: c.Revision, Password: c.Password, ReadOnly: c.ReadOnly}
	if w.ExpiresAt = jwt.NewNumericDate(i.now().Add(i.life)); i.open != nil {
		w.Audience = jwt.ClaimStrings{i.open.id}
	}
	text, err := jwt.NewWithClaims(i.method, w).SignedString(key)
	if err != nil {
		return "", fmt.Errorf("sign a token: %w", err)
	}
	return text, nil
}

// VerifiesOnly reports whether tokens are issued elsewhere.
func (i *Issuer) VerifiesOnly() bool { return i.verify != nil && i.sign == nil }

// Read verifies a token, and returns its claims.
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
	if i.sliding {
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
		return seen{}, ErrInvalid // No token has been issued yet.
	}
	var c onWire
	_, err := jwt.ParseWithClaims(text, &c, func(*jwt.Token) (any, error) { return key, nil },
		jwt.WithValidMethods([]string{i.method.Alg()}), jwt.WithExpirationRequired(), jwt.WithTimeFunc(i.now))
	if err != nil || c.User == "" {
		return seen{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if i.open != nil && !slices.Contains(c.Audience, i.open.id) {
		return seen{}, fmt.Errorf("%w: its audience is not the network %s", ErrInvalid, i.open.id)
	}
	return seen{Claims{c.User, c.Revision, c.Password, c.ReadOnly}, c.ExpiresAt.Time}, nil
}

func (i *Issuer) remember(text string, s seen) {
	if i.seen == nil || len(i.seen) >= maxCached {
		i.seen = make(map[string]seen)
	}
	i.seen[text] = s
}
