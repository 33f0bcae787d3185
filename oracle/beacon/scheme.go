package beacon

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	bls "github.com/cloudflare/circl/ecc/bls12381"
)

// A Scheme says what is signed, and in which group of the curve BLS12-381.
type Scheme string

// The schemes of drand on BLS12-381 (crypto/schemes.go of drand 2.1). Choose UnchainedG1 for a new beacon.
const (
	Chained     Scheme = "pedersen-bls-chained"     // signs the previous signature too; 96 bytes
	Unchained   Scheme = "pedersen-bls-unchained"   // signs only the number of the round; 96 bytes
	UnchainedG1 Scheme = "bls-unchained-g1-rfc9380" // the same in 48 bytes
	LegacyG1    Scheme = "bls-unchained-on-g1"      // hashes to G1 with the tag of G2, against RFC 9380
)

// A suite has the parameters of a scheme.
type suite struct {
	keys, signatures point  // the generators of their groups
	tag              string // for hashing to the curve
	chained          bool
}

func (s Scheme) suite() (suite, error) {
	const tag1, tag2 = "BLS_SIG_BLS12381G1_XMD:SHA-256_SSWU_RO_NUL_", "BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_NUL_"
	one, two := g1{*bls.G1Generator()}, g2{*bls.G2Generator()}
	switch s {
	case Chained, Unchained:
		return suite{one, two, tag2, s == Chained}, nil
	case UnchainedG1:
		return suite{two, one, tag1, false}, nil
	case LegacyG1:
		return suite{two, one, tag2, false}, nil
	}
	return suite{}, fmt.Errorf("beacon: the scheme %.60q is not supported; these are: %s, %s, %s, %s", s, Chained,
		Unchained, UnchainedG1, LegacyG1)
}

// message returns the point that is signed for a round.
func (s suite) message(round uint64, previous []byte) (point, error) {
	var b []byte
	switch {
	case round == 0:
		return nil, errors.New("beacon: round 0 is the seed of a chain, and is not signed")
	case s.chained && len(previous) == 0:
		return nil, fmt.Errorf("beacon: round %d has no previous_signature, which %s needs", round, Chained)
	case s.chained:
		b = append(b, previous...)
	}
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(b, round))
	return s.signatures.hash(sum[:], s.tag), nil
}

// verify returns the signature as a point if e(key, message) = e(generator, signature).
func (s suite) verify(key, message point, signature []byte) (point, error) {
	p, err := s.signatures.decode(signature)
	if err != nil {
		return nil, fmt.Errorf("%w: the signature %w", ErrInvalid, err)
	}
	a1, a2 := byGroup(key, message)
	b1, b2 := byGroup(s.keys, p)
	if key.isZero() || !bls.ProdPairFrac([]*bls.G1{a1, b1}, []*bls.G2{a2, b2}, []int{1, -1}).IsIdentity() {
		return nil, fmt.Errorf("%w: the signature is for another round or key", ErrInvalid)
	}
	return p, nil
}

// byGroup sorts one point of each group for a pairing.
func byGroup(p, q point) (*bls.G1, *bls.G2) {
	if _, ok := p.(g2); ok {
		p, q = q, p
	}
	one, two := p.(g1), q.(g2)
	return &one.value, &two.value
}

// A point is an immutable element of G1 or G2, because the schemes use either group for either purpose.
// The methods decode and hash use only the group of their receiver.
type point interface {
	plus(point) point
	times(*bls.Scalar) point
	isZero() bool
	encode() []byte
	decode([]byte) (point, error)
	hash(message []byte, tag string) point
}

type (
	g1 = element[bls.G1, *bls.G1]
	g2 = element[bls.G2, *bls.G2]
)

type element[T any, P interface {
	*T
	Add(p, q *T)
	ScalarMult(k *bls.Scalar, p *T)
	Hash(message, tag []byte)
	IsIdentity() bool
	SetBytes([]byte) error
	BytesCompressed() []byte
}] struct{ value T }

func (e element[T, P]) isZero() bool   { return P(&e.value).IsIdentity() }
func (e element[T, P]) encode() []byte { return P(&e.value).BytesCompressed() }

func (e element[T, P]) plus(p point) point {
	other := p.(element[T, P])
	P(&e.value).Add(&e.value, &other.value)
	return e
}

func (e element[T, P]) times(k *bls.Scalar) point {
	P(&e.value).ScalarMult(k, &e.value)
	return e
}

func (e element[T, P]) hash(message []byte, tag string) point {
	P(&e.value).Hash(message, []byte(tag))
	return e
}

// decode accepts only the compressed form: a second form of a signature would be a second randomness.
// SetBytes checks the subgroup.
func (e element[T, P]) decode(b []byte) (point, error) {
	if size := len(e.encode()); len(b) != size {
		return nil, fmt.Errorf("has %d bytes, expected %d", len(b), size)
	}
	if P(&e.value).SetBytes(b) != nil || e.isZero() {
		return nil, errors.New("is zero, or not a point of its group")
	}
	return e, nil
}
