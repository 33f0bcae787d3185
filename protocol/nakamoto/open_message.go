package nakamoto

import (
	"fmt"
	"slices"

	"althing/blocks"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/requests"
	"althing/protocol/internal/signed"
)

// Limits on a block or a Gossip in an open network. They bound the signatures that one message can make a miner verify,
// those of members and those of clients, and the entries of a block.
const maxTxs, maxRequests = 1024, 8192

// Body is Content in an open network. It needs no signature, because the header's work covers the block.
type Body struct{ Block Block }

// Gossip is Relay in an open network. The transactions of registered members have their own signatures.
type Gossip struct{ Txs []*Transaction }

// Messages between a miner and the block store of its host; see OpenOptions.Archive.
type (
	// Archive asks the store to keep blocks for good, each under its hash.
	Archive struct{ Blocks []Block }
	// Archived answers an Archive once it is durable, with the hash of its last block.
	Archived struct{ Last blocks.Hash }
	// Load asks the store to send replica For a Body of each of these blocks that it has, in order. For is the miner
	// itself, or one of its peers.
	Load struct {
		For    process.ID
		Blocks []blocks.Hash
	}
)

// Kind implements process.Msg, like those below.
func (*Body) Kind() string { return "Body" }

func (*Gossip) Kind() string   { return "Gossip" }
func (*Archive) Kind() string  { return "Archive" }
func (*Archived) Kind() string { return "Archived" }
func (*Load) Kind() string     { return "Load" }

// String is what traces show.
func (m *Body) String() string { return m.Block.String() }

// VerifyQuoted implements process.Quoting.
func (m *Body) VerifyQuoted(v process.Verifier) bool {
	return m.Block.Header.Sealed() && verifyOpen(m.Block.Txs, v)
}

// VerifyQuoted implements process.Quoting.
func (m *Gossip) VerifyQuoted(v process.Verifier) bool { return verifyOpen(m.Txs, v) }

// verifyOpen reports whether transactions may be in a block of an open network. They may hold only commands: whether a
// membership change is sensible depends on a host's settings, and miners must not disagree about a block.
func verifyOpen(txs []*Transaction, v process.Verifier) bool {
	checker, checks := v.(process.Checker)
	count := 0
	for _, t := range txs {
		count += len(t.Reqs)
	}
	return len(txs) <= maxTxs && count <= maxRequests && !slices.ContainsFunc(txs, func(t *Transaction) bool {
		switch {
		case slices.ContainsFunc(t.Reqs, func(q process.Request) bool { return !requests.Command(q) }):
			return true
		case t.By != process.Anonymous:
			return !t.Verify(v)
		}
		return len(t.Sig) > 0 || checks && !checker.Sensible(t.Reqs)
	})
}

// Intact reports whether the content of a block is the one that its header names.
func (b *Block) Intact() bool {
	root, err := b.root()
	return err == nil && root == b.Header.Root
}

// AppendBinary implements process.Msg, like those below.
func (m *Body) AppendBinary(b []byte) ([]byte, error) {
	return appendBlock(append(b, tagBody), m.Block), nil
}

func (m *Gossip) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(append(b, tagGossip), m.Txs, signed.Append), nil
}

func (m *Archive) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(append(b, tagArchive), m.Blocks, appendBlock), nil
}

func (m *Archived) AppendBinary(b []byte) ([]byte, error) {
	return appendHash(append(b, tagArchived), m.Last), nil
}

func (m *Load) AppendBinary(b []byte) ([]byte, error) {
	return signed.AppendList(wire.AppendUints(append(b, tagLoad), uint64(m.For)), m.Blocks, appendHash), nil
}

// openMessage reads the messages that only an open network has.
func (d *decoder) openMessage(tag byte) process.Msg {
	switch tag {
	case tagBody:
		return &Body{d.block()}
	case tagGossip:
		return &Gossip{signed.List(d.Decoder, d.transaction)}
	case tagArchive:
		return &Archive{signed.List(d.Decoder, d.block)}
	case tagArchived:
		return &Archived{d.hash()}
	case tagLoad:
		return &Load{For: d.ID(), Blocks: signed.List(d.Decoder, d.hash)}
	}
	return nil
}

// DecodeFromPeer is Decode for what a stranger sends in an open network. It accepts only the kinds that peers exchange,
// and stops at the first item that exceeds a limit. For a kind of a later release, it returns neither a message nor an
// error.
func DecodeFromPeer(b []byte) (process.Msg, error) {
	tag, o := signed.Open(b)
	d := decoder{o}
	var m process.Msg
	switch tag {
	case tagHeaders:
		m = &Headers{signed.List(o, atMost(o, maxHeaders, d.header))}
	case tagLocate:
		m = &Locate{signed.List(o, atMost(o, maxLocator+1, d.hash))} // locateAt may add one.
	case tagFetch:
		m = &Fetch{signed.List(o, atMost(o, maxOpen, d.hash))}
	case tagGossip:
		m = &Gossip{d.openTransactions()}
	case tagBody:
		block := d.blockHead()
		block.Txs = d.openTransactions()
		m = &Body{block}
	default:
		if tag >= tagUnknown {
			return nil, nil
		}
		return nil, fmt.Errorf("nakamoto: peers do not exchange messages with the tag %d", tag)
	}
	return d.Close("nakamoto", m)
}

// openTransactions reads the transactions of a Body or a Gossip.
func (d *decoder) openTransactions() []*Transaction {
	request := atMost(d.Decoder, maxRequests, d.Request)
	return signed.List(d.Decoder, atMost(d.Decoder, maxTxs, func() *Transaction { return d.transactionWith(request) }))
}

// atMost returns a function like read that fails the decoder when it is called more than n times.
func atMost[T any](d *signed.Decoder, n int, read func() T) func() T {
	return func() T {
		n--
		d.Require(n >= 0)
		return read()
	}
}
