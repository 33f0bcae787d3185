package oracle

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"althing/quorum"
)

// An Operator is a member of a network. Its name is for people, and is not signed.
type Operator struct {
	Name string
	Key  ed25519.PublicKey
}

// A Network is a name and a set of operators, numbered from 1 in the order of their keys. Signatures for one network
// are worth nothing in another.
type Network struct {
	name      string
	operators []Operator
	id        Hash
}

// NewNetwork returns the network of these operators, in whatever order they are given.
func NewNetwork(name string, operators []Operator) (*Network, error) {
	if name == "" || !Printable(name, MaxName) {
		return nil, fmt.Errorf("the network needs a name of at most %d bytes", MaxName)
	}
	if len(operators) == 0 || len(operators) > MaxOperators {
		return nil, fmt.Errorf("the network has %d operators: expected from 1 to %d", len(operators), MaxOperators)
	}
	n := &Network{name: name, operators: slices.Clone(operators)}
	slices.SortStableFunc(n.operators, func(a, b Operator) int { return bytes.Compare(a.Key, b.Key) })
	b := appendString(appendString(nil, "althing oracle network"), name)
	for i, o := range n.operators {
		if len(o.Key) != ed25519.PublicKeySize {
			return nil, fmt.Errorf("the key of operator %s is not one of Ed25519", o.Name)
		}
		if i > 0 && o.Key.Equal(n.operators[i-1].Key) {
			return nil, fmt.Errorf("operators %s and %s have the same key: its holder would sign for both",
				n.operators[i-1].Name, o.Name)
		}
		b = append(b, o.Key...)
	}
	n.id = sha256.Sum256(b)
	return n, nil
}

// Name returns the name of the network.
func (n *Network) Name() string { return n.name }

// ID returns the hash of the name and the keys.
func (n *Network) ID() Hash { return n.id }

// Size returns the number of operators.
func (n *Network) Size() int { return len(n.operators) }

// Faults returns how many operators may lie.
func (n *Network) Faults() int { return quorum.MostFaults(n.Size(), quorum.Byzantine) }

// Quorum returns how many operators must sign a report.
func (n *Network) Quorum() int {
	q, _ := quorum.ByzantineSize(n.Size(), n.Faults()) // n > 3f, by the definition of Faults
	return q
}

// Operator returns the operator with a number; the zero Operator if there is none.
func (n *Network) Operator(number int) Operator {
	if number < 1 || number > n.Size() {
		return Operator{}
	}
	return n.operators[number-1]
}

// Number returns the number of the operator with a key; 0 if there is none.
func (n *Network) Number(key ed25519.PublicKey) int {
	return 1 + slices.IndexFunc(n.operators, func(o Operator) bool { return o.Key.Equal(key) })
}

func (n *Network) message(digest Hash) []byte {
	return slices.Concat([]byte("althing oracle\x00"), n.id[:], digest[:])
}

// Sign signs a digest for this network.
func (n *Network) Sign(key ed25519.PrivateKey, digest Hash) []byte {
	return ed25519.Sign(key, n.message(digest))
}

// Signed reports whether s is its operator's signature of the digest. Operators and readers both call it:
// implementations of Ed25519 differ on crafted signatures, and with two of them a liar could spoil a report.
func (n *Network) Signed(digest Hash, s Signature) bool {
	key := n.Operator(s.Operator).Key
	return key != nil && ed25519.Verify(key, n.message(digest), s.Bytes)
}

// ErrOtherNetwork says that a document is of a network with another name or other operators.
var ErrOtherNetwork = errors.New("it is of a network with another name or other operators")

// certified returns an error unless a quorum has signed the head.
func (n *Network) certified(h Head, signatures []Signature) error {
	digest := h.Digest()
	for i, s := range signatures {
		if slices.ContainsFunc(signatures[:i], func(o Signature) bool { return o.Operator == s.Operator }) {
			return fmt.Errorf("operator %d has signed twice", s.Operator)
		}
		if !n.Signed(digest, s) {
			return fmt.Errorf("the signature of operator %d is not for these values: the report was changed",
				s.Operator)
		}
	}
	if len(signatures) < n.Quorum() {
		return fmt.Errorf("it has the signatures of %d operators, and needs %d", len(signatures), n.Quorum())
	}
	return nil
}
