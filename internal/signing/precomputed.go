package signing

import (
	"crypto/ed25519"
	"crypto/sha512"
	"sync"

	"github.com/oasisprotocol/curve25519-voi/curve"
	"github.com/oasisprotocol/curve25519-voi/curve/scalar"
)

// A memberKey is a public key that verifies many signatures. A table of its multiples, 40 KB, saves nearly all
// doublings of points. It accepts exactly the signatures that the library accepts with rules.
type memberKey struct {
	public Public
	table  func() *curve.EdwardsBasepointTable // computed for the first signature
}

func newMemberKey(p Public) (*memberKey, error) {
	a, err := curve.NewEdwardsPoint().SetCompressedY((*curve.CompressedEdwardsY)(&p))
	if err != nil {
		return nil, err
	}
	table := func() *curve.EdwardsBasepointTable { return curve.NewEdwardsBasepointTable(a) }
	return &memberKey{p, sync.OnceValue(table)}, nil
}

// verify checks the equation of RFC 8032, section 5.1.7: [8][S]B = [8]R + [8][k]A.
func (m *memberKey) verify(message []byte, signature *[ed25519.SignatureSize]byte) bool {
	var s, k scalar.Scalar
	var r, left, right curve.EdwardsPoint
	if _, err := s.SetCanonicalBytes(signature[32:]); err != nil {
		return false
	}
	if _, err := r.SetCompressedY((*curve.CompressedEdwardsY)(signature[:32])); err != nil {
		return false
	}
	var room [192]byte
	sum := sha512.Sum512(append(append(append(room[:0], signature[:32]...), m.public[:]...), message...))
	if _, err := k.SetBytesModOrderWide(sum[:]); err != nil {
		return false
	}
	left.MulBasepoint(curve.ED25519_BASEPOINT_TABLE, &s)
	right.Add(&r, right.MulBasepoint(m.table(), &k))
	return left.Sub(&left, &right).IsSmallOrder()
}
