package pbft

import (
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/bft"
)

// The first byte of every message and record. Numbers are never reused: disks remember them.
const (
	tagPrePrepare byte = iota + bft.FirstTag
	tagViewChange
	tagNewView
	tagStatus
	tagBatch
	tagPosition
	tagAccepted
	tagSnapshot
)

// A decoder reads the parts that messages share.
type decoder struct{ *bft.Decoder }

func appendViewChange(b []byte, m *ViewChange) []byte {
	b = bft.AppendOptional(wire.AppendUints(b, uint64(m.By), m.View), m.Stable, bft.Append)
	return wire.AppendBytes(bft.AppendList(b, m.Prepared, bft.Append), m.Sig)
}

func (d *decoder) viewChange() *ViewChange {
	return &ViewChange{By: d.ID(), View: d.Uint(), Stable: bft.Optional(d.Decoder, d.Certificate),
		Prepared: bft.List(d.Decoder, d.Certificate), Sig: d.Bytes()}
}

func appendNewView(b []byte, m *NewView) []byte {
	b = bft.AppendList(wire.AppendUints(b, uint64(m.By), m.View), m.Changes, appendViewChange)
	return wire.AppendBytes(b, m.Sig)
}

func (d *decoder) newView() *NewView {
	return &NewView{By: d.ID(), View: d.Uint(), Changes: bft.List(d.Decoder, d.viewChange), Sig: d.Bytes()}
}

func appendSlot(b []byte, s Slot) []byte {
	b = append(wire.AppendUints(b, s.View), s.Digest[:]...)
	b = bft.AppendOptional(bft.AppendList(b, s.Batches, bft.AppendBatch), s.Prepared, bft.Append)
	b = append(b, wire.Flag(s.Decided, 1))
	return append(b, s.Decision[:]...)
}

func (d *decoder) slot() Slot {
	return Slot{View: d.Uint(), Digest: d.Digest(), Batches: bft.List(d.Decoder, d.Batch),
		Prepared: bft.Optional(d.Decoder, d.Certificate), Decided: d.Flag(), Decision: d.Digest()}
}

func (p *Position) append(b []byte) []byte {
	return append(wire.AppendUints(b, p.Life, p.View), wire.Flag(p.Active, 1))
}

func (d *decoder) position() Position {
	return Position{Life: d.Uint(), View: d.Uint(), Active: d.Flag()}
}

// AppendBinary implements process.Msg, like those below.
func (m *PrePrepare) AppendBinary(b []byte) ([]byte, error) {
	b = bft.AppendBatch(wire.AppendUints(append(b, tagPrePrepare), uint64(m.By), m.View, m.N), m.Batch)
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
	b = bft.AppendBatch(wire.AppendUints(append(b, tagBatch), uint64(m.By), m.N), m.Batch)
	return wire.AppendBytes(b, m.Sig), nil
}

func (p *Position) AppendBinary(b []byte) ([]byte, error) {
	return p.append(append(b, tagPosition)), nil
}

func (m *Accepted) AppendBinary(b []byte) ([]byte, error) {
	b = append(wire.AppendUints(append(b, tagAccepted), m.View, m.N), m.Digest[:]...)
	return bft.AppendBatch(b, m.Batch), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = bft.AppendOptional(m.Position.append(append(b, tagSnapshot)), m.NewView, appendNewView)
	b = bft.AppendOptional(m.Base.Append(b), m.Stable, bft.Append)
	b = bft.AppendList(b, m.Marks, func(b []byte, c bft.Checkpoint) []byte { return c.Append(b) })
	return bft.AppendList(b, m.Slots, appendSlot), nil
}

// Decode reads what AppendBinary wrote. Commands share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := bft.Open(b)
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
			Lacks: bft.List(d.Decoder, d.Uint), Sig: d.Bytes()}
	case tagBatch:
		return &Batch{By: d.ID(), N: d.Uint(), Batch: d.Batch(), Sig: d.Bytes()}
	case tagPosition:
		p := d.position()
		return &p
	case tagAccepted:
		return &Accepted{View: d.Uint(), N: d.Uint(), Digest: d.Digest(), Batch: d.Batch()}
	case tagSnapshot:
		return &Snapshot{Position: d.position(), NewView: bft.Optional(d.Decoder, d.newView), Base: d.Summary(),
			Stable: bft.Optional(d.Decoder, d.State), Marks: bft.List(d.Decoder, d.Checkpoint),
			Slots: bft.List(d.Decoder, d.slot)}
	}
	return d.Shared(tag)
}
