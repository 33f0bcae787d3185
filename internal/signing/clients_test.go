package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"runtime"
	"slices"
	"sync"
	"testing"
)

// Signatures that come together hold exactly if each of them holds alone: or a liar could have some members accept what
// others refuse. That is not so by itself for keys and signatures that have a part of small order.
func TestClaims(t *testing.T) {
	const cluster = 7
	var honest []Claim
	for i := range 20 {
		_, k, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		root, of, ok := Root(5, []byte{byte(i)}, SignCommands(k, cluster, 5, [][]byte{{byte(i)}})[0])
		if !ok {
			t.Fatal("a signature has no root")
		}
		honest = append(honest, Claim{Of(k), root, of})
	}
	var c Clients
	if !c.Verify(cluster, nil) || !c.Verify(cluster, honest) || !c.Verify(cluster, honest[:1]) {
		t.Fatal("real signatures do not hold")
	}
	if c.Verify(cluster+1, honest) || c.Verify(cluster+1, honest[:1]) {
		t.Fatal("signatures hold in another cluster")
	}
	var odd []Claim
	for i := range honest { // of another client, for another root, of the wrong length
		o := honest[i]
		switch i % 3 {
		case 0:
			o.Client = honest[(i+1)%len(honest)].Client
		case 1:
			o.Root[i] ^= 1
		case 2:
			o.Signature = o.Signature[:i]
		}
		odd = append(odd, o)
	}
	for _, key := range smallOrder(t) {
		for _, r := range smallOrder(t) {
			var client Public
			copy(client[:], key)
			odd = append(odd, Claim{client, sha256.Sum256(key), append(slices.Clone(r), make([]byte, 32)...)})
		}
	}
	hold := 0
	for i, o := range odd {
		alone := c.Verify(cluster, []Claim{o})
		if alone != VerifyRoot(o.Client, cluster, o.Root, o.Signature) {
			t.Errorf("claim %d holds or not, as who verifies it", i)
		}
		if together := c.Verify(cluster, append(slices.Clone(honest), o)); together != alone {
			t.Errorf("claim %d: alone %v, with others %v", i, alone, together)
		}
		if alone {
			hold++
		}
	}
	if hold == 0 {
		t.Error("no claim is of the kind that could make a difference")
	}
}

// Claims that come alone at one time are verified together. Each gets its own verdict, beside forged ones and those for
// another cluster.
func TestSingles(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	var c Clients
	c.singles.verifiers = runtime.GOMAXPROCS(0) // none begins until all wait
	const n = 3 * maxSingles
	var calls sync.WaitGroup
	for i := range n {
		root, of, _ := Root(5, []byte{byte(i)}, SignCommands(k, 7, 5, [][]byte{{byte(i)}})[0])
		cluster, forged := uint64(7), i == 3
		if forged {
			root[0] ^= 1
		}
		if i == n-2 {
			cluster++
		}
		calls.Go(func() {
			if holds := c.Verify(cluster, []Claim{{Of(k), root, of}}); holds != (cluster == 7 && !forged) {
				t.Errorf("claim %d holds: %v", i, holds)
			}
		})
		for waiting := 0; waiting <= i; runtime.Gosched() {
			c.singles.mu.Lock()
			waiting = len(c.singles.waiting)
			c.singles.mu.Unlock()
		}
	}
	c.verifySingles()
	calls.Wait()
}

// smallOrder returns points whose multiples are few: of order 1, 2, 4 and 8, as RFC 8032 writes them.
func smallOrder(t *testing.T) (points [][]byte) {
	for _, s := range []string{
		"0100000000000000000000000000000000000000000000000000000000000000",
		"ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
		"0000000000000000000000000000000000000000000000000000000000000000",
		"26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
		"c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
	} {
		b, err := hex.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		points = append(points, b)
	}
	return points
}
