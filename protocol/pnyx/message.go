package pnyx

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// An Endorsement says that By accepts a transaction after those of Deps, and if those of Conds are dropped.
type Endorsement struct {
	By          process.ID
	ID          ID
	Digest      signed.Digest // of the transaction
	Conds, Deps IDs           // ascending
	Sig         signed.Signature
}

// A Case is a transaction with endorsements. With those of a quorum, all settled, it is a certificate.
type Case struct {
	Transaction  *Transaction
	Endorsements []*Endorsement // ascending by By
}

// A Report says what By knows and has signed of one transaction. With a vote to lock it, the case is the
// certificate for that.
type Report struct {
	By    process.ID
	Case  *Case
	Votes []*signed.Vote // its own: to lock or never to do so, and the latest in the decision
	Sig   signed.Signature
}

// A Proposal proposes in the decision about a transaction to keep it, with its certificate; or to drop it, with the
// promises of a quorum.
type Proposal struct {
	Vote     *signed.Vote
	Lock     *signed.Certificate // Prevotes for the same in an earlier round; nil: none
	Case     *Case
	Promises *signed.Certificate
}

// A Decision says what became of a transaction. Proof has the locks of a quorum, or Precommits.
type Decision struct {
	By    process.ID
	ID    ID
	Case  *Case // nil: it is dropped
	Proof *signed.Certificate
	Sig   signed.Signature
}

// A Refusal tells the submitter why By does not endorse its transaction, or not yet.
type Refusal struct {
	By    process.ID
	ID    ID
	After ID     // it conflicts with this one, which is not finished
	Why   string // or: the rule that forbids it, or what is not as the transaction requires
	Sig   signed.Signature
}

// Status says regularly what is finished at By, so that others send what it lacks.
type Status struct {
	By       process.ID
	Upto     []ID // all up to these, one of each replica
	Beyond   []ID // others
	Barriers uint64
	Sig      signed.Signature
}

// Fetch asks for the bytes of an encoded image from an offset. It is sent only to a replica that has offered one.
type Fetch struct {
	By     process.ID
	Digest signed.Digest
	Offset uint64
	Sig    signed.Signature
}

// A Chunk answers a Fetch with a part of an encoded image of Size bytes.
type Chunk struct {
	By           process.ID
	Digest       signed.Digest
	Size, Offset uint64
	Data         []byte
	Sig          signed.Signature
}

// An Approval says what the operator of By approves as the successor of an era. It is also the record of that.
type Approval struct {
	By     process.ID
	Era    uint64
	Serial uint64         // from 1 in each era; a higher one replaces this
	Next   *Configuration // nil: the approval is withdrawn
	Sig    signed.Signature
}

// Lacks says what By needs for taking part in the latest era, or for leaving.
type Lacks struct {
	By       process.ID
	Eras     []uint64 // it asks for the Decisions that ended these, ascending, and knows their voters
	Barriers uint64
	Image    bool // it asks for the data
	Sig      signed.Signature
}

// A Link is saved, never sent: the Decision that ended an era, which this replica may not have done itself.
type Link struct{ Decision *Decision }

// Endorsed is saved, never sent: what this replica endorsed.
type Endorsed struct {
	Transaction *Transaction
	Endorsement *Endorsement
}

// Stored is sent to itself: all answers up to this number rest on what is durable.
type Stored struct{ Answer uint64 }

// Kind implements process.Msg.
func (*Endorsement) Kind() string { return "Endorsement" }

// Kind implements process.Msg.
func (m *Report) Kind() string {
	if len(m.Votes) > 0 && m.Votes[0].Phase == signed.Pledge && m.Votes[0].Digest != drop {
		return "Lock"
	}
	return "Report"
}

// Kind implements process.Msg.
func (*Proposal) Kind() string { return "Proposal" }

// Kind implements process.Msg.
func (*Decision) Kind() string { return "Decision" }

// Kind implements process.Msg.
func (*Refusal) Kind() string { return "Refusal" }

// Kind implements process.Msg.
func (*Status) Kind() string { return "Status" }

// Kind implements process.Msg.
func (*Fetch) Kind() string { return "Fetch" }

// Kind implements process.Msg.
func (*Chunk) Kind() string { return "Chunk" }

// Kind implements process.Msg.
func (*Approval) Kind() string { return "Approval" }

// Kind implements process.Msg.
func (*Lacks) Kind() string { return "Lacks" }

// Kind implements process.Msg.
func (*Link) Kind() string { return "Link" }

// Kind implements process.Msg.
func (*Endorsed) Kind() string { return "Endorsed" }

// Kind implements process.Msg.
func (*Stored) Kind() string { return "Stored" }

// verify reports whether all signatures of the case are real, and it is of one transaction.
func (c *Case) verify(v process.Verifier) bool {
	return c == nil || c.Transaction.Verify(v) && signed.VerifyAll(c.Endorsements, v)
}

func (e *Endorsement) digest() signed.Digest { return signed.Unsigned(e, e.Sig) }

// Sign implements process.Signed.
func (e *Endorsement) Sign(s process.Signer) process.Msg {
	c := *e
	c.Sig = signed.Sign(s, e.digest())
	return &c
}

// Verify implements process.Signed.
func (e *Endorsement) Verify(v process.Verifier) bool {
	return signed.Verify(v, e.By, e.digest(), e.Sig)
}

// digest does not cover the case and the votes: all of them have signatures of their own.
func (m *Report) digest() signed.Digest {
	return signed.Hash("report", wire.AppendUints(nil, uint64(m.By), uint64(m.Case.Transaction.ID)))
}

// Sign implements process.Signed.
func (m *Report) Sign(s process.Signer) process.Msg {
	c := *m
	c.Votes = slices.Clone(m.Votes)
	for i, v := range c.Votes {
		c.Votes[i] = v.Sign(s).(*signed.Vote)
	}
	c.Sig = signed.Sign(s, m.digest())
	return &c
}

// Verify implements process.Signed.
func (m *Report) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, m.digest(), m.Sig) && m.Case.verify(v) &&
		!slices.ContainsFunc(m.Votes, func(o *signed.Vote) bool { return o.By != m.By || !o.Verify(v) })
}

// Sign implements process.Signed: the vote is what counts, and the rest has signatures of its own.
func (m *Proposal) Sign(s process.Signer) process.Msg {
	c := *m
	c.Vote = m.Vote.Sign(s).(*signed.Vote)
	return &c
}

// Verify implements process.Signed.
func (m *Proposal) Verify(v process.Verifier) bool {
	return m.Vote.Verify(v) && (m.Lock == nil || m.Lock.Verify(v)) && m.Case.verify(v) &&
		(m.Promises == nil || m.Promises.Verify(v))
}

// Sign implements process.Signed.
func (m *Decision) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(&c, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Decision) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && m.Proof.Verify(v) && m.Case.verify(v)
}

// Sign implements process.Signed.
func (m *Refusal) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Refusal) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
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
func (m *Fetch) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Fetch) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}

// Sign implements process.Signed.
func (m *Chunk) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Chunk) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}

// Sign implements process.Signed.
func (m *Approval) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Approval) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}

// Sign implements process.Signed.
func (m *Lacks) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Lacks) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}
