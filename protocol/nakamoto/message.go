package nakamoto

import (
	"fmt"
	"math"
	"strings"

	"althing/blocks"
	"althing/process"
	"althing/protocol/internal/signed"
)

// A Transaction is what clients asked of replica By at one time, and signed by it. Life and Number give the
// transactions of a replica one order, and each is executed once. It is void on a chain without the block Since, so
// what relies on committed blocks never runs on a chain that has replaced them.
//
// That of an unregistered miner is by process.Anonymous. It has no signature and no order: Life and Number only make
// it differ from others.
type Transaction struct {
	By           process.ID
	Life, Number uint64
	Since        Place // the last block that By had committed
	Reqs         []process.Request
	Sig          signed.Signature
	Expires      uint64 // if it is anonymous, the height of the last block that may execute it
}

// A Place is a block of a chain.
type Place struct {
	Height uint64
	Hash   blocks.Hash
}

// A Vote is what a miner says of the state after a checkpoint: a block is a vote, and costs what a block costs.
type Vote struct {
	Height uint64 // 0: it has none
	Digest signed.Digest
}

// A Block is a header with its content. The root of the header covers By, Extra, Vote, and each of Txs.
type Block struct {
	Header blocks.Header
	By     process.ID // who sealed it
	Extra  uint32     // varied when all nonces were tried
	Vote   Vote
	Txs    []*Transaction
}

// Template is the block that a replica works on. It arrives with its seal; see process.Sealed.
type Template struct{ Block Block }

// Headers announces blocks: one that is new, or those that follow what a Locate names. Each follows the one before.
type Headers struct{ Headers []blocks.Header }

// Locate asks for the headers after the last of these blocks that the receiver has in its chain.
type Locate struct{ Known []blocks.Hash }

// Fetch asks for the content of blocks.
type Fetch struct{ Blocks []blocks.Hash }

// Content is one block. Its signature is that of the sender, who need not have sealed it.
type Content struct {
	By    process.ID
	Block Block
	Sig   signed.Signature
}

// Relay passes transactions on.
type Relay struct {
	By  process.ID
	Txs []*Transaction
	Sig signed.Signature
}

// Pruned says that the content of the blocks up to a checkpoint is gone at the sender.
type Pruned struct{ Low Place }

// Need asks for the application's state at a checkpoint.
type Need struct{ Height uint64 }

// State comes with the application's state after a checkpoint. It is also a record: the state was loaded.
type State struct {
	By process.ID
	Checkpoint
	Sig signed.Signature
}

// Records on the disk of a replica, besides State.
type (
	// Life is how often the replica began to number its transactions anew.
	Life struct{ Life uint64 }
	// Kept is a block that is linked to the first one by others.
	Kept struct{ Block Block }
	// Settled is the last block that may be committed. It is also a message to oneself: the record is durable.
	Settled struct{ Place }
	// Adrift says that the application holds what is not in the chain, or is behind what others still have: it needs
	// another state. One with Index or fewer entries is good, for Fork is the last block that both chains have.
	Adrift struct {
		Fork  Place
		Index uint64
	}
	// Replay says that the application of a miner in an open network begins again at the genesis block.
	Replay struct{ Settled Place }
	// Snapshot stands for all records before it.
	Snapshot struct {
		Life    uint64
		Adrift  *Adrift // nil: it is not
		Base    Ledger
		Settled Place
		Headers []blocks.Header // of the chain, from the one after the first
		Blocks  []Block         // the last of them
		Beside  []Block         // linked, and not in the chain: it may go on from there
	}
)

// Kind implements process.Msg, like those below.
func (*Transaction) Kind() string { return "Transaction" }

func (*Template) Kind() string { return "Block" }
func (*Headers) Kind() string  { return "Headers" }
func (*Locate) Kind() string   { return "Locate" }
func (*Fetch) Kind() string    { return "Fetch" }
func (*Content) Kind() string  { return "Content" }
func (*Relay) Kind() string    { return "Relay" }
func (*Pruned) Kind() string   { return "Pruned" }
func (*Need) Kind() string     { return "Need" }
func (*State) Kind() string    { return "State" }
func (*Life) Kind() string     { return "Life" }
func (*Kept) Kind() string     { return "Kept" }
func (*Settled) Kind() string  { return "Settled" }
func (*Adrift) Kind() string   { return "Adrift" }
func (*Replay) Kind() string   { return "Replay" }
func (*Snapshot) Kind() string { return "Snapshot" }

