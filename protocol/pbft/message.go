package pbft

import (
	"althing/process"
	"althing/protocol/internal/signed"
)

// These types are shared by the BFT protocols; see package signed.
type (
	// A Bundle is what clients asked of one replica at one time.
	Bundle = signed.Bundle
	// A Vote is the statement of one replica about one slot.
	Vote = signed.Vote
	// A Certificate is a quorum of equal votes.
	Certificate = signed.Certificate
	// State comes with the application's state, at a checkpoint.
	State = signed.State
	// A Summary is what the batches up to a slot lead to.
	Summary = signed.Summary
	// A Digest is the SHA-256 of a batch, or of the state after a slot.
	Digest = signed.Digest
	// A Signature is that of the replica that a message names as By.
	Signature = signed.Signature
)

// PrePrepare proposes a batch for slot N. Its signature is also the primary's Prepare.
type PrePrepare struct {
	By      process.ID
	View, N uint64
	Batch   []*Bundle
	Sig     Signature
}

// ViewChange says that By is in no view before View, and what it has prepared.
type ViewChange struct {
	By       process.ID
	View     uint64
	Stable   *Certificate   // of its last stable checkpoint; nil: none yet
	Prepared []*Certificate // of later slots, ascending, each of the latest view
	Sig      Signature
}

// NewView begins View. What it proposes again follows from Changes, a quorum of ViewChanges.
type NewView struct {
	By      process.ID
	View    uint64
	Changes []*ViewChange
	Sig     Signature
}

// Status says regularly how far By is, so that others send what it lacks.
type Status struct {
	By       process.ID
	View     uint64
	Active   bool     // it is in View, and not only on its way there
	Executed uint64   // last slot executed
	Last     uint64   // last slot of which it has heard
	Lacks    []uint64 // slots between these whose batch it lacks
	Sig      Signature
}

// Batch sends the batch of slot N to a replica that knows its digest. With N = 0 it relays bundles to the primary.
type Batch struct {
	By    process.ID
	N     uint64
	Batch []*Bundle
	Sig   Signature
}

// Position is saved, never sent: where the replica is.
type Position struct {
	Life, View uint64
	Active     bool
}

// Accepted is saved, never sent: the replica accepted Digest for slot N in View. View 0
// adds only a batch that it lacked.
type Accepted struct {
	View, N uint64
	Digest  Digest
	Batch   []*Bundle
}

// Snapshot is saved, never sent: it replaces all records before it.
type Snapshot struct {
	Position
	NewView *NewView
	Base    Summary             // the application's durable state contains all slots up to here
	Stable  *State              // nil: none yet
	Marks   []signed.Checkpoint // at checkpoints that are not stable yet
	Slots   []Slot              // after the earlier of the two
}

// A Slot is what a replica must remember of a slot.
type Slot struct {
	View     uint64 // in which Digest was accepted; 0: none was
	Digest   Digest
	Batches  [][]*Bundle  // those accepted in any view
	Prepared *Certificate // nil: not prepared in any view
	Decided  bool
	Decision Digest // Decided: of the batch
}

// Kind implements process.Msg.
func (*PrePrepare) Kind() string { return "PrePrepare" }

// Kind implements process.Msg.
func (*ViewChange) Kind() string { return "ViewChange" }

// Kind implements process.Msg.
func (*NewView) Kind() string { return "NewView" }

// Kind implements process.Msg.
func (*Status) Kind() string { return "Status" }

// Kind implements process.Msg.
func (*Batch) Kind() string { return "Batch" }

// Kind implements process.Msg.
func (*Position) Kind() string { return "Position" }

// Kind implements process.Msg.
func (*Accepted) Kind() string { return "Accepted" }

// Kind implements process.Msg.
func (*Snapshot) Kind() string { return "Snapshot" }

// Vote returns the vote that the signature stands for.
func (m *PrePrepare) Vote() *Vote {
	return &Vote{Phase: signed.Prepare, By: m.By, View: m.View, N: m.N, Digest: signed.DigestOf(m.Batch), Sig: m.Sig}
}

// Sign implements process.Signed.
func (m *PrePrepare) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, m.Vote().Signed())
	return &c
}

// Verify implements process.Signed.
func (m *PrePrepare) Verify(v process.Verifier) bool {
	return m.Vote().Verify(v) && signed.VerifyAll(m.Batch, v)
}

// Sign implements process.Signed.
func (m *ViewChange) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *ViewChange) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && (m.Stable == nil || m.Stable.Verify(v)) &&
		signed.VerifyAll(m.Prepared, v)
}

// Sign implements process.Signed.
func (m *NewView) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *NewView) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && signed.VerifyAll(m.Changes, v)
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

// Sign implements process.Signed.
func (m *Batch) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Batch) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && signed.VerifyAll(m.Batch, v)
}
