package token

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var ann = Claims{User: "ann", Revision: 7}

// TestSimple: a simple token lives on while it is used, at each member that it is used at.
func TestSimple(t *testing.T) {
	now := time.Unix(1e9, 0)
	member := func() *Issuer { return Simple(0).WithClock(func() time.Time { return now }) }
	a, b := member(), member()
	secret := []byte("secret")
	text, err := a.Issue(secret, ann)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		now = now.Add(SimpleLife - time.Second)
		if got, err := a.Read(secret, text); got != ann || err != nil {
			t.Fatalf("in use: %+v, %v", got, err)
		}
	}
	if _, err := b.Read(secret, text); !errors.Is(err, ErrInvalid) {
		t.Errorf("a member that has not seen it for long: %v", err)
	}
	now = now.Add(SimpleLife)
	if _, err := a.Read(secret, text); !errors.Is(err, ErrInvalid) {
		t.Errorf("not used for long: %v", err)
	}
	text, err = a.Issue(secret, ann)
	if got, err2 := b.Read(secret, text); got != ann || err != nil || err2 != nil {
		t.Errorf("at another member: %+v, %v, %v", got, err, err2)
	}
	for name, x := range map[string]struct {
		secret []byte
		text   string
	}{
		"another secret": {[]byte("other"), text}, "no secret": {nil, text}, "changed": {secret, text + "x"},
		"empty":    {secret, ""},
		"unsigned": {secret, "eyJhbGciOiJub25lIn0." + strings.Split(text, ".")[1] + "."},
	} {
		if got, err := b.Read(x.secret, x.text); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	for range maxCached + 1 { // what a member remembers is bounded
		b.remember(rand.Text(), seen{})
	}
	if len(b.seen) > maxCached {
		t.Errorf("%d tokens are remembered", len(b.seen))
	}
}

// keys writes a key pair to files.
func keys(t *testing.T, key crypto.Signer) (public, private string) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, kind string, b []byte, err error) string {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	pub, err := x509.MarshalPKIXPublicKey(key.Public())
	public = write("pub", "PUBLIC KEY", pub, err)
	priv, err := x509.MarshalPKCS8PrivateKey(key)
	return public, write("priv", "PRIVATE KEY", priv, err)
}

// TestParse: each method of etcd signs and reads, and reads alone with the public key.
func TestParse(t *testing.T) {
	r, err := rsa.GenerateKey(rand.Reader, 2048)
	e, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	_, d, err3 := ed25519.GenerateKey(rand.Reader)
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	for method, key := range map[string]crypto.Signer{"RS256": r, "PS512": r, "ES256": e, "EdDSA": d} {
		public, private := keys(t, key)
		spec := "jwt,sign-method=" + method
		both, err := Parse(spec+",pub-key="+public+",priv-key="+private+",ttl=10s", 0)
		if err != nil {
			t.Errorf("%s: %v", method, err)
			continue
		}
		text, err := both.Issue(nil, ann)
		if err != nil {
			t.Errorf("%s: %v", method, err)
		}
		reader, err := Parse(spec+",pub-key="+public, 0)
		if err != nil {
			t.Errorf("%s, public key alone: %v", method, err)
			continue
		}
		if got, err := reader.Read(nil, text); got != ann || err != nil {
			t.Errorf("%s, public key alone: %+v, %v", method, got, err)
		}
		if _, err := reader.Issue(nil, ann); !errors.Is(err, ErrVerifyOnly) {
			t.Errorf("%s: signed with a public key: %v", method, err)
		}
		// In use or not, it ends when it says.
		both.now = func() time.Time { return time.Now().Add(11 * time.Second) }
		if _, err := both.Read(nil, text); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: after its end: %v", method, err)
		}
	}
	_, other := keys(t, d)
	public, private := keys(t, e)
	for spec, want := range map[string]string{
		"none":                  "expected simple or jwt",
		"simple,ttl=5s":         "no settings",
		"jwt":                   "each once",
		"jwt,sign-method=RS256": "expected priv-key",
		"jwt,sign-method=none,priv-key=" + private:                           "sign-method",
		"jwt,sign-method=ES256,priv-key=missing":                             "no such file",
		"jwt,sign-method=ES256,priv-key=" + public:                           "pub",
		"jwt,sign-method=RS256,priv-key=" + private:                          "priv",
		"jwt,sign-method=EdDSA,priv-key=" + other + ",pub-key=" + public:     "pub",
		"jwt,sign-method=ES256,priv-key=" + private + ",ttl=5":               "ttl",
		"jwt,sign-method=ES256,priv-key=" + private + ",priv-key=" + private: "each once",
		"jwt,sign-method=HS256,pub-key=" + public:                            "expected priv-key",
		"jwt,sign-method=ES256,priv-key=" + private + ",colour=blue":         "each once",
	} {
		if _, err := Parse(spec, 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", spec, err, want)
		}
	}
}
