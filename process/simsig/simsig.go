// Package simsig provides ideal signatures for simulations. No process can forge one, because a signature is a hash
// of a secret that only hosts know. They need neither keys nor state, so a replayed or explored run has the same
// signatures every time. A live member signs with a real key instead.
//
// A process.Sealed gets a real proof of work in simulations too. Only the time to find it is simulated.
package simsig

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"

	"althing/process"
)

// secret is part of each signature. A process imports nothing that could tell it.
const secret = "only hosts know this"

// size is the length of a signature in bytes: short, because explored states contain many.
const size = 8

// Signature returns the signature of a replica for a digest.
func Signature(by process.ID, digest []byte) []byte {
	s := sum(by, digest)
	return s[:]
}

func sum(by process.ID, digest []byte) [size]byte {
	var room [64]byte
	b := binary.BigEndian.AppendUint16(append(room[:0], secret...), uint16(by))
	s := sha256.Sum256(append(b, digest...))
	return [size]byte(s[:size])
}

type signer process.ID

// Sign implements process.Signer.
func (s signer) Sign(digest []byte) []byte { return Signature(process.ID(s), digest) }

// Sign returns m as it leaves the replica by: signed, if it is a process.Signed.
func Sign(m process.Msg, by process.ID) process.Msg {
	if s, ok := m.(process.Signed); ok {
		return s.Sign(signer(by))
	}
	return m
}

type verifier struct{}

// Verify implements process.Verifier.
func (verifier) Verify(by process.ID, digest, signature []byte) bool {
	s := sum(by, digest)
	return bytes.Equal(s[:], signature)
}

// Holds reports whether a host may deliver m as a message of from; see process.Authentic.
func Holds(m process.Msg, from process.ID) bool { return process.Authentic(m, from, verifier{}) }

// MostTries bounds the tries of Work: simulated blocks are easy, for time passes without them.
const MostTries = 1 << 24

// Work returns m with its seal. It is nil if that takes more than MostTries.
func Work(m process.Sealed) process.Msg { return m.Seal(0, MostTries) }
