// Package rotation hands an oracle network over from one set of operators to the next. A quorum of the old set signs a
// Rotation: with Ed25519 for readers, and with secp256k1 for each contract. Whoever trusts one set can then verify all
// later ones. The package does no I/O.
//
// Operators sign, as they sign the digest of a report (package oracle), the SHA-256 of
//
//	str("rotation") ‖ set(from) ‖ set(to)
//	set(s) = epoch in 8 bytes ‖ str(network) ‖ number of operators in 8 bytes ‖ operator(o), ascending by key
//	operator(o) = str(name) ‖ key ‖ EVM address, or 20 zeros ‖ str(api)
//
// An honest operator signs one successor of a set. Two quorums share an honest operator, so a set has at most one.
package rotation

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"althing/oracle"
	"althing/oracle/evm"
)

// Format is the version of a Rotation.
const Format = 1

const (
	// MaxContracts bounds the targets of a network, for each of which operators sign.
	MaxContracts = 64
	// maxAPIBytes bounds the URL of an operator.
	maxAPIBytes = 1024
)

// An Operator is a member of a Set.
type Operator struct {
	Name string            `json:"name"`
	Key  ed25519.PublicKey `json:"key"`
	EVM  evm.Address       `json:"evm,omitzero"`
	API  string            `json:"api,omitempty"`
}

// A Set is the operators of one epoch.
type Set struct {
	Epoch     uint64     `json:"epoch"`
	Network   string     `json:"network"`
	Operators []Operator `json:"operators"` // ascending by key
}

// Open returns the network of the set, or why it is none.
func (s *Set) Open() (*oracle.Network, error) {
	var all []oracle.Operator
	names := map[string]bool{}
	for i, o := range s.Operators {
		if !oracle.Printable(o.Name, oracle.MaxName) || !oracle.Printable(o.API, maxAPIBytes) || names[o.Name] ||
			i > 0 && bytes.Compare(s.Operators[i-1].Key, o.Key) >= 0 {
			return nil, fmt.Errorf("operator %d of epoch %d is malformed, repeated or out of order", i+1, s.Epoch)
		}
		all, names[o.Name] = append(all, oracle.Operator{Name: o.Name, Key: o.Key}), true
	}
	return oracle.NewNetwork(s.Network, all)
}

// Signers returns the operators' addresses on chains, or nil unless all have one.
func (s *Set) Signers() (signers []evm.Address) {
	for _, o := range s.Operators {
		if o.EVM == (evm.Address{}) {
			return nil
		}
		signers = append(signers, o.EVM)
	}
	return signers
}

// Is reports whether two sets have the same epoch, network and keys. Names and addresses are local to each file.
func (s *Set) Is(other *Set) bool {
	return s.Epoch == other.Epoch && s.Network == other.Network &&
		slices.EqualFunc(s.Operators, other.Operators, func(a, b Operator) bool { return bytes.Equal(a.Key, b.Key) })
}

func appendString(b []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(s))), s...)
}

func (s *Set) append(b []byte) []byte {
	b = appendString(binary.BigEndian.AppendUint64(b, s.Epoch), s.Network)
	b = binary.BigEndian.AppendUint64(b, uint64(len(s.Operators)))
	for _, o := range s.Operators {
		b = appendString(append(append(appendString(b, o.Name), o.Key...), o.EVM[:]...), o.API)
	}
	return b
}

// A Rotation is the handover from one set to the next, with the signatures so far.
type Rotation struct {
	Format     int                `json:"format"`
	From       Set                `json:"from"`
	To         Set                `json:"to"`
	Signatures []oracle.Signature `json:"signatures"`
	Contracts  []Contract         `json:"contracts,omitempty"`
}

// A Contract has the signatures of a rotation for one target.
type Contract struct {
	ChainID    uint64          `json:"chain_id"`
	Address    evm.Address     `json:"address"`
	Signatures []evm.Signature `json:"signatures"`
}

// Digest returns what operators sign for readers.
func (r *Rotation) Digest() oracle.Hash {
	return sha256.Sum256(r.To.append(r.From.append(appendString(nil, "rotation"))))
}

// open returns the old network, or why the rotation is malformed.
func (r *Rotation) open() (*oracle.Network, error) {
	if r.Format != Format {
		return nil, fmt.Errorf("it has format %d, and this release reads format %d", r.Format, Format)
	}
	if r.From.Epoch == 0 || r.To.Epoch != r.From.Epoch+1 {
		return nil, fmt.Errorf("epoch %d cannot follow epoch %d: expected %d", r.To.Epoch, r.From.Epoch, r.From.Epoch+1)
	}
	// The digest does not cover these lists, so whoever passes a rotation on could pad them.
	n := len(r.From.Operators)
	long := func(s oracle.Signature) bool { return len(s.Bytes) > ed25519.SignatureSize }
	if len(r.Signatures) > n || len(r.Contracts) > MaxContracts || slices.ContainsFunc(r.Signatures, long) ||
		slices.ContainsFunc(r.Contracts, func(c Contract) bool { return len(c.Signatures) > n }) {
		return nil, errors.New("it has more signatures than operators: use the copy that the last honest signer made")
	}
	if _, err := r.To.Open(); err != nil {
		return nil, err
	}
	return r.From.Open()
}

