// Package vrf is a verifiable random function: the suite ECVRF-EDWARDS25519-SHA512-ELL2 of RFC 9381.
// For a key and an input there is exactly one Output. Only the key's owner can compute it, and anybody
// can verify it. Public keys are validated (section 5.4.5), so this holds for keys made in bad faith, too.
//
// In a lottery, register keys before the input is known, and take the input from a source that no
// participant chooses. An owner can still withhold an output that it dislikes; a beacon cannot.
//
// Keys have types of their own because a key must never also make Ed25519 signatures: both derive their
// nonces in the same way, and one signature of a chosen message would give the key away.
package vrf

import (
	"crypto/rand"
	"errors"

	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519/extra/ecvrf"
)

type (
	// A PrivateKey is the RFC's SK: 32 random bytes.
	PrivateKey [ed25519.SeedSize]byte
	// A PublicKey verifies the outputs of one PrivateKey.
	PublicKey [ed25519.PublicKeySize]byte
	// An Output is the random value, the RFC's beta.
	Output [ecvrf.OutputSize]byte
)

// ErrProof is returned for a proof that is not valid.
var ErrProof = errors.New("vrf: the proof is not valid for this key and input")

// NewKey returns a random key.
func NewKey() (k PrivateKey) {
	rand.Read(k[:])
	return k
}

// Public returns the key that verifies the outputs of k.
func (k PrivateKey) Public() PublicKey {
	return PublicKey(ed25519.NewKeyFromSeed(k[:])[ed25519.SeedSize:])
}

// Prove returns the output for an input, and a proof of 80 bytes. An owner can make many proofs of the
// one output, so never use the proof as a random value.
func (k PrivateKey) Prove(input []byte) (Output, []byte) {
	proof := ecvrf.Prove(ed25519.NewKeyFromSeed(k[:]), input)
	output, err := ecvrf.ProofToHash(proof)
	if err != nil {
		panic("vrf: a new proof cannot be decoded: " + err.Error())
	}
	return Output(output), proof
}

// Verify returns the output that a proof shows for an input.
func (k PublicKey) Verify(input, proof []byte) (Output, error) {
	valid, output := ecvrf.Verify(k[:], proof, input)
	if !valid {
		return Output{}, ErrProof
	}
	return Output(output), nil
}
