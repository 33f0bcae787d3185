package kv

import (
	"encoding/binary"

	"althing/internal/wire"
)

// A Batch is commands that a client has signed together. They are done one after the other, each in a
// revision of its own: one that fails changes nothing, and the others are done all the same.
type Batch struct{ Commands []Command }

// BatchReply is the reply to a Batch: one result for each command.
type BatchReply struct{ Results []*Result }

func (*BatchReply) reply() {}

// MaxBatch bounds the commands of a Batch.
const MaxBatch = 256

// Batchable reports whether a command may be in a Batch. The deletion of a range may write to the disk
// before it has ended, and half a batch must never be there.
func Batchable(c Command) bool {
	switch c := c.(type) {
	case *DeleteRange:
		return len(c.End) == 0
	case Op, *LeaseGrant, *LeaseRenew, *LeaseRevoke:
		return true
	}
	return false
}

func (c *Batch) append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, tagBatch), uint64(len(c.Commands)))
	for _, one := range c.Commands {
		b = one.append(b)
	}
	return b
}

func cutBatch(d *wire.Decoder) *Batch {
	n := d.Count(2)
	if d.Require(n <= MaxBatch); d.Bad {
		return &Batch{}
	}
	c := &Batch{Commands: make([]Command, n)}
	puts := make([]Put, n) // nearly all are puts
	for i := range c.Commands {
		tag := d.Byte()
		switch tag {
		case tagPut:
			cutPut(d, &puts[i])
			c.Commands[i] = &puts[i]
		case tagBatch, tagSigned, tagAs: // or bytes could nest without an end
			d.Require(false)
		default:
			c.Commands[i] = cutTagged(d, tag, 0)
			d.Require(!d.Bad && Batchable(c.Commands[i]))
		}
		if d.Bad {
			return c
		}
	}
	return c
}

// onBatch does each command of a batch.
func (w *applyBatch) onBatch(c *Batch) Reply {
	slots := make([]resultSlot, len(c.Commands))
	reply := &BatchReply{Results: make([]*Result, len(slots))}
	for i, one := range c.Commands {
		r := &slots[i]
		if r.Err = Validate(one, 0); r.Err == nil {
			r.Err = w.permitSigned(one)
		}
		if r.Err == nil {
			r.Reply, r.Err = w.do(one, r)
		}
		if op, ok := opOf(one); ok {
			w.stats.Done(op, r.Err)
		}
		r.Index, r.Revision = w.index, w.s.meta.rev
		reply.Results[i] = &r.Result
	}
	return reply
}