// Sign adds the signatures of an operator of the old set. It replaces that operator's earlier ones.
func (r *Rotation) Sign(key ed25519.PrivateKey, targets []evm.Target) error {
	network, err := r.open()
	if err != nil {
		return err
	}
	number := network.Number(key.Public().(ed25519.PublicKey))
	if number == 0 {
		return fmt.Errorf("the key is not that of an operator of epoch %d", r.From.Epoch)
	}
	if err := r.usable(key, len(targets) > 0); err != nil {
		return err
	}
	r.Signatures = slices.DeleteFunc(r.Signatures, func(s oracle.Signature) bool { return s.Operator == number })
	r.Signatures = append(r.Signatures, oracle.Signature{Operator: number, Bytes: network.Sign(key, r.Digest())})
	for _, t := range targets {
		if r.contract(t) == nil {
			r.Contracts = append(r.Contracts, Contract{ChainID: t.ChainID, Address: t.Address})
		}
		c, s := r.contract(t), evm.OperatorKey(key).Sign(t.RotationDigest(r.To.Epoch, r.To.Signers()))
		if !slices.Contains(c.Signatures, s) { // Signatures are deterministic.
			c.Signatures = append(c.Signatures, s)
		}
	}
	return nil
}

// usable returns an error if readers or contracts could not use the new set, as far as the holder of a key can tell.
func (r *Rotation) usable(key ed25519.PrivateKey, contracts bool) error {
	if contracts && r.To.Signers() == nil {
		return errors.New("each new operator needs an evm address, because the network has targets")
	}
	if !slices.ContainsFunc(r.To.Operators, func(o Operator) bool { return o.API != "" }) {
		return errors.New("no new operator has an api, so readers could not follow")
	}
	own := evm.OperatorKey(key).Address()
	for _, o := range r.To.Operators {
		if o.Key.Equal(key.Public()) && o.EVM != own && o.EVM != (evm.Address{}) {
			return fmt.Errorf("operator %s has \"evm: %s\", but signs as %s: correct that line", o.Name, o.EVM, own)
		}
		for _, old := range r.From.Operators { // The address follows from the key.
			if old.Key.Equal(o.Key) && old.EVM != o.EVM && old.EVM != (evm.Address{}) && o.EVM != (evm.Address{}) {
				return fmt.Errorf("operator %s keeps its key, so it needs \"evm: %s\"", o.Name, old.EVM)
			}
		}
	}
	return nil
}

// Forks reports whether two rotations of one set hand over to different keys. An operator must not sign both.
func (r *Rotation) Forks(other *Rotation) bool {
	return !r.To.Is(&other.To) || !slices.Equal(r.To.Signers(), other.To.Signers())
}

func (r *Rotation) contract(t evm.Target) *Contract {
	for i := range r.Contracts {
		if c := &r.Contracts[i]; c.ChainID == t.ChainID && c.Address == t.Address {
			return c
		}
	}
	return nil
}

// Approvals returns the names of the old operators whose signatures are valid, and how many are needed.
func (r *Rotation) Approvals() (names []string, needed int, err error) {
	network, err := r.open()
	if err != nil {
		return nil, 0, err
	}
	digest := r.Digest()
	for _, s := range r.Signatures {
		if name := network.Operator(s.Operator).Name; !slices.Contains(names, name) && network.Signed(digest, s) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, network.Quorum(), nil
}

// Complete reports whether a quorum of the old set has signed.
func (r *Rotation) Complete() bool {
	names, needed, err := r.Approvals()
	return err == nil && len(names) >= needed
}

// Call returns the call that rotates a contract. ok is false unless a quorum has signed for it.
func (r *Rotation) Call(t evm.Target) (data []byte, ok bool) {
	network, err := r.open()
	c, next := r.contract(t), r.To.Signers()
	if err != nil || c == nil || next == nil {
		return nil, false
	}
	quorum, ok := evm.Quorum(t.RotationDigest(r.To.Epoch, next), c.Signatures, r.From.Signers(), network.Quorum())
	return evm.Rotate(r.To.Epoch, next, quorum), ok
}

// Follow returns the complete rotations that lead on from a trusted set, in order. It ignores all other candidates.
func Follow(trusted *Set, candidates []*Rotation) (chain []*Rotation) {
	follows := func(r *Rotation) bool { return r != nil && r.From.Is(trusted) && r.Complete() }
	for {
		i := slices.IndexFunc(candidates, follows)
		if i < 0 {
			return chain
		}
		chain, trusted = append(chain, candidates[i]), &candidates[i].To
	}
}
