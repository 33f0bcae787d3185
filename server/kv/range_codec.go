package kv

import (
	"encoding/binary"
	"math"

	"althing/internal/wire"
	"althing/process"
)

func (c *Split) append(b []byte) []byte {
	b = AppendSpan(binary.AppendUvarint(append(b, tagSplit), c.Epoch), c.Keep)
	b = binary.AppendUvarint(b, uint64(len(c.Children)))
	for _, child := range c.Children {
		b = AppendIDs(AppendSpan(binary.AppendUvarint(b, uint64(child.Group)), child.Span), child.Voters)
	}
	return wire.AppendBytes(b, c.Directory)
}

func (c *Steps) append(b []byte) []byte {
	b = wire.AppendUints(append(b, tagSteps), c.LeaderEpoch, uint64(len(c.Steps)))
	last := int64(0)
	for _, s := range c.Steps {
		b, last = wire.AppendBytes(binary.AppendVarint(b, s.Number-last), s.Command), s.Number
	}
	return b
}

func (c *Write) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, tagWrite), c.Client)
	return c.Command.append(appendLeaseProofs(wire.AppendUints(b, c.Seq, c.Seq-c.Done), c.Leases))
}

func (c *EndLease) append(b []byte) []byte {
	return AppendSpan(appendExpiry(append(b, tagEndLease), c.Expiry), c.Span)
}

func (c *Prepare) append(b []byte) []byte {
	b = binary.AppendUvarint(c.ID.append(append(b, tagPrepare)), uint64(c.Primary))
	b = appendCompares(appendLeaseProofs(b, c.Leases), c.Compares)
	b = binary.AppendUvarint(b, uint64(len(c.Ops)))
	for _, o := range c.Ops {
		b = o.Command.append(binary.AppendUvarint(b, uint64(o.Position)))
	}
	return b
}

func (c *Finish) append(b []byte) []byte { return c.Decision.append(c.ID.append(append(b, tagFinish))) }

func (c *Assign) append(b []byte) []byte {
	return AppendIDs(binary.AppendUvarint(append(b, tagAssign), c.Epoch), c.Wanted)
}

func (c *Trim) append(b []byte) []byte {
	return binary.AppendVarint(binary.AppendVarint(append(b, tagTrim), c.Revision), c.Forget)
}

func (c *Reserve) append(b []byte) []byte {
	return binary.AppendVarint(append(b, tagReserve), c.Revision)
}

func (c *SetDirectory) append(b []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(append(b, tagSetDirectory), c.Version), c.Directory)
}

func (c *RegisterLeaseSpan) append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, tagRegisterLeaseSpan), uint64(len(c.IDs)))
	for _, id := range c.IDs {
		b = binary.AppendVarint(b, id)
	}
	return AppendSpan(b, c.Span)
}

func (c *LeaseGone) append(b []byte) []byte { return appendExpiry(append(b, tagLeaseGone), c.Expiry) }

// cutRangeCommand reads what follows the tag of a partCommand.
func cutRangeCommand(d *wire.Decoder, tag byte) Command {
	switch tag {
	case tagSplit:
		c := &Split{Epoch: d.Uint(), Keep: CutSpan(d)}
		for range d.Count(5) {
			c.Children = append(c.Children, Child{CutGroupNumber(d), CutSpan(d), CutIDs(d)})
		}
		c.Directory = d.Bytes()
		return c
	case tagSteps:
		c := &Steps{LeaderEpoch: d.Uint()}
		c.Steps = make([]Step, d.Count(2))
		last := int64(0)
		for i := range c.Steps {
			last += d.Int()
			c.Steps[i] = Step{last, d.Bytes()}
		}
		return c
	case tagWrite:
		c := new(Write)
		cutWrite(d, c, new(Put))
		return c
	case tagPrepare:
		return cutPrepare(d)
	case tagFinish:
		return &Finish{cutTxnID(d), cutDecision(d)}
	case tagAssign:
		return &Assign{d.Uint(), CutIDs(d)}
	case tagTrim:
		return &Trim{d.Int(), d.Int()}
	case tagReserve:
		return &Reserve{d.Int()}
	case tagSetDirectory:
		return &SetDirectory{d.Uint(), d.Bytes()}
	case tagRegisterLeaseSpan:
		c := new(RegisterLeaseSpan)
		for range d.Count(1) {
			c.IDs = append(c.IDs, d.Int())
		}
		c.Span = CutSpan(d)
		return c
	case tagLeaseGone:
		return &LeaseGone{cutExpiry(d)}
	}
	d.Require(false) // an EndLease is a part of another command
	return nil
}

