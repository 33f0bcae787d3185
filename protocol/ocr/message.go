package ocr

import (
	"fmt"

	"althing/oracle"
	"althing/process"
	"althing/protocol/internal/signed"
)

// A Reading is one operator's value of one feed.
type Reading struct {
	Feed, Unit string
	Value      oracle.Value
	Due        bool
}

// An Observation has what operator By read in a round. Only Leader can use it.
type Observation struct {
	By, Leader process.ID
	Round      uint64
	Readings   []Reading // ascending by feed
	Sig        signed.Signature
}

// A Vote is the signature of operator By for a report.
type Vote struct {
	By   process.ID
	Head oracle.Head
	Sig  signed.Signature
}

// A Proposal has the leader's vote for a report, and the observations from which the report follows.
type Proposal struct {
	Vote         *Vote
	Observations []*Observation // ascending by operator
}

// A Report passes on a report with its signatures. It is also saved, without By and Sig.
type Report struct {
	By     process.ID
	Report *oracle.Report
	Sig    signed.Signature
}

// A Status asks for the reports before Round that operator By lacks.
type Status struct {
	By    process.ID
	Round uint64
	Feeds []Mark
	Sig   signed.Signature
}

// A Mark is the round of the last report that an operator has of a feed; 0: none.
type Mark struct {
	Feed  string
	Round uint64
}

// Voted is saved before a vote leaves.
type Voted struct{ Round uint64 }

// A Conflict has two votes of one operator for different reports of one round.
type Conflict struct{ First, Second *Vote }

// Kind implements process.Msg.
func (*Observation) Kind() string { return "Observation" }

// Kind implements process.Msg.
func (*Vote) Kind() string { return "Vote" }

// Kind implements process.Msg.
func (*Proposal) Kind() string { return "Proposal" }

// Kind implements process.Msg.
func (*Report) Kind() string { return "Report" }

// Kind implements process.Msg.
func (*Status) Kind() string { return "Status" }

// Kind implements process.Msg.
func (*Voted) Kind() string { return "Voted" }

// Kind implements process.Msg.
func (*Conflict) Kind() string { return "Conflict" }

// Sign implements process.Signed.
func (m *Observation) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Observation) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}

// Sign implements process.Signed. The signature is the one that readers of the report verify.
func (m *Vote) Sign(s process.Signer) process.Msg {
	return &Vote{m.By, m.Head, signed.Sign(s, signed.Digest(m.Head.Digest()))}
}

// Verify implements process.Signed.
func (m *Vote) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Digest(m.Head.Digest()), m.Sig)
}

// Sign implements process.Signed.
func (m *Proposal) Sign(s process.Signer) process.Msg {
	return &Proposal{m.Vote.Sign(s).(*Vote), m.Observations}
}

// Verify implements process.Signed.
func (m *Proposal) Verify(v process.Verifier) bool {
	return m.Vote.Verify(v) && signed.VerifyAll(m.Observations, v)
}

// Sign implements process.Signed.
func (m *Report) Sign(s process.Signer) process.Msg {
	return &Report{m.By, m.Report, signed.Sign(s, signed.Unsigned(m, m.Sig))}
}

// Verify implements process.Signed.
func (m *Report) Verify(v process.Verifier) bool {
	if !signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) {
		return false
	}
	return signed.VerifyAll(votes(m.Report), v)
}

// votes returns the signatures of a report as votes.
func votes(r *oracle.Report) []*Vote {
	head, all := r.Head(), make([]*Vote, len(r.Signatures))
	for i, s := range r.Signatures {
		all[i] = &Vote{process.ID(s.Operator), head, s.Bytes}
	}
	return all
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

// Sign implements process.Signed. The signatures are the accused operator's, so nothing is added.
func (m *Conflict) Sign(process.Signer) process.Msg { return m }

// Verify implements process.Signed.
func (m *Conflict) Verify(v process.Verifier) bool {
	return m.First.contradicts(m.Second) && m.First.Verify(v) && m.Second.Verify(v)
}

// Accuses implements process.Accusation.
func (m *Conflict) Accuses() process.Proof {
	return process.Proof{Liar: m.First.By, Msg: m,
		Text: fmt.Sprintf("operator %d signed two reports for round %d", m.First.By, m.First.Head.Round)}
}

func (m *Vote) contradicts(o *Vote) bool {
	return m.By == o.By && m.Head.Round == o.Head.Round && m.Head != o.Head
}
