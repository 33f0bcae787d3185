package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"testing"

	"althing/process"
)

// A signer can make a Merkle path of any length. Honest members copy signatures into certificates, which must fit in a
// frame, so only the paths of trees with up to MaxTogether leaves verify.
func TestSignatureLengthIsBounded(t *testing.T) {
	k := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	r, err := NewKeyring(k, map[process.ID]Public{1: Of(k)}, 7, "pbft", 1)
	if err != nil {
		t.Fatal(err)
	}
	digest := sha256.Sum256([]byte("a vote"))
	s, done := r.Together(2 * MaxTogether)
	longest := s.Sign(digest[:])
	if done(); len(longest) != process.MaxSignatureBytes || !r.Verify(1, digest[:], longest) {
		t.Errorf("the longest honest signature has %d bytes, want %d that verify", len(longest),
			process.MaxSignatureBytes)
	}
	for height, want := range map[int]bool{6: true, 7: false, 1000: false} {
		root := digest
		for range height {
			root = join(root, hash{})
		}
		sig := append(r.Sign(root[:]), make([]byte, 1+height*sha256.Size)...)
		if got := r.Verify(1, digest[:], sig); got != want {
			t.Errorf("a signature of %d bytes verifies: %t, want %t", len(sig), got, want)
		}
	}
}
