package beacon

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bls "github.com/cloudflare/circl/ecc/bls12381"
)

// MaxMembers bounds a group, because the work to combine a round grows with the square of the threshold.
const MaxMembers = 256

// ErrTooFew is returned if fewer members than the threshold have signed.
var ErrTooFew = errors.New("beacon: too few valid partial signatures")

// A Group is the public part of a shared key. The secret key is the value of a polynomial at 0.
type Group struct {
	Scheme  Scheme
	Members int
	// Commitments are the coefficients of the polynomial, times the generator. Their number is the
	// threshold, and the first is the public key of the Chain.
	Commitments []Hex
}

// A Share is the secret of one member: the value of the polynomial at Member+1.
type Share struct {
	Member uint16 // from 0
	Secret Hex
}

func (s Share) scalar() (*bls.Scalar, error) {
	k := new(bls.Scalar)
	if len(s.Secret) != bls.ScalarSize || k.UnmarshalBinary(s.Secret) != nil {
		return nil, errors.New("beacon: the secret of the share is damaged")
	}
	return k, nil
}

// position returns where the polynomial is evaluated for a member.
func position(member uint16) *bls.Scalar {
	x := new(bls.Scalar)
	x.SetUint64(uint64(member) + 1)
	return x
}

func checkSize(threshold, members int) error {
	if threshold < 1 || threshold > members || members > MaxMembers {
		return fmt.Errorf("beacon: %d of %d: expected 1 ≤ threshold ≤ members ≤ %d", threshold, members, MaxMembers)
	}
	return nil
}

// A polynomial is a decoded Group.
type polynomial struct {
	suite
	members      int
	coefficients []point
}

func (g Group) decode() (*polynomial, error) {
	s, err := g.Scheme.suite()
	if err = errors.Join(err, checkSize(len(g.Commitments), g.Members)); err != nil {
		return nil, err
	}
	p := &polynomial{s, g.Members, make([]point, len(g.Commitments))}
	for i, c := range g.Commitments {
		if p.coefficients[i], err = s.keys.decode(c); err != nil {
			return nil, fmt.Errorf("beacon: commitment %d %w", i, err)
		}
	}
	return p, nil
}

// key returns the public key of a member's share.
func (p *polynomial) key(member uint16) point {
	last := len(p.coefficients) - 1
	sum := p.coefficients[last]
	for _, c := range slices.Backward(p.coefficients[:last]) {
		sum = sum.times(position(member)).plus(c)
	}
	return sum
}

// Sign returns a member's partial signature of a round: its number in two bytes, and a BLS signature.
// Call it only when the round is due, and for Chained only with a verified previous signature.
func (g Group) Sign(share Share, round uint64, previous []byte) ([]byte, error) {
	s, err := g.Scheme.suite()
	if err != nil {
		return nil, err
	}
	message, err := s.message(round, previous)
	if err != nil {
		return nil, err
	}
	k, err := share.scalar()
	if err != nil {
		return nil, err
	}
	return append(binary.BigEndian.AppendUint16(nil, share.Member), message.times(k).encode()...), nil
}

// Combine makes a round from partial signatures. It skips those that are not valid, and stops when it has
// enough. Each costs a pairing, so the caller should accept only one from each sender.
func (g Group) Combine(round uint64, previous []byte, partials [][]byte) (Round, error) {
	p, err := g.decode()
	if err != nil {
		return Round{}, err
	}
	message, err := p.message(round, previous)
	if err != nil {
		return Round{}, err
	}
	valid := map[uint16]point{}
	for _, b := range partials {
		if len(b) < 2 {
			continue
		}
		member := binary.BigEndian.Uint16(b)
		if int(member) >= p.members || valid[member] != nil {
			continue
		}
		if signature, err := p.verify(p.key(member), message, b[2:]); err == nil {
			valid[member] = signature
		}
		if len(valid) == len(p.coefficients) {
			signature := interpolate(valid).encode()
			sum := sha256.Sum256(signature)
			return Round{round, sum[:], signature, slices.Clone(previous)}, nil
		}
	}
	return Round{}, fmt.Errorf("%w: %d, and %d are needed", ErrTooFew, len(valid), len(p.coefficients))
}

// interpolate returns the value at 0, by Lagrange's formula.
func interpolate(values map[uint16]point) (sum point) {
	for i, value := range values {
		var factor, divisor, difference bls.Scalar
		factor.SetOne()
		divisor.SetOne()
		for j := range values {
			if j != i {
				difference.Sub(position(j), position(i))
				factor.Mul(&factor, position(j))
				divisor.Mul(&divisor, &difference)
			}
		}
		divisor.Inv(&divisor)
		factor.Mul(&factor, &divisor)
		sum = add(sum, value.times(&factor))
	}
	return sum
}

// add returns sum+p, where nil is the empty sum.
func add(sum, p point) point {
	if sum == nil {
		return p
	}
	return sum.plus(p)
}
