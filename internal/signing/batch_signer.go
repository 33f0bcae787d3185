package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"math/bits"

	"althing/process"
)

// A member signs all messages that leave together at once, as a client does with its commands: it signs the root of a
// Merkle tree whose leaves are the messages' digests. After verifying one of them, a receiver needs only a few hashes
// for each of the others. A message that leaves alone has the plain signature of its digest.
//
// The digest of a message is never that of two nodes: its hash begins with the length of a name, which is longer
// than the one byte that join begins with.

// A batchSigner gathers up to most digests. The signatures that Sign returns are empty until done.
type batchSigner struct {
	ring       *Keyring
	most       int
	leaves     []hash
	signatures [][]byte
}

// Together returns a signer for up to n digests, with one signature for all of them. The bytes that it returns become
// signatures when done is called.
func (r *Keyring) Together(n int) (s process.Signer, done func()) {
	if n < 2 {
		return r, func() {}
	}
	j := &batchSigner{ring: r, most: min(n, MaxTogether)}
	return j, j.sign
}

// height returns the length of a Merkle path.
func (j *batchSigner) height() int { return bits.Len(uint(j.most - 1)) }

// Sign implements process.Signer.
func (j *batchSigner) Sign(digest []byte) []byte {
	if len(j.leaves) == j.most {
		return j.ring.Sign(digest)
	}
	s := make([]byte, ed25519.SignatureSize+1+sha256.Size*j.height())
	j.leaves, j.signatures = append(j.leaves, hash(digest)), append(j.signatures, s)
	return s
}

func (j *batchSigner) sign() {
	if len(j.leaves) == 0 {
		return
	}
	level := make([]hash, 1<<j.height()) // Unused leaves are zero.
	copy(level, j.leaves)
	for depth := range j.height() {
		at := ed25519.SignatureSize + 1 + sha256.Size*depth
		for i, s := range j.signatures {
			copy(s[at:], level[i>>depth^1][:])
		}
		for i := range len(level) / 2 {
			level[i] = join(level[2*i], level[2*i+1])
		}
		level = level[:len(level)/2]
	}
	root := j.ring.Sign(level[0][:])
	for i, s := range j.signatures {
		copy(s, root)
		s[ed25519.SignatureSize] = byte(i)
	}
}

// climb returns the root of the tree that has a digest among its leaves. way is what follows the signature: the leaf
// index and the Merkle path. It is empty if the digest was signed alone.
func climb(at hash, way []byte) (root hash, ok bool) {
	if len(way) == 0 {
		return at, true
	}
	if ed25519.SignatureSize+len(way) > process.MaxSignatureBytes {
		return at, false
	}
	place, way := way[0], way[1:]
	if int(place) >= MaxTogether || len(way) == 0 || len(way)%len(at) != 0 {
		return at, false
	}
	for ; len(way) > 0; place, way = place/2, way[len(at):] {
		if beside := hash(way[:len(at)]); place%2 == 0 {
			at = join(at, beside)
		} else {
			at = join(beside, at)
		}
	}
	return at, place == 0
}
