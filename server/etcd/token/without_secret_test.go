package token

import (
	"crypto/ed25519"
	"testing"
)

// TestWithoutSecret: whoever knows the cluster's secret, or has a key that is not trusted, makes no valid token.
func TestWithoutSecret(t *testing.T) {
	secret := []byte("anybody can read this in the chain")
	trusted, founderKey, _ := ed25519.GenerateKey(nil)
	_, minerKey, _ := ed25519.GenerateKey(nil)
	founder := Simple(0).WithoutSecret(founderKey, []ed25519.PublicKey{trusted})
	miner := Simple(0).WithoutSecret(minerKey, []ed25519.PublicKey{trusted})
	for _, c := range []struct {
		name   string
		by, at *Issuer
		valid  bool
	}{
		{"a founder's at a miner", founder, miner, true},
		{"a miner's at itself", miner, miner, true},
		{"a miner's at a founder", miner, founder, false},
		{"one from the secret", Simple(0), founder, false},
	} {
		text, err := c.by.Issue(secret, Claims{User: "root", Revision: 1})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.at.Read(secret, text); (err == nil) != c.valid {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
