package nakamoto

import (
	"slices"

	"althing/blocks"
	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
	"althing/protocol/internal/signed"
)

// The first bytes of messages and records. They are never reused: disks remember them.
const (
	tagTransaction byte = iota + signed.FirstTag
	tagTemplate
	tagHeaders
	tagLocate
	tagFetch
	tagContent
	tagRelay
	tagPruned
	tagNeed
	tagState
	tagLife
	tagKept
	tagSettled
	tagAdrift
	tagSnapshot
	tagBody
	tagGossip
	tagArchive
	tagArchived
	tagLoad
	tagReplay
	tagUnknown // the first that this release does not know
)

type decoder struct{ *signed.Decoder }

func (p Place) append(b []byte) []byte { return append(wire.AppendUints(b, p.Height), p.Hash[:]...) }

func (d *decoder) hash() blocks.Hash { return blocks.Hash(d.Digest()) }

func (d *decoder) place() Place { return Place{d.Uint(), d.hash()} }

func appendHash(b []byte, h blocks.Hash) []byte { return append(b, h[:]...) }

func appendHeader(b []byte, h blocks.Header) []byte { return h.Append(b) }

func (d *decoder) header() (h blocks.Header) {
	if d.Require(len(d.B) >= blocks.HeaderSize); !d.Bad {
		h, _ = blocks.ParseHeader(d.B[:blocks.HeaderSize]) // it fails for another length only
		d.B = d.B[blocks.HeaderSize:]
	}
	return h
}

// Append appends the form on the wire, like those below.
func (t *Transaction) Append(b []byte) []byte {
	b = t.Since.append(wire.AppendUints(b, uint64(t.By), t.Life, t.Number))
	b = signed.AppendList(b, t.Reqs, func(b []byte, q process.Request) []byte { return oplog.AppendRequest(b, &q) })
	if b = wire.AppendBytes(b, t.Sig); t.By == process.Anonymous {
		b = wire.AppendUints(b, t.Expires)
	}
	return b
}

func (d *decoder) transaction() *Transaction { return d.transactionWith(d.Request) }

func (d *decoder) transactionWith(request func() process.Request) *Transaction {
	t := &Transaction{By: d.ID(), Life: d.Uint(), Number: d.Uint(), Since: d.place(),
		Reqs: signed.List(d.Decoder, request), Sig: d.Bytes()}
	if t.By == process.Anonymous {
		t.Expires = d.Uint()
	}
	return t
}

// first appends what the first leaf of the tree covers.
func (b *Block) first(to []byte) []byte {
	to = wire.AppendUints(to, uint64(b.By), uint64(b.Extra), b.Vote.Height)
	return append(to, b.Vote.Digest[:]...)
}

// root returns the root of the tree over the content.
func (b *Block) root() (blocks.Hash, error) {
	leaves := make([]blocks.Hash, 0, 1+len(b.Txs))
	leaves = append(leaves, blocks.Leaf(b.first(nil)))
	for _, t := range b.Txs {
		leaves = append(leaves, blocks.Leaf(t.Append(nil)))
	}
	return blocks.Root(leaves)
}

func appendBlock(to []byte, b Block) []byte {
	return signed.AppendList(b.first(b.Header.Append(to)), b.Txs, signed.Append)
}

func (d *decoder) block() Block {
	b := d.blockHead()
	b.Txs = signed.List(d.Decoder, d.transaction)
	return b
}

// blockHead reads a block up to its transactions.
func (d *decoder) blockHead() Block {
	b := Block{Header: d.header(), By: d.ID()}
	extra := d.Uint()
	d.Require(extra < 1<<32)
	b.Extra, b.Vote = uint32(extra), Vote{d.Uint(), d.Digest()}
	return b
}

// spentMark is a last account that says that Ledger.Spent follows. The ledger of a closed network never has it.
var spentMark = Account{By: process.Anonymous}

func (l Ledger) append(b []byte) []byte {
	if len(l.Spent) > 0 {
		l.Done = append(slices.Clip(l.Done), spentMark)
	}
	b = wire.AppendUints(l.Place.append(b), l.Index)
	b = signed.AppendList(b, l.Done, func(b []byte, a Account) []byte {
		return wire.AppendUints(b, uint64(a.By), a.Life, a.Number)
	})
	if len(l.Spent) == 0 {
		return b
	}
	return signed.AppendList(b, l.Spent, func(b []byte, s Spent) []byte {
		return signed.AppendList(wire.AppendUints(b, s.Height), s.Digests, func(b []byte, d signed.Digest) []byte {
			return append(b, d[:]...)
		})
	})
}

func (d *decoder) ledger() Ledger {
	l := Ledger{Place: d.place(), Index: d.Uint(),
		Done: signed.List(d.Decoder, func() Account { return Account{d.ID(), d.Uint(), d.Uint()} })}
	if n := len(l.Done); n > 0 && l.Done[n-1] == spentMark {
		l.Done = l.Done[:n-1]
		l.Spent = signed.List(d.Decoder, func() Spent { return Spent{d.Uint(), signed.List(d.Decoder, d.Digest)} })
		d.Require(len(l.Spent) > 0)
	}
	return l
}