// cutWrite reads a Write behind its tag. If its command is a Put, as nearly all are, that is in p.
func cutWrite(d *wire.Decoder, c *Write, p *Put) {
	if d.Require(len(d.B) >= 8); d.Bad {
		return
	}
	c.Client, d.B = binary.BigEndian.Uint64(d.B), d.B[8:]
	c.Seq = d.Uint()
	behind := d.Uint()
	d.Require(c.Client > math.MaxInt64 && behind >= 1 && behind <= c.Seq)
	c.Done, c.Leases = c.Seq-behind, cutLeaseProofs(d)
	if tag := d.Byte(); tag == tagPut {
		cutPut(d, p)
		c.Command = p
	} else {
		d.Require(tag != tagRange)
		c.Command = cutWork(d, tag)
	}
}

// cutWork reads an operation or an EndLease behind its tag.
func cutWork(d *wire.Decoder, tag byte) Command {
	if tag == tagEndLease {
		return &EndLease{cutExpiry(d), CutSpan(d)}
	}
	return cutOp(d, tag, 0)
}

func cutPrepare(d *wire.Decoder) *Prepare {
	c := &Prepare{ID: cutTxnID(d), Primary: CutGroupNumber(d), Leases: cutLeaseProofs(d), Compares: cutCompares(d)}
	for range d.Count(4) {
		position, tag := cutPosition(d), d.Byte()
		d.Require(tag != tagTxn)
		c.Ops = append(c.Ops, NumberedOp{position, cutWork(d, tag)})
	}
	return c
}

func cutPosition(d *wire.Decoder) int {
	n := d.Uint()
	d.Require(n <= math.MaxInt32)
	return int(n)
}

func (id TxnID) append(b []byte) []byte {
	return wire.AppendUints(binary.AppendVarint(b, id.Began), uint64(id.Node), id.Serial)
}

func cutTxnID(d *wire.Decoder) TxnID { return TxnID{d.Int(), CutID(d), d.Uint()} }

func (c *Decision) append(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendVarint(b, c.Revision), uint64(len(c.Chosen)))
	for _, position := range c.Chosen {
		b = binary.AppendUvarint(b, uint64(position))
	}
	return b
}

func cutDecision(d *wire.Decoder) Decision {
	c := Decision{Revision: d.Int()}
	for range d.Count(1) {
		c.Chosen = append(c.Chosen, cutPosition(d))
	}
	return c
}

func appendExpiry(b []byte, e Expiry) []byte {
	return binary.AppendUvarint(binary.AppendVarint(b, e.ID), e.Granted)
}

func cutExpiry(d *wire.Decoder) Expiry { return Expiry{d.Int(), d.Uint()} }

func appendLeaseProofs(b []byte, all []LeaseProof) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, e := range all {
		b = binary.AppendVarint(AppendSpan(appendExpiry(b, e.Expiry), e.Span), e.Known)
	}
	return b
}

func cutLeaseProofs(d *wire.Decoder) (all []LeaseProof) {
	for range d.Count(6) {
		all = append(all, LeaseProof{cutExpiry(d), CutSpan(d), d.Int()})
	}
	return all
}

// AppendIDs appends what CutIDs reads.
func AppendIDs(b []byte, ids []process.ID) []byte {
	b = binary.AppendUvarint(b, uint64(len(ids)))
	for _, id := range ids {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

// CutIDs reads what AppendIDs wrote.
func CutIDs(d *wire.Decoder) (ids []process.ID) {
	for range d.Count(1) {
		ids = append(ids, CutID(d))
	}
	return ids
}

// CutID reads the ID of a replica, an unsigned varint.
func CutID(d *wire.Decoder) process.ID {
	n := d.Uint()
	d.Require(n <= math.MaxUint16)
	return process.ID(n)
}

// CutGroupNumber reads the number of a group, an unsigned varint.
func CutGroupNumber(d *wire.Decoder) uint32 {
	n := d.Uint()
	d.Require(n <= math.MaxUint32)
	return uint32(n)
}

// IsSteps reports whether a request is a Steps, without decoding it.
func IsSteps(r *process.Request) bool {
	return r.Kind == process.Command && len(r.Cmd) > 1 && r.Cmd[0] == codecVersion && r.Cmd[1] == tagSteps
}
