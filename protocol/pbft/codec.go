package pbft

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagPrePrepare byte = iota + signed.FirstTag
	tagViewChange
	tagNewView
	tagStatus
	tagBatch
	tagPosition
	tagAccepted
	tagSnapshot
)

// A decoder reads the parts that messages share.
type decoder struct{ *signed.Decoder }

func appendViewChange(b []byte, m *ViewChange) []byte {
	b = signed.AppendOptional(wire.AppendUints(b, uint64(m.By), m.View), m.Stable, signed.Append)
	return wire.AppendBytes(signed.AppendList(b, m.Prepared, signed.Append), m.Sig)
}

func (d *decoder) viewChange() *ViewChange {
	return &ViewChange{By: d.ID(), View: d.Uint(), Stable: signed.Optional(d.Decoder, d.Certificate),
		Prepared: signed.List(d.Decoder, d.Certificate), Sig: d.Bytes()}
}

func appendNewView(b []byte, m *NewView) []byte {
	b = signed.AppendList(wire.AppendUints(b, uint64(m.By), m.View), m.Changes, appendViewChange)
	return wire.AppendBytes(b, m.Sig)
}

func (d *decoder) newView() *NewView {
	return &NewView{By: d.ID(), View: d.Uint(), Changes: signed.List(d.Decoder, d.viewChange), Sig: d.Bytes()}
}

func appendSlot(b []byte, s Slot) []byte {
	b = append(wire.AppendUints(b, s.View), s.Digest[:]...)
	b = signed.AppendOptional(signed.AppendList(b, s.Batches, signed.AppendBatch), s.Prepared, signed.Append)
	b = append(b, wire.Flag(s.Decided, 1))
	return append(b, s.Decision[:]...)
}

func (d *decoder) slot() Slot {
	return Slot{View: d.Uint(), Digest: d.Digest(), Batches: signed.List(d.Decoder, d.Batch),
		Prepared: signed.Optional(d.Decoder, d.Certificate), Decided: d.Flag(), Decision: d.Digest()}
}

func (p *Position) append(b []byte) []byte {
	return append(wire.AppendUints(b, p.Life, p.View), wire.Flag(p.Active, 1))
}

func (d *decoder) position() Position {
	return Position{Life: d.Uint(), View: d.Uint(), Active: d.Flag()}
}

// AppendBinary implements process.Msg, like those below.
func (m *PrePrepare) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendBatch(wire.AppendUints(append(b, tagPrePrepare), uint64(m.By), m.View, m.N), m.Batch)
	return wire.AppendBytes(b, m.Sig), nil
}

func (m *ViewChange) AppendBinary(b []byte) ([]byte, error) {
	return appendViewChange(append(b, tagViewChange), m), nil
}

func (m *NewView) AppendBinary(b []byte) ([]byte, error) {
	return appendNewView(append(b, tagNewView), m), nil
}

func (m *Status) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagStatus), uint64(m.By), m.View), wire.Flag(m.Active, 1))
	b = wire.AppendUints(b, m.Executed, m.Last, uint64(len(m.Lacks)))
	return wire.AppendBytes(wire.AppendUints(b, m.Lacks...), m.Sig), nil
}

func (m *Batch) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendBatch(wire.AppendUints(append(b, tagBatch), uint64(m.By), m.N), m.Batch)
	return wire.AppendBytes(b, m.Sig), nil
}

func (p *Position) AppendBinary(b []byte) ([]byte, error) {
	return p.append(append(b, tagPosition)), nil
}

func (m *Accepted) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagAccepted), m.View, m.N), m.Digest[:]...)
	return signed.AppendBatch(b, m.Batch), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendOptional(m.Position.append(append(b, tagSnapshot)), m.NewView, appendNewView)
	b = signed.AppendOptional(m.Base.Append(b), m.Stable, signed.Append)
	b = signed.AppendList(b, m.Marks, func(b []byte, c signed.Checkpoint) []byte { return c.Append(b) })
	return signed.AppendList(b, m.Slots, appendSlot), nil
}

// Decode reads what AppendBinary wrote. Commands share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o}
	return d.Close("pbft", d.message(tag))
}

func (d *decoder) message(tag byte) process.Msg {
	switch tag {
	case tagPrePrepare:
		return &PrePrepare{By: d.ID(), View: d.Uint(), N: d.Uint(), Batch: d.Batch(), Sig: d.Bytes()}
	case tagViewChange:
		return d.viewChange()
	case tagNewView:
		return d.newView()
	case tagStatus:
		return &Status{By: d.ID(), View: d.Uint(), Active: d.Flag(), Executed: d.Uint(), Last: d.Uint(),
			Lacks: signed.List(d.Decoder, d.Uint), Sig: d.Bytes()}
	case tagBatch:
		return &Batch{By: d.ID(), N: d.Uint(), Batch: d.Batch(), Sig: d.Bytes()}
	case tagPosition:
		p := d.position()
		return &p
	case tagAccepted:
		return &Accepted{View: d.Uint(), N: d.Uint(), Digest: d.Digest(), Batch: d.Batch()}
	case tagSnapshot:
		return &Snapshot{Position: d.position(), NewView: signed.Optional(d.Decoder, d.newView), Base: d.Summary(),
			Stable: signed.Optional(d.Decoder, d.State), Marks: signed.List(d.Decoder, d.Checkpoint),
			Slots: signed.List(d.Decoder, d.slot)}
	}
	return d.Shared(tag)
}
