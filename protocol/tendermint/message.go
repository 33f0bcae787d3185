package tendermint

import (
	"althing/process"
	"althing/protocol/internal/signed"
)

// These types are shared by the BFT protocols; see package signed.
type (
	// A Bundle is what clients asked of one replica at one time.
	Bundle = signed.Bundle
	// A Vote is a Prevote, a Precommit or a Checkpoint; View is the round, and N the height.
	Vote = signed.Vote
	// A Certificate is a quorum of equal votes.
	Certificate = signed.Certificate
	// State comes with the application's state, at a checkpoint.
	State = signed.State
	// A Summary is what the batches up to a height lead to.
	Summary = signed.Summary
	// A Digest is the SHA-256 of a batch, or of the state after a height.
	Digest = signed.Digest
	// A Signature is that of the replica that a message names as By.
	Signature = signed.Signature
)

// Proposal proposes a batch for height N in a round. Its signature covers the digest of the batch:
// two of them show that the proposer equivocated.
type Proposal struct {
	By       process.ID
	N, Round uint64
	Batch    []*Bundle
	Lock     *Certificate // Prevotes for the batch in an earlier round; nil: the batch is new
	Sig      Signature
}

// Certified sends a batch with the Prevotes of a quorum, or with the Precommits that decided it. It
// is also a record. A decision that is saved has no batch if the Prevotes before it have it.
//
// With a Proof for height 0, which does not exist, it relays one bundle to the proposer. Release 0.2 ignores that, and
// would close the connection on a message of a new kind.
type Certified struct {
	By    process.ID
	Proof *Certificate
	Batch []*Bundle
	Sig   Signature
}

// Status says regularly how far By is, so that others send what it lacks.
type Status struct {
	By       process.ID
	N        uint64 // last height decided
	Round    uint64 // of the next
	Lock     uint64 // latest round of that height whose quorum of Prevotes it has; 0: none
	Proposed bool   // it has the proposal of Round
	Sig      Signature
}

// Started is saved, never sent: how often this replica was started.
type Started struct{ Life uint64 }

// Cast is what a replica signed last at the present height; nil: nothing.
type Cast struct {
	Proposal, Prevote, Precommit *Vote
	Lock                         *Vote // its last Precommit for a batch
}

// Snapshot is saved, never sent: it replaces all records before it.
type Snapshot struct {
	Started
	Cast   Cast
	Valid  *Certified
	Base   Summary             // the application's durable state contains all heights up to here
	Stable *State              // nil: none yet
	Marks  []signed.Checkpoint // those that are not stable yet
	Log    []*Certified        // decided after the earlier of the two
}

// Kind implements process.Msg.
func (*Proposal) Kind() string { return "Proposal" }

// Kind implements process.Msg.
func (m *Certified) Kind() string {
	if m.Proof.Phase == signed.Precommit {
		return "Decided"
	}
	return "Locked"
}

// Kind implements process.Msg.
func (*Status) Kind() string { return "Status" }

// Kind implements process.Msg.
func (*Started) Kind() string { return "Started" }

// Kind implements process.Msg.
func (*Snapshot) Kind() string { return "Snapshot" }

// Vote returns the vote that the signature stands for.
func (m *Proposal) Vote() *Vote {
	return &Vote{Phase: signed.Propose, By: m.By, View: m.Round, N: m.N, Digest: signed.DigestOf(m.Batch), Sig: m.Sig}
}

// Sign implements process.Signed.
func (m *Proposal) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, m.Vote().Signed())
	return &c
}

// Verify implements process.Signed.
func (m *Proposal) Verify(v process.Verifier) bool {
	return m.Vote().Verify(v) && (m.Lock == nil || m.Lock.Verify(v)) && signed.VerifyAll(m.Batch, v)
}

// Sign implements process.Signed.
func (m *Certified) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Certified) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && m.Proof.Verify(v) &&
		signed.VerifyAll(m.Batch, v)
}

// Sign implements process.Signed.
func (m *Status) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Status) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}