// Sign implements process.Signed.
func (t *Transaction) Sign(s process.Signer) process.Msg {
	c := *t
	c.Sig = signed.Sign(s, signed.Unsigned(t, t.Sig))
	return &c
}

// Verify implements process.Signed. A transaction with a request that makes no sense is worth as little as one with a
// forged signature.
func (t *Transaction) Verify(v process.Verifier) bool {
	if !signed.Verify(v, t.By, signed.Unsigned(t, t.Sig), t.Sig) {
		return false
	}
	c, ok := v.(process.Checker)
	return !ok || c.Sensible(t.Reqs)
}

// Sign implements process.Signed.
func (m *Content) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Content) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && signed.VerifyAll(m.Block.Txs, v)
}

// Sign implements process.Signed.
func (m *Relay) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *Relay) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig) && signed.VerifyAll(m.Txs, v)
}

// Bulk implements process.Bulk.
func (*Relay) Bulk() {}

// Sign implements process.Signed.
func (m *State) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = signed.Sign(s, signed.Unsigned(m, m.Sig))
	return &c
}

// Verify implements process.Signed.
func (m *State) Verify(v process.Verifier) bool {
	return signed.Verify(v, m.By, signed.Unsigned(m, m.Sig), m.Sig)
}

// Work implements process.Sealed.
func (m *Template) Work() float64 { return m.Block.Header.Bits.Work().Float64() }

// Seal implements process.Sealed. The nonces of a header are 2^32; Extra has the rest of a try's number.
func (m *Template) Seal(from uint64, tries int) process.Msg {
	for tries > 0 {
		nonce, b := uint32(from), m.Block
		n := min(tries, math.MaxUint32-int(nonce)+1)
		if extra := uint32(from >> 32); extra != b.Extra {
			b.Extra = extra
			b.Header.Root, _ = b.root() // Extra is in the first leaf, so the others repeat nothing more than before
		}
		if b.Header.Nonce = nonce; b.Header.Seal(n) {
			return &Template{b}
		}
		from, tries = from+uint64(n), tries-n
	}
	return nil
}

// short returns the end of a hash as it is shown, where blocks that are easy to seal differ.
func short(h blocks.Hash) string { return h.String()[56:] }

// String is what traces show, like those below.
func (p Place) String() string {
	if p.Hash == (blocks.Hash{}) {
		return ""
	}
	return fmt.Sprintf("%d:%s", p.Height, short(p.Hash))
}

func (t *Transaction) String() string {
	var b strings.Builder
	if t.By == process.Anonymous {
		fmt.Fprintf(&b, "anonymous %x.%d", t.Life, t.Number)
	} else {
		fmt.Fprintf(&b, "%d.%d.%d", t.By, t.Life, t.Number)
	}
	for i := range t.Reqs {
		fmt.Fprintf(&b, " %q", t.Reqs[i].Cmd)
	}
	return b.String()
}

func (b Block) String() string {
	s := fmt.Sprintf("%s after %s by %d", short(b.Header.Hash()), short(b.Header.Previous), b.By)
	if b.Vote.Height > 0 {
		s += fmt.Sprintf(" vote=%d:%v", b.Vote.Height, b.Vote.Digest)
	}
	for _, t := range b.Txs {
		s += " [" + t.String() + "]"
	}
	return s
}

func (m *Template) String() string { return m.Block.String() }
func (m *Content) String() string  { return m.Block.String() }
func (m *Kept) String() string     { return m.Block.String() }
func (m *Settled) String() string  { return m.Place.String() }
func (m *Pruned) String() string   { return m.Low.String() }

func (m *Snapshot) String() string {
	return fmt.Sprintf("of %d blocks, %d with content; life=%d settled=%v", len(m.Headers), len(m.Blocks), m.Life,
		m.Settled)
}

func (m *Headers) String() string {
	names := make([]string, len(m.Headers))
	for i, h := range m.Headers {
		names[i] = short(h.Hash()) + " after " + short(h.Previous)
	}
	return strings.Join(names, ", ")
}

func (m *Locate) String() string { return hashes(m.Known) }
func (m *Fetch) String() string  { return hashes(m.Blocks) }

func hashes(hs []blocks.Hash) string {
	names := make([]string, len(hs))
	for i, h := range hs {
		names[i] = short(h)
	}
	return strings.Join(names, " ")
}
