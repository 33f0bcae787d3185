package pnyx

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagTransaction byte = iota + signed.FirstTag
	tagEndorsement
	tagReport
	tagProposal
	tagDecision
	tagRefusal
	tagStatus
	tagEndorsed
	tagStored
	tagState
	tagSnapshot
	tagFetch
	tagChunk
	tagApproval
	tagLacks
	tagLink
)

// A decoder reads the parts that messages share.
type decoder struct {
	*signed.Decoder
	size int // of the message
}

// maxShared is the size of the largest message whose small parts share its bytes. A replica may keep a part and discard
// the rest, and the part must not hold on to that memory.
const maxShared = 16 << 10

func (d *decoder) detach(b []byte) []byte {
	if d.size > maxShared {
		return slices.Clone(b)
	}
	return b
}

// Vote reads a vote.
func (d *decoder) Vote() *signed.Vote {
	v := d.Decoder.Vote()
	v.Sig = d.detach(v.Sig)
	return v
}

// Certificate reads a certificate.
func (d *decoder) Certificate() *signed.Certificate {
	c := d.Decoder.Certificate()
	for i := range c.Votes {
		c.Votes[i].Sig = d.detach(c.Votes[i].Sig)
	}
	return c
}

// Append appends the form on the wire.
func (e *Endorsement) Append(b []byte) []byte {
	b = append(wire.AppendUints(b, uint64(e.By), uint64(e.ID)), e.Digest[:]...)
	write := func(b []byte, id ID) []byte { return wire.AppendUints(b, uint64(id.within(e.ID))) }
	return wire.AppendBytes(signed.AppendList(signed.AppendList(b, e.Conds, write), e.Deps, write), e.Sig)
}

func (d *decoder) endorsement() *Endorsement {
	e := &Endorsement{By: d.ID(), ID: ID(d.Uint()), Digest: d.Digest()}
	read := func() ID { return ID(d.Uint()).within(e.ID) }
	e.Conds, e.Deps, e.Sig = signed.List(d.Decoder, read), signed.List(d.Decoder, read), d.detach(d.Bytes())
	return e
}

// within toggles the bits of another transaction's era, so it is its own inverse. An endorsement may name hundreds of
// transactions of its era, which thus take no more bytes than in era 1.
func (i ID) within(o ID) ID { return i ^ NewID(0, origin(o.Era())) }

// Append appends the form on the wire.
func (c *Case) Append(b []byte) []byte {
	return signed.AppendList(c.Transaction.Append(b), c.Endorsements, signed.Append)
}

func (d *decoder) theCase() *Case {
	t := d.transaction()
	if t.size() < d.size/2 { // the rest may be padding
		if t.Sig = d.detach(t.Sig); t.Next != nil {
			t.Next.Document = d.detach(t.Next.Document)
		}
		for i := range t.Ops {
			t.Ops[i].Value = d.detach(t.Ops[i].Value)
		}
	}
	return &Case{Transaction: t, Endorsements: signed.List(d.Decoder, d.endorsement)}
}

// Append appends the form on the wire.
func (m *Decision) Append(b []byte) []byte {
	b = signed.AppendOptional(wire.AppendUints(b, uint64(m.By), uint64(m.ID)), m.Case, signed.Append)
	return wire.AppendBytes(m.Proof.Append(b), m.Sig)
}

func (d *decoder) decision() *Decision {
	return &Decision{By: d.ID(), ID: ID(d.Uint()), Case: signed.Optional(d.Decoder, d.theCase), Proof: d.Certificate(),
		Sig: d.Bytes()}
}

// Append appends the form on the wire.
func (m *Refusal) Append(b []byte) []byte {
	b = wire.AppendUints(b, uint64(m.By), uint64(m.ID), uint64(m.After))
	return wire.AppendBytes(wire.AppendString(b, m.Why), m.Sig)
}

// AppendBinary implements process.Msg, like those below.
func (t *Transaction) AppendBinary(b []byte) ([]byte, error) {
	return t.Append(append(b, tagTransaction)), nil
}

func (e *Endorsement) AppendBinary(b []byte) ([]byte, error) {
	return e.Append(append(b, tagEndorsement)), nil
}

func (m *Report) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendList(m.Case.Append(wire.AppendUints(append(b, tagReport), uint64(m.By))), m.Votes, signed.Append)
	return wire.AppendBytes(b, m.Sig), nil
}

