package token

import (
	"bytes"
	"crypto/ed25519"
	"testing"
)

// TestInOpenNetwork: whoever knows the cluster's secret, or has a key that is not trusted, makes no valid token.
func TestInOpenNetwork(t *testing.T) {
	secret := []byte("anybody can read this in the chain")
	trusted, founderKey, _ := ed25519.GenerateKey(nil)
	_, minerKey, _ := ed25519.GenerateKey(nil)
	founder := Simple(0).InOpenNetwork("one", founderKey, []ed25519.PublicKey{trusted})
	miner := Simple(0).InOpenNetwork("one", minerKey, []ed25519.PublicKey{trusted})
	for _, c := range []struct {
		name   string
		by, at *Issuer
		valid  bool
	}{
		{"a founder's at a miner", founder, miner, true},
		{"a miner's at itself", miner, miner, true},
		{"a miner's at a founder", miner, founder, false},
		{"one of another network", Simple(0).InOpenNetwork("two", founderKey, nil), founder, false},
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

func TestOnlyFoundersAndTheIssuerOpenEnvelopes(t *testing.T) {
	var founders []ed25519.PublicKey
	var keys []ed25519.PrivateKey
	for i := range 5 {
		public, key, _ := ed25519.GenerateKey(nil)
		if keys = append(keys, key); i < 3 {
			founders = append(founders, public)
		}
	}
	secret := []byte("anybody can read this in the chain")
	for by := range keys {
		key, envelope, err := Simple(0).InOpenNetwork("one", keys[by], founders).Wrap(secret)
		if err != nil || bytes.Equal(key, secret) || bytes.Contains(envelope, key) {
			t.Fatalf("the key %x in %x: %v", key, envelope, err)
		}
		for at := range keys {
			got, _ := Simple(0).InOpenNetwork("one", keys[at], founders).Unwrap(secret, envelope)
			if want := at == by || at < len(founders); bytes.Equal(got, key) != want {
				t.Errorf("node %d opens the envelope of node %d: want %v", at, by, want)
			}
		}
	}
}
