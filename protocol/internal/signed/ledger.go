package signed

import (
	"bytes"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// CheckpointEvery is the number of slots between two checkpoints. What is not covered by one must be
// kept, and sent to replicas that lack it.
const CheckpointEvery = 16

// largeBatchShare defines a large batch as one that takes more than this part of a frame. The others of one checkpoint
// interval take two frames at most.
const largeBatchShare = CheckpointEvery / 2

// A Checkpoint is what a replica has after a slot.
type Checkpoint struct {
	Summary Summary
	Content []byte // digest of the application's state; see process.Certified
}

// Digest is what replicas certify.
func (c *Checkpoint) Digest() Digest { return Hash("checkpoint", c.Append(nil)) }

// Append appends the form on the wire.
func (c *Checkpoint) Append(b []byte) []byte { return wire.AppendBytes(c.Summary.Append(b), c.Content) }

// A State is a checkpoint with its certificate. The application's state comes with it, unless it only answers an
// outdated Checkpoint vote. It is also a record: the last stable checkpoint.
type State struct {
	By    process.ID
	Proof *Certificate
	Checkpoint
	Sig Signature
}

// Kind implements process.Msg.
func (*State) Kind() string { return "State" }

// Append appends the form on the wire.
func (m *State) Append(b []byte) []byte {
	return wire.AppendBytes(m.Checkpoint.Append(m.Proof.Append(wire.AppendUints(b, uint64(m.By)))), m.Sig)
}

func (m *State) signed() Digest {
	c := *m
	c.Sig = nil
	return Hash("state", c.Append(nil))
}

// proven reports whether a quorum of g has signed the checkpoint.
func (m *State) proven(g Group) bool {
	return m.Proof.N == m.Summary.N && m.Proof.Digest == m.Checkpoint.Digest() && g.Valid(m.Proof, Stable)
}

// Sign implements process.Signed.
func (m *State) Sign(s process.Signer) process.Msg {
	c := *m
	c.Sig = Sign(s, c.signed())
	return &c
}

// Verify implements process.Signed.
func (m *State) Verify(v process.Verifier) bool {
	return Verify(v, m.By, m.signed(), m.Sig) && m.Proof.Verify(v)
}

// A Ledger is what this replica has executed, and its checkpoints. Base, Stable and Marks are part of
// what a protocol saves; the rest is volatile.
type Ledger struct {
	Last process.ID // the highest that any replica had; at least that of the group

	Base   Summary      // the application's durable state contains all slots up to here
	Stable *State       // the last checkpoint that a quorum signed; nil: none yet
	Marks  []Checkpoint // later ones that this replica has signed

	group   Group   // whose batches these are
	At      Summary // executed up to here
	applied uint64  // last index handed to the application, which may be ahead of At
	safe    uint64  // last index that the application has durably

	// See checkpoint.go.
	votes []heldVote   // for checkpoints that are not stable, in the order received
	late  []process.ID // once: it has sent an outdated vote; twice: it was answered since the last heartbeat
	asked []Summary    // whose Certified is to come
	kept  []uint64     // indexes of the states that the host has for others
	idle  uint64       // heartbeats for which a checkpoint at At has been needed, up to stallBeats

	recovered bool // the certificate of Stable is from the disk, and may be unverifiable
}

// StableN returns the slot of the last stable checkpoint.
func (l *Ledger) StableN() uint64 {
	if l.Stable == nil {
		return 0
	}
	return l.Stable.Summary.N
}

// Low returns the slot up to which this replica needs no batches any more.
func (l *Ledger) Low() uint64 { return min(l.StableN(), l.Base.N) }

// Applied returns the last index handed to the application.
func (l *Ledger) Applied() uint64 { return l.applied }

// Durable returns the last index that the application has durably.
func (l *Ledger) Durable() uint64 { return l.safe }

// Start begins with what the application holds. What it has beyond Base, slots that are executed
// again tell. On the first start of a replica, Base becomes the state that the group is founded with,
// and is to be saved.
func (l *Ledger) Start(s *process.State, first bool) {
	if l.group = s.Group.Voters; len(l.group) > 0 {
		l.Last = max(l.Last, slices.Max(l.group))
	}
	if first {
		l.Base.Index = s.Index
	}
	s.Rest(l.Base.Index)
	l.At, l.applied, l.safe = l.Base, s.Index, s.Index
	l.recovered = l.Stable != nil
	l.trim()
	l.Marks = slices.DeleteFunc(l.Marks, func(m Checkpoint) bool { return m.Summary.N > l.At.N })
}

// Ahead notes up to where the application has the entries from elsewhere, and up to where it has them durably.
func (l *Ledger) Ahead(applied, durable uint64) {
	l.applied, l.safe = max(l.applied, applied), max(l.safe, durable)
}

// Execute hands the batch of the next slot to the application, and answers the reads that came with
// bundles of this replica. At a checkpoint it asks for the digest of the application's state.
func (l *Ledger) Execute(batch []*Bundle, p *Pool, out *process.Output) {
	type served struct {
		reads []process.Request
		index uint64
	}
	var serve []served
	next, es := l.At.Next(batch, l.group, l.Last, func(o Outcome) {
		if o.By == p.Self && o.Why != 0 {
			out.Refuse(o.Reqs, o.Why, 0)
		}
		serve = append(serve, served{p.executed(o.Bundle), o.Index})
	})
	l.At = next
	l.progress()
	for len(es) > 0 && es[0].Index <= l.applied {
		es = es[1:] // the application has it from an earlier life, or from another replica
	}
	out.Commit(es)
	l.applied = max(l.applied, next.Index)
	for _, s := range serve {
		out.Serve(s.reads, s.index)
	}
	// Batches are kept until a checkpoint is stable, so a large one does not wait for the next regular checkpoint.
	if next.N%CheckpointEvery == 0 || EncodedSize(batch) > p.Limits.Frame()/largeBatchShare {
		l.Mark(out)
	}
}

// Over reports whether the group has decided to become another. The entry that says so is the last one.
func (l *Ledger) Over() bool { return l.At.over }

// trailingBytes bounds the batches that Compact leaves of those that are durable, however few requests they are: each
// checkpoint writes them again, and the group waits for that.
const trailingBytes = 8 << 20

// Compact takes in what the application has durably, but for the last trailing requests. batch returns that of an
// executed slot. It returns true when Base has grown: the slots up to Low can go.
func (l *Ledger) Compact(s *process.State, trailing uint64, batch func(n uint64) []*Bundle) bool {
	l.safe = max(l.safe, s.Index)
	var durable []Summary
	size := 0
	for at := l.Base; at.N < l.At.N; {
		b := batch(at.N + 1)
		if at, _ = at.Next(b, l.group, l.Last, nil); at.Index > s.Index {
			break
		}
		durable, size = append(durable, at), size+EncodedSize(b)
	}
	began := l.Base.N
	for _, next := range durable {
		if next.Index+trailing > s.Index && size <= trailingBytes {
			break
		}
		l.Base, size = next, size-EncodedSize(batch(next.N))
	}
	return l.Base.N > began
}

// Describes reports whether s is the application's state at the checkpoint.
func (c *Checkpoint) Describes(s *process.State) bool {
	return s != nil && s.Index == c.Summary.Index && bytes.Equal(s.Digest, c.Content)
}

// Load skips to the checkpoint of m, if this replica is behind it. That needs the state that came with m, unless the
// application is ahead of the log and has the checkpoint durably. It returns true if it did: Base, Stable and Marks are
// to be saved, and all slots up to Low can go.
func (l *Ledger) Load(m *State, s *process.State, g Group, p *Pool, out *process.Output) bool {
	if s == nil && l.safe <= l.At.Index || m.Summary.N <= l.At.N || !m.proven(g) {
		return false
	}
	if m.Describes(s) && s.Index >= l.applied {
		out.LoadState()
		l.applied, l.safe = s.Index, s.Index
	}
	if l.safe < m.Summary.Index {
		return false
	}
	l.At, l.Base, l.Stable, l.recovered = m.Summary, m.Summary, m, false
	l.progress()
	p.forget(&l.At)
	l.trim()
	return true
}

// Clone returns an independent copy.
func (l *Ledger) Clone() Ledger {
	c := *l
	c.Marks, c.votes, c.asked = slices.Clone(l.Marks), slices.Clone(l.votes), slices.Clone(l.asked)
	c.late = slices.Clone(l.late)
	return c
}

// AppendState appends what is volatile, in one canonical form.
func (l *Ledger) AppendState(b []byte) []byte {
	b = AppendList(wire.AppendUints(l.At.Append(b), l.applied, l.safe), l.votes, Append)
	b = append(b, wire.Flag(l.recovered, 1))
	b = AppendList(b, l.asked, func(b []byte, s Summary) []byte { return s.Append(b) })
	b = AppendList(b, l.late, func(b []byte, id process.ID) []byte { return wire.AppendUints(b, uint64(id)) })
	return wire.AppendUints(wire.AppendUints(b, l.idle), l.kept...)
}
