package hotstuff

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagProposal byte = iota + signed.FirstTag
	tagTimeout
	tagAdvance
	tagStatus
	tagBlocks
	tagPosition
	tagKept
	tagTimeouts
	tagSnapshot
)

// A decoder reads the parts that messages share.
type decoder struct{ *signed.Decoder }

func appendID(b []byte, id process.ID) []byte { return wire.AppendUints(b, uint64(id)) }

func appendTimeouts(b []byte, t *TimeoutCertificate) []byte {
	return signed.AppendList(wire.AppendUints(b, t.Round), t.Votes, func(b []byte, v TimeoutVote) []byte {
		return wire.AppendBytes(wire.AppendUints(b, uint64(v.By), v.High), v.Sig)
	})
}

func (d *decoder) timeouts() *TimeoutCertificate {
	return &TimeoutCertificate{Round: d.Uint(), Votes: signed.List(d.Decoder, func() TimeoutVote {
		return TimeoutVote{By: d.ID(), High: d.Uint(), Sig: d.Signature()}
	})}
}

// appendHeader appends all of a block but its batch.
func appendHeader(b []byte, x *Block) []byte {
	b = x.Parent.Append(wire.AppendUints(b, x.Round, x.N))
	b = wire.AppendUints(signed.AppendOptional(b, x.Timeouts, appendTimeouts), x.Epoch)
	return signed.AppendList(b, x.Line, appendID)
}

func appendBlock(b []byte, x *Block) []byte { return signed.AppendBatch(appendHeader(b, x), x.Batch) }

// encodedSize returns an upper bound on the header and the bundles of a block.
func (b *Block) encodedSize() int { return len(appendHeader(nil, b)) + signed.EncodedSize(b.Batch) }

func (d *decoder) block() *Block {
	b := &Block{Round: d.Uint(), N: d.Uint(), Parent: d.Certificate(), Timeouts: signed.Optional(d.Decoder, d.timeouts),
		Epoch: d.Uint(), Line: signed.List(d.Decoder, d.ID), Batch: d.Batch()}
	if !d.Bad {
		b.sum = b.hash()
	}
	return b
}

func (p *Position) append(b []byte) []byte { return wire.AppendUints(b, p.Life, p.Voted, p.TimedOut) }

func (d *decoder) position() Position {
	return Position{Life: d.Uint(), Voted: d.Uint(), TimedOut: d.Uint()}
}

// AppendBinary implements process.Msg, like those below.
func (m *Proposal) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendBytes(appendBlock(appendID(append(b, tagProposal), m.By), m.Block), m.Sig), nil
}

func (m *Timeout) AppendBinary(b []byte) ([]byte, error) {
	b = m.High.Append(wire.AppendUints(append(b, tagTimeout), uint64(m.By), m.Round))
	return wire.AppendBytes(signed.AppendOptional(b, m.Timeouts, appendTimeouts), m.Sig), nil
}

func (m *Advance) AppendBinary(b []byte) ([]byte, error) {
	b = m.High.Append(appendID(append(b, tagAdvance), m.By))
	return wire.AppendBytes(signed.AppendOptional(b, m.Timeouts, appendTimeouts), m.Sig), nil
}

func (m *Status) AppendBinary(b []byte) ([]byte, error) {
	b = wire.AppendUints(append(b, tagStatus), uint64(m.By), m.Round, m.High, m.Voted, m.Executed, m.N)
	return wire.AppendBytes(append(b, m.Lacks[:]...), m.Sig), nil
}

func (m *Blocks) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendList(appendID(append(b, tagBlocks), m.By), m.Blocks, appendBlock)
	return wire.AppendBytes(b, m.Sig), nil
}

func (p *Position) AppendBinary(b []byte) ([]byte, error) {
	return p.append(append(b, tagPosition)), nil
}

func (m *Kept) AppendBinary(b []byte) ([]byte, error) {
	return appendBlock(append(b, tagKept, wire.Flag(m.Voted, 1)), m.Block), nil
}

func (t *TimeoutCertificate) AppendBinary(b []byte) ([]byte, error) {
	return appendTimeouts(append(b, tagTimeouts), t), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = m.High.Append(m.Position.append(append(b, tagSnapshot)))
	b = m.Base.Append(signed.AppendOptional(b, m.Timeouts, appendTimeouts))
	b = signed.AppendOptional(b, m.Stable, signed.Append)
	b = signed.AppendList(b, m.Marks, func(b []byte, c signed.Checkpoint) []byte { return c.Append(b) })
	return signed.AppendList(signed.AppendList(b, m.Decided, appendBlock), m.Open, appendBlock), nil
}

// Decode reads what AppendBinary wrote. Commands share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o}
	return d.Close("hotstuff", d.message(tag))
}

func (d *decoder) message(tag byte) process.Msg {
	// Blocks is left out, because it carries blocks from the log.
	d.Transient = tag == tagProposal || tag == tagTimeout || tag == tagAdvance || tag == tagStatus
	switch tag {
	case tagProposal:
		return &Proposal{By: d.ID(), Block: d.block(), Sig: d.Signature()}
	case tagTimeout:
		return &Timeout{By: d.ID(), Round: d.Uint(), High: d.Certificate(),
			Timeouts: signed.Optional(d.Decoder, d.timeouts), Sig: d.Signature()}
	case tagAdvance:
		return &Advance{By: d.ID(), High: d.Certificate(), Timeouts: signed.Optional(d.Decoder, d.timeouts),
			Sig: d.Signature()}
	case tagStatus:
		return &Status{By: d.ID(), Round: d.Uint(), High: d.Uint(), Voted: d.Uint(), Executed: d.Uint(),
			N: d.Uint(), Lacks: d.Digest(), Sig: d.Signature()}
	case tagBlocks:
		return &Blocks{By: d.ID(), Blocks: signed.List(d.Decoder, d.block), Sig: d.Signature()}
	case tagPosition:
		p := d.position()
		return &p
	case tagKept:
		return &Kept{Voted: d.Flag(), Block: d.block()}
	case tagTimeouts:
		return d.timeouts()
	case tagSnapshot:
		return &Snapshot{Position: d.position(), High: d.Certificate(),
			Timeouts: signed.Optional(d.Decoder, d.timeouts), Base: d.Summary(),
			Stable: signed.Optional(d.Decoder, d.State), Marks: signed.List(d.Decoder, d.Checkpoint),
			Decided: signed.List(d.Decoder, d.block), Open: signed.List(d.Decoder, d.block)}
	}
	return d.Shared(tag)
}
