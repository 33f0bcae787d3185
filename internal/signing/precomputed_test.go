package signing

import (
	"bytes"
	"crypto/ed25519"
	"math/big"
	"slices"
	"testing"

	"github.com/oasisprotocol/curve25519-voi/curve"
	fast "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
)

// Members of different releases must agree on each signature, also on those that a liar has made for the purpose.
func TestTableAgreesWithLibrary(t *testing.T) {
	agree := func(p Public, message, signature []byte) bool {
		t.Helper()
		k, err := newMemberKey(p)
		got := err == nil && k.verify(message, (*[ed25519.SignatureSize]byte)(signature))
		if want := fast.VerifyWithOptions(p[:], message, signature, rules); got != want {
			t.Fatalf("key %s, signature %x: the table says %v, the library %v", p, signature, got, want)
		}
		return got
	}
	for bit := range 8 * ed25519.SignatureSize {
		k := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{byte(bit)}, ed25519.SeedSize))
		message := make([]byte, bit)
		s := ed25519.Sign(k, message)
		if !agree(Of(k), message, s) || agree(Of(k), append(message, 0), s) || agree(Of(k), message, plusOrder(s)) {
			t.Fatalf("signature %x is judged wrongly", s)
		}
		s[bit/8] ^= 1 << (bit % 8)
		agree(Of(k), message, s)
	}
	accepted := 0
	for _, a := range smallPoints() {
		for _, r := range smallPoints() {
			if agree(a, []byte("m"), append(r[:], make([]byte, 32)...)) {
				accepted++
			}
		}
	}
	if accepted == 0 {
		t.Error("no signature with points of small order was accepted")
	}
}

// plusOrder returns a signature whose S is larger by the order of the group.
func plusOrder(signature []byte) []byte {
	order, _ := new(big.Int).SetString("1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed", 16)
	s := slices.Clone(signature)
	slices.Reverse(s[32:])
	order.Add(order, new(big.Int).SetBytes(s[32:])).FillBytes(s[32:])
	slices.Reverse(s[32:])
	return s
}

// smallPoints returns the points of small order, also in encodings that are not canonical.
func smallPoints() (all []Public) {
	for _, p := range curve.EIGHT_TORSION {
		all = append(all, Public(*new(curve.CompressedEdwardsY).SetEdwardsPoint(p)))
	}
	for _, low := range []byte{0xed, 0xee} { // y is the prime of the field, or one more
		all = append(all, Public(append([]byte{low}, bytes.Repeat([]byte{0xff}, 31)...)))
	}
	for _, p := range all {
		p[31] ^= 0x80
		all = append(all, p)
	}
	return all
}

func BenchmarkTable(b *testing.B) {
	k := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	p, message := Of(k), make([]byte, 64)
	s := ed25519.Sign(k, message)
	b.Run("table", func(b *testing.B) {
		m, _ := newMemberKey(p)
		for b.Loop() {
			m.verify(message, (*[ed25519.SignatureSize]byte)(s))
		}
	})
	b.Run("library", func(b *testing.B) {
		x, _ := fast.NewExpandedPublicKey(p[:])
		for b.Loop() {
			fast.VerifyExpandedWithOptions(x, message, s, rules)
		}
	})
}
