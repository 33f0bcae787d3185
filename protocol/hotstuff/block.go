package hotstuff

import (
	"cmp"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// A Block has a batch of requests, and a place after another block. All of it is part of its digest.
type Block struct {
	Round    uint64
	N        uint64              // its place in the chain, from 1: its slot, once it is decided
	Parent   *Certificate        // of the block before it
	Timeouts *TimeoutCertificate // of the round before; nil if Parent is of that round
	Epoch    uint64              // the round after the last one that was lost
	Line     []process.ID        // the order in which replicas lead from Round on; the first proposed the block
	Batch    []*Bundle

	sum Digest // zero if it was not computed yet
}

// A TimeoutCertificate proves that a quorum ended a round without a certificate.
type TimeoutCertificate struct {
	Round uint64
	Votes []TimeoutVote // ascending by replica
}

// A TimeoutVote is that of one replica.
type TimeoutVote struct {
	By   process.ID
	High uint64 // round of the highest certificate that it had seen
	Sig  Signature
}

// first certifies what is before the first block.
var first = &Certificate{Phase: signed.Endorse}

func (b *Block) hash() Digest {
	if b.Round == 0 {
		return Digest{} // it is before the first block
	}
	d := signed.DigestOf(b.Batch)
	return signed.Hash("block", append(appendHeader(nil, b), d[:]...))
}

// digest does not store what it computes: several goroutines may have the block.
func (b *Block) digest() Digest {
	if b.sum == (Digest{}) {
		return b.hash()
	}
	return b.sum
}

// unpadded returns the block without overlong signatures of bundles. The digest does not cover these signatures, and
// nobody verifies them once the block is certified, so the sender of Blocks could use them to fill the frame.
func (b *Block) unpadded() *Block {
	c := *b
	c.Batch = signed.Unpadded(b.Batch)
	return &c
}

// high returns the round of the highest certificate that one of the quorum had seen.
func (t *TimeoutCertificate) high() (round uint64) {
	for _, v := range t.Votes {
		round = max(round, v.High)
	}
	return round
}

// ended returns the round that a certificate, or a later TimeoutCertificate, has ended.
func ended(c *Certificate, t *TimeoutCertificate) uint64 {
	if t == nil {
		return c.View
	}
	return max(c.View, t.Round)
}

// front returns how many replicas take turns while no round is lost. The others, 2f, are those that
// cost a round last.
func (r *HotStuff) front() int { return len(r.group) - 2*r.group.Faults() }

// turn returns the i-th replica, from 0, in the line for a round after block b, if the rounds between
// them were lost. The leader of b goes to the end of the front. A lost round is the fault of its leader
// or of the next one, who was to collect the votes: both go to the end of the line.
func (r *HotStuff) turn(b *Block, round uint64, i int) process.ID {
	n, front := uint64(len(b.Line)), min(r.front(), len(b.Line))
	if n == 0 {
		return 0
	}
	lost := (round - b.Round - 1) % n
	at := int((uint64(i) + 2*lost) % n)
	if at < front {
		at = (at + 1) % front
	}
	return b.Line[at]
}

// line returns the whole line for a round after block b.
func (r *HotStuff) line(b *Block, round uint64) (line []process.ID) {
	for i := range b.Line {
		line = append(line, r.turn(b, round, i))
	}
	return line
}

// follows reports whether b says of epoch and line what follows from the block before it.
func (r *HotStuff) follows(b, parent *Block) bool {
	return b.Epoch == r.epochAfter(parent, b.Timeouts) && slices.Equal(b.Line, r.line(parent, b.Round))
}

// epochAfter returns the epoch of a block that follows parent, and timeouts if they are not nil.
func (r *HotStuff) epochAfter(parent *Block, t *TimeoutCertificate) uint64 {
	if t == nil {
		return parent.Epoch
	}
	return t.Round + 1
}

// speaker returns one of the replicas that take turns after block b: the same until a round is lost.
func (r *HotStuff) speaker(b *Block) process.ID {
	if len(b.Line) == 0 {
		return 0
	}
	return slices.Min(b.Line[:r.front()])
}

// certified reports whether c has the votes of a quorum for a block, or is for what is before the first.
func (r *HotStuff) certified(c *Certificate) bool {
	if c.View == 0 {
		return c.Phase == signed.Endorse && c.N == 0 && c.Digest == Digest{} && len(c.Votes) == 0
	}
	return c.N > 0 && r.group.Valid(c, signed.Endorse)
}

// ends reports whether c and t end a round together: t, if there is one, is later than c, and nobody in
// it had seen a higher certificate than c.
func (r *HotStuff) ends(c *Certificate, t *TimeoutCertificate) bool {
	if !r.certified(c) {
		return false
	}
	if t == nil {
		return true
	}
	for i, v := range t.Votes {
		if !r.group.Has(v.By) || i > 0 && t.Votes[i-1].By >= v.By {
			return false
		}
	}
	return t.Round > c.View && c.View >= t.high() && len(t.Votes) >= r.group.Quorum()
}

// valid checks what signatures do not show. The rule that keeps what is decided is in ends: a block
// after a lost round follows the highest certificate that a quorum had seen when it ended the round.
func (r *HotStuff) valid(b *Block) bool {
	return r.ends(b.Parent, b.Timeouts) && b.Round == ended(b.Parent, b.Timeouts)+1 && b.N == b.Parent.N+1 &&
		len(b.Line) == len(r.group) && signed.Sensible(b.Batch, r.group) && r.pool.Limits.Fits(b.Batch)
}

// last returns the slot of the last decided block.
func (r *HotStuff) last() uint64 { return r.low + uint64(len(r.decided)) - 1 }

// head returns the last decided block.
func (r *HotStuff) head() *Block { return r.decided[len(r.decided)-1] }

// block returns the block that c certifies, or nil if this replica lacks it.
func (r *HotStuff) block(c *Certificate) *Block {
	if c.N <= r.last() {
		if c.N < r.low || len(r.decided[c.N-r.low].Line) == 0 || r.decided[c.N-r.low].digest() != c.Digest {
			return nil
		}
		return r.decided[c.N-r.low]
	}
	if i, found := r.find(c.View, c.Digest); found {
		return r.open[i]
	}
	return nil
}

// find returns where an open block is, or would be.
func (r *HotStuff) find(round uint64, d Digest) (int, bool) {
	return slices.BinarySearchFunc(r.open, d, func(b *Block, d Digest) int {
		sum := b.digest()
		return cmp.Or(cmp.Compare(b.Round, round), slices.Compare(sum[:], d[:]))
	})
}

// insert takes in a block, if it is news: among those that are not decided, or as the one before the
// first slot that this replica has.
func (r *HotStuff) insert(b *Block) bool {
	if b.N == r.low && len(r.decided[0].Line) == 0 {
		r.decided[0] = b
		return true
	}
	i, found := r.find(b.Round, b.digest())
	if found || b.N <= r.last() {
		return false
	}
	r.open = slices.Insert(r.open, i, b)
	return true
}

// path returns the blocks after the last decided one up to the one that c certifies, or nil if this replica lacks one
// of them. A replica that catches up asks several times for each message, so it counts its blocks before it searches.
func (r *HotStuff) path(c *Certificate) (blocks []*Block) {
	if c.N > r.last()+uint64(len(r.open)) {
		return nil
	}
	for c.N > r.last() {
		b := r.block(c)
		if b == nil {
			return nil
		}
		blocks, c = append(blocks, b), b.Parent
	}
	slices.Reverse(blocks)
	return blocks
}

// decide finds blocks that are decided: a block with its certificate, and a child of the very next round
// that has one too, decide it and all before it.
func (r *HotStuff) decide() {
	r.decideBy(r.high)
	if r.path(r.high) != nil {
		return
	}
	for i := 0; i < len(r.open); i++ { // some are on their way: those before the gap need not wait
		if b, last := r.open[i], r.last(); b.N <= last+maxAhead {
			if r.decideBy(b.Parent); r.last() > last {
				i = -1 // open was pruned
			}
		}
	}
}

// maxAhead bounds how far after the last decided block decide looks for other certificates than high: a replica that
// catches up may have thousands of open blocks.
const maxAhead = 8

// decideBy finds the decided blocks among the one that c certifies and those before it.
func (r *HotStuff) decideBy(c *Certificate) {
	for c.N > r.last()+1 {
		b := r.block(c)
		if b == nil {
			return
		}
		if b.Round != b.Parent.View+1 {
			c = b.Parent
			continue
		}
		if blocks := r.path(b.Parent); blocks != nil {
			r.decided = append(r.decided, blocks...)
			r.prune()
		}
		return
	}
}

// prune drops the open blocks that cannot be decided any more: what follows the last decided block is of
// a later round.
func (r *HotStuff) prune() {
	r.open = slices.DeleteFunc(r.open, func(b *Block) bool {
		return b.N <= r.last() || b.Round <= r.head().Round
	})
}