func (c Checkpoint) append(b []byte) []byte { return wire.AppendBytes(c.Ledger.append(b), c.Content) }

func (d *decoder) checkpoint() Checkpoint { return Checkpoint{d.ledger(), d.Bytes()} }

// AppendBinary implements process.Msg, like those below.
func (t *Transaction) AppendBinary(b []byte) ([]byte, error) {
	return t.Append(append(b, tagTransaction)), nil
}

func (m *Template) AppendBinary(b []byte) ([]byte, error) {
	return appendBlock(append(b, tagTemplate), m.Block), nil
}

func (m *Headers) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(append(b, tagHeaders), m.Headers, appendHeader), nil
}

func (m *Locate) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(append(b, tagLocate), m.Known, appendHash), nil
}

func (m *Fetch) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(append(b, tagFetch), m.Blocks, appendHash), nil
}

func (m *Content) AppendBinary(b []byte) ([]byte, error) {
	b = appendBlock(wire.AppendUints(append(b, tagContent), uint64(m.By)), m.Block)
	return wire.AppendBytes(b, m.Sig), nil
}

func (m *Relay) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendList(wire.AppendUints(append(b, tagRelay), uint64(m.By)), m.Txs, signed.Append)
	return wire.AppendBytes(b, m.Sig), nil
}

func (m *Pruned) AppendBinary(b []byte) ([]byte, error) {
	return m.Low.append(append(b, tagPruned)), nil
}

func (m *Need) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagNeed), m.Height), nil
}

func (m *State) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendBytes(m.Checkpoint.append(wire.AppendUints(append(b, tagState), uint64(m.By))), m.Sig), nil
}

func (m *Life) AppendBinary(b []byte) ([]byte, error) {
	return wire.AppendUints(append(b, tagLife), m.Life), nil
}

func (m *Kept) AppendBinary(b []byte) ([]byte, error) {
	return appendBlock(append(b, tagKept), m.Block), nil
}

func (m *Settled) AppendBinary(b []byte) ([]byte, error) {
	return m.Place.append(append(b, tagSettled)), nil
}

func (m *Adrift) AppendBinary(b []byte) ([]byte, error) { return m.Append(append(b, tagAdrift)), nil }

// Append appends the form on the wire.
func (m *Adrift) Append(b []byte) []byte { return wire.AppendUints(m.Fork.append(b), m.Index) }

func (d *decoder) adrift() *Adrift { return &Adrift{d.place(), d.Uint()} }

func (m *Replay) AppendBinary(b []byte) ([]byte, error) {
	return m.Settled.append(append(b, tagReplay)), nil
}

func (m *Snapshot) AppendBinary(b []byte) ([]byte, error) {
	b = signed.AppendOptional(wire.AppendUints(append(b, tagSnapshot), m.Life), m.Adrift, signed.Append)
	b = signed.AppendList(m.Settled.append(m.Base.append(b)), m.Headers, appendHeader)
	b = signed.AppendList(b, m.Blocks, appendBlock)
	return signed.AppendList(b, m.Beside, appendBlock), nil
}

// Decode reads what AppendBinary wrote. Commands share b, which must not change from then on.
func Decode(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o}
	return d.Close("nakamoto", d.message(tag))
}

func (d *decoder) message(tag byte) process.Msg {
	switch tag {
	case tagTransaction:
		return d.transaction()
	case tagTemplate:
		return &Template{d.block()}
	case tagHeaders:
		return &Headers{signed.List(d.Decoder, d.header)}
	case tagLocate:
		return &Locate{signed.List(d.Decoder, d.hash)}
	case tagFetch:
		return &Fetch{signed.List(d.Decoder, d.hash)}
	case tagContent:
		return &Content{By: d.ID(), Block: d.block(), Sig: d.Bytes()}
	case tagRelay:
		return &Relay{By: d.ID(), Txs: signed.List(d.Decoder, d.transaction), Sig: d.Bytes()}
	case tagPruned:
		return &Pruned{d.place()}
	case tagNeed:
		return &Need{d.Uint()}
	case tagState:
		return &State{By: d.ID(), Checkpoint: d.checkpoint(), Sig: d.Bytes()}
	}
	return d.record(tag)
}

// record reads what only disks hold, and messages to oneself.
func (d *decoder) record(tag byte) process.Msg {
	switch tag {
	case tagLife:
		return &Life{d.Uint()}
	case tagKept:
		return &Kept{d.block()}
	case tagSettled:
		return &Settled{d.place()}
	case tagAdrift:
		return d.adrift()
	case tagReplay:
		return &Replay{d.place()}
	case tagSnapshot:
		return &Snapshot{Life: d.Uint(), Adrift: signed.Optional(d.Decoder, d.adrift), Base: d.ledger(),
			Settled: d.place(), Headers: signed.List(d.Decoder, d.header), Blocks: signed.List(d.Decoder, d.block),
			Beside: signed.List(d.Decoder, d.block)}
	}
	return d.openMessage(tag)
}
