package beacon

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	bls "github.com/cloudflare/circl/ecc/bls12381"

	"althing/internal/wire"
)

// A Dealing is one member's public contribution to a key, by Feldman's verifiable secret sharing.
type Dealing struct {
	Group
	Dealer uint16
	// Proof shows that the dealer knows its secret. Without it, the last dealer could choose a
	// contribution that cancels the others.
	Proof Hex
}

// statement returns the point that Proof signs.
func (d Dealing) statement(s suite) point {
	b := wire.AppendUints(wire.AppendString(nil, string(d.Scheme)), uint64(d.Members), uint64(d.Dealer))
	return s.signatures.hash(append(b, slices.Concat(d.Commitments...)...), "althing/beacon/dealing/1")
}

// Deal shares a new random secret. The dealer publishes the dealing, and sends share i to member i alone.
// For up to f liars, choose f < threshold ≤ members − f.
func Deal(scheme Scheme, dealer uint16, threshold, members int) (Dealing, []Share, error) {
	s, err := scheme.suite()
	if err = errors.Join(err, checkSize(threshold, members)); err != nil {
		return Dealing{}, nil, err
	}
	d := Dealing{Group: Group{Scheme: scheme, Members: members}, Dealer: dealer}
	coefficients := make([]bls.Scalar, threshold)
	for i := range coefficients {
		if err := coefficients[i].Random(rand.Reader); err != nil {
			return Dealing{}, nil, err
		}
		d.Commitments = append(d.Commitments, s.keys.times(&coefficients[i]).encode())
	}
	d.Proof = d.statement(s).times(&coefficients[0]).encode()
	var shares []Share
	for member := range uint16(members) {
		var value bls.Scalar
		for _, c := range slices.Backward(coefficients) {
			value.Mul(&value, position(member))
			value.Add(&value, &c)
		}
		shares = append(shares, newShare(member, &value))
	}
	return d, shares, nil
}

func newShare(member uint16, k *bls.Scalar) Share {
	secret, _ := k.MarshalBinary() // never fails
	return Share{member, secret}
}

// Check returns an error unless the dealing is sound and the share belongs to it.
func (d Dealing) Check(share Share) error {
	_, _, err := d.open(share)
	return err
}

func (d Dealing) open(share Share) (*polynomial, *bls.Scalar, error) {
	p, err := d.decode()
	if err != nil {
		return nil, nil, err
	}
	if int(max(d.Dealer, share.Member)) >= d.Members {
		return nil, nil, fmt.Errorf("beacon: members are numbered from 0 to %d", d.Members-1)
	}
	if _, err := p.verify(p.coefficients[0], d.statement(p.suite), d.Proof); err != nil {
		return nil, nil, errors.New("beacon: the proof of the dealing is wrong")
	}
	k, err := share.scalar()
	if err == nil && !bytes.Equal(p.keys.times(k).encode(), p.key(share.Member).encode()) {
		err = errors.New("beacon: the share does not fit the commitments")
	}
	return p, k, err
}

// Join adds dealings to a group whose key no dealer knows, and one member's shares of them to its share
// of that key. Share i belongs to dealing i. It needs a threshold of dealers, so that one is honest.
//
// This is the arithmetic of Pedersen's key generation, without its network. The caller authenticates the
// dealers, and has all members agree on one list of dealings that each of them could Check.
func Join(dealings []Dealing, shares []Share) (Group, Share, error) {
	if len(dealings) == 0 || len(dealings) < len(dealings[0].Commitments) || len(shares) != len(dealings) {
		return Group{}, Share{}, errors.New("beacon: expected a threshold of dealings or more, and a share of each")
	}
	g, member := Group{Scheme: dealings[0].Scheme, Members: dealings[0].Members}, shares[0].Member
	sums, seen := make([]point, len(dealings[0].Commitments)), map[uint16]bool{}
	var secret bls.Scalar
	for i, d := range dealings {
		p, k, err := d.open(shares[i])
		switch {
		case d.Scheme != g.Scheme || d.Members != g.Members || len(d.Commitments) != len(sums):
			err = errors.New("beacon: the dealing has another scheme, size or threshold than the first")
		case shares[i].Member != member:
			err = errors.New("beacon: the share is for another member than the first")
		case seen[d.Dealer]:
			err = errors.New("beacon: the dealer has two dealings")
		}
		if err != nil {
			return Group{}, Share{}, fmt.Errorf("%w (dealer %d)", err, d.Dealer)
		}
		seen[d.Dealer] = true
		secret.Add(&secret, k)
		for j, c := range p.coefficients {
			sums[j] = add(sums[j], c)
		}
	}
	for _, sum := range sums {
		g.Commitments = append(g.Commitments, sum.encode())
	}
	if _, err := g.decode(); err != nil { // dealings have cancelled each other
		return Group{}, Share{}, err
	}
	return g, newShare(member, &secret), nil
}
