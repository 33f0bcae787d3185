package tendermint

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagProposal byte = iota + signed.FirstTag
	tagCertified
	tagStatus
	tagStarted
	tagSnapshot
)

// A decoder reads the parts that messages share.
type decoder struct{ *signed.Decoder }

// Append appends the form on the wire.
func (m *Certified) Append(b []byte) []byte {
	b = signed.AppendBatch(m.Proof.Append(wire.AppendUints(b, uint64(m.By))), m.Batch)
	return wire.AppendBytes(b, m.Sig)
}

func (d *decoder) certified() *Certified {
	return &Certified{By: d.ID(), Proof: d.Certificate(), Batch: d.Batch(), Sig: d.Signature()}
}

func (c *Cast) append(b []byte) []byte {
	for _, v := range []*Vote{c.Proposal, c.Prevote, c.Precommit, c.Lock} {
		b = signed.AppendOptional(b, v, signed.Append)
	}
	return b
}

func (d *decoder) cast() Cast {
	vote := func() *Vote { return signed.Optional(d.Decoder, d.Vote) }
	return Cast{Proposal: vote(), Prevote: vote(), Precommit: vote(), Lock: vote()}
}

// AppendBinary implements process.Msg, like those below.
func (m *Proposal) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendBatch(wire.AppendUints(append(b, tagProposal), uint64(m.By), m.N, m.Round), m.Batch)
	return wire.AppendBytes(signed.AppendOptional(b, m.Lock, signed.Append), m.Sig), nil
}

func (m *Certified) AppendBinary(b []byte) ([]byte, error) {
	return m.Append(append(b, tagCertified)), nil
}

func (m *Status) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagStatus), uint64(m.By), m.N, m.Round, m.Lock)
	return wire.AppendBytes(append(b, wire.Flag(m.Proposed, 1)), m.Sig), nil
}

func (m *Started) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagStarted), m.Life), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = m.Cast.append(wire.AppendUints(append(b, tagSnapshot), m.Life))
	b = signed.AppendOptional(b, m.Valid, signed.Append)
	b = signed.AppendOptional(m.Base.Append(b), m.Stable, signed.Append)
	b = signed.AppendList(b, m.Marks, func(b []byte, c signed.Checkpoint) []byte { return c.Append(b) })
	return signed.AppendList(b, m.Log, signed.Append), nil
}

// Decode reads what AppendBinary wrote. Commands share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o}
	return d.Close("tendermint", d.message(tag))
}

func (d *decoder) message(tag byte) process.Msg {
	d.Transient = tag == tagProposal || tag == tagStatus
	switch tag {
	case tagProposal:
		return &Proposal{By: d.ID(), N: d.Uint(), Round: d.Uint(), Batch: d.Batch(),
			Lock: signed.Optional(d.Decoder, d.Certificate), Sig: d.Signature()}
	case tagCertified:
		return d.certified()
	case tagStatus:
		return &Status{By: d.ID(), N: d.Uint(), Round: d.Uint(), Lock: d.Uint(), Proposed: d.Flag(),
			Sig: d.Signature()}
	case tagStarted:
		return &Started{Life: d.Uint()}
	case tagSnapshot:
		return &Snapshot{Started: Started{Life: d.Uint()}, Cast: d.cast(),
			Valid: signed.Optional(d.Decoder, d.certified), Base: d.Summary(),
			Stable: signed.Optional(d.Decoder, d.State), Marks: signed.List(d.Decoder, d.Checkpoint),
			Log: signed.List(d.Decoder, d.certified)}
	}
	return d.Shared(tag)
}
