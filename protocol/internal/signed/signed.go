// Package signed contains what the Byzantine fault-tolerant (BFT) protocols share: signed votes, quorum certificates,
// batches of signed requests, and checkpoints of the executed state.
//
// A protocol orders batches by assigning each to a slot. This package does the rest:
//
//	Group        the voters and their quorum size
//	Vote         a replica's signed statement; a quorum of matching votes is a Certificate
//	Bundle       the requests that one replica received from clients at one time, signed by that replica
//	Pool         the bundles that await execution, and the requests that this replica's clients wait for
//	Summary      the result of the batches up to a slot, which is the same at all honest replicas
//	Ledger       what this replica has executed, and its checkpoints
//	Images       when each replica was last sent a snapshot of the application
//	Witness      what honest replicas have said, for a protocol's monitor
//
// The host creates and verifies signatures; see process.Signed.
package signed

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/quorum"
)

// A Digest is the SHA-256 of a batch, a block, or the state after a slot.
type Digest [sha256.Size]byte

// String returns the first four bytes: enough to tell digests apart in a trace.
func (d Digest) String() string { return hex.EncodeToString(d[:4]) }

// A Signature is that of the replica that a message names as By.
type Signature []byte

// String returns nothing: traces are easier to read without signatures.
func (Signature) String() string { return "" }

// Hash returns the digest of one kind of content. Its name keeps a signature for one kind from
// being used for another. The host adds the cluster and the protocol to what it signs.
func Hash(kind string, content []byte) Digest {
	return sha256.Sum256(append(named(kind, len(content)), content...))
}

// named returns the name of a kind, with room for so many bytes of content behind it.
func named(kind string, room int) []byte {
	const length = binary.MaxVarintLen64 // of what stands before a string
	return wire.AppendString(make([]byte, 0, length+len(kind)+room), kind)
}

// Unsigned returns the digest of a message that has its signature at the end.
func Unsigned(m process.Msg, sig Signature) Digest {
	b, _ := m.AppendBinary(nil) // never fails, by its contract
	return Hash(m.Kind(), b[:len(b)-len(wire.AppendBytes(nil, sig))])
}

// Sign returns the signature of s for d.
func Sign(s process.Signer, d Digest) Signature { return s.Sign(d[:]) }

// Verify reports whether sig is the signature of a replica for d.
func Verify(v process.Verifier, by process.ID, d Digest, sig Signature) bool {
	return v.Verify(by, d[:], sig)
}

// VerifyAll reports whether all signatures in ms are real.
func VerifyAll[M interface{ Verify(process.Verifier) bool }](ms []M, v process.Verifier) bool {
	for _, m := range ms {
		if !m.Verify(v) {
			return false
		}
	}
	return true
}

// A Group is the replicas that vote, in the order in which they take turns.
type Group []process.ID

// Has reports whether id is in the group.
func (g Group) Has(id process.ID) bool { return slices.Contains(g, id) }

// Count returns how many replicas of the group are among ids.
func (g Group) Count(ids []process.ID) (n int) {
	for _, id := range g {
		if slices.Contains(ids, id) {
			n++
		}
	}
	return n
}

// Faults is f: the number of Byzantine replicas that the group tolerates.
func (g Group) Faults() int { return quorum.MostFaults(len(g), quorum.Byzantine) }

// Quorum is the number of replicas such that any two quorums share an honest one.
func (g Group) Quorum() int {
	q, _ := quorum.ByzantineSize(len(g), g.Faults()) // n > 3f, by what faults is
	return q
}

// Turn returns the replica whose turn is the n-th; 0 in an empty group.
func (g Group) Turn(n uint64) process.ID {
	if len(g) == 0 {
		return 0
	}
	return g[n%uint64(len(g))]
}

// Valid reports whether c has the votes of a quorum for phase p, each once.
func (g Group) Valid(c *Certificate, p Phase) bool {
	for i, v := range c.Votes {
		if !g.Has(v.By) || i > 0 && c.Votes[i-1].By >= v.By {
			return false
		}
	}
	return c.Phase == p && len(c.Votes) >= g.Quorum()
}