func (m *Proposal) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendOptional(m.Vote.Append(append(b, tagProposal)), m.Lock, signed.Append)
	return signed.AppendOptional(signed.AppendOptional(b, m.Case, signed.Append), m.Promises, signed.Append), nil
}

func (m *Decision) AppendBinary(b []byte) ([]byte, error) {
	return m.Append(append(b, tagDecision)), nil
}

func (m *Refusal) AppendBinary(b []byte) ([]byte, error) { return m.Append(append(b, tagRefusal)), nil }

func (m *Status) AppendBinary(b []byte) ([]byte, error) {
	b = appendIDs(appendIDs(wire.AppendUints(append(b, tagStatus), uint64(m.By)), m.Upto), m.Beyond)
	return wire.AppendBytes(wire.AppendUints(b, m.Barriers), m.Sig), nil
}

func (m *Fetch) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagFetch), uint64(m.By)), m.Digest[:]...)
	return wire.AppendBytes(wire.AppendUints(b, m.Offset), m.Sig), nil
}

func (m *Chunk) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagChunk), uint64(m.By)), m.Digest[:]...)
	return wire.AppendBytes(wire.AppendBytes(wire.AppendUints(b, m.Size, m.Offset), m.Data), m.Sig), nil
}

func (m *Approval) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagApproval), uint64(m.By), m.Era, m.Serial)
	return wire.AppendBytes(signed.AppendOptional(b, m.Next, signed.Append), m.Sig), nil
}

func (m *Lacks) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(appendUints(wire.AppendUints(append(b, tagLacks), uint64(m.By)), m.Eras), m.Barriers)
	return wire.AppendBytes(append(b, wire.Flag(m.Image, 1)), m.Sig), nil
}

func (m *Link) AppendBinary(b []byte) ([]byte, error) {
	return m.Decision.Append(append(b, tagLink)), nil
}

func (m *Endorsed) AppendBinary(b []byte) ([]byte, error) {
	return m.Endorsement.Append(m.Transaction.Append(append(b, tagEndorsed))), nil
}

func (m *Stored) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagStored), m.Answer), nil
}

// Decode reads what AppendBinary wrote. Values share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o, len(b)}
	return d.Close("pnyx", d.message(tag))
}

func (d *decoder) message(tag byte) process.Msg {
	switch tag {
	case tagTransaction:
		return d.transaction()
	case tagEndorsement:
		return d.endorsement()
	case tagReport:
		return &Report{By: d.ID(), Case: d.theCase(), Votes: signed.List(d.Decoder, d.Vote), Sig: d.Bytes()}
	case tagProposal:
		return &Proposal{Vote: d.Vote(), Lock: signed.Optional(d.Decoder, d.Certificate),
			Case: signed.Optional(d.Decoder, d.theCase), Promises: signed.Optional(d.Decoder, d.Certificate)}
	case tagDecision:
		return d.decision()
	case tagRefusal:
		return &Refusal{By: d.ID(), ID: ID(d.Uint()), After: ID(d.Uint()), Why: string(d.Bytes()),
			Sig: d.detach(d.Bytes())}
	case tagStatus:
		return &Status{By: d.ID(), Upto: d.ids(), Beyond: d.ids(), Barriers: d.Uint(), Sig: d.Bytes()}
	case tagFetch:
		return &Fetch{By: d.ID(), Digest: d.Digest(), Offset: d.Uint(), Sig: d.Bytes()}
	case tagChunk:
		return &Chunk{By: d.ID(), Digest: d.Digest(), Size: d.Uint(), Offset: d.Uint(), Data: d.Bytes(), Sig: d.Bytes()}
	case tagApproval:
		return &Approval{By: d.ID(), Era: d.Uint(), Serial: d.Uint(), Next: signed.Optional(d.Decoder, d.configuration),
			Sig: d.Bytes()}
	case tagLacks:
		return &Lacks{By: d.ID(), Eras: d.uints(), Barriers: d.Uint(), Image: d.Flag(), Sig: d.Bytes()}
	case tagLink:
		return &Link{Decision: d.decision()}
	case tagEndorsed:
		return &Endorsed{Transaction: d.transaction(), Endorsement: d.endorsement()}
	case tagStored:
		return &Stored{Answer: d.Uint()}
	case tagState:
		return d.state()
	case tagSnapshot:
		return d.snapshot()
	}
	return d.Shared(tag)
}
