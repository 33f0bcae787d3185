package headers

import (
	"errors"
	"fmt"
	"time"

	"althing/blocks"
)

// A Violation is the first header that breaks a rule.
type Violation struct {
	Height int
	Hash   blocks.Hash
	Rule   string // as Bitcoin Core's log calls it
	Text   string
}

// Error names the header and the rule.
func (v *Violation) Error() string {
	return fmt.Sprintf("block %d (%v) breaks the rule %s: %s", v.Height, v.Hash, v.Rule, v.Text)
}

// ErrDescending tells that each header is followed by the one before it.
var ErrDescending = errors.New("the headers are in descending order: turn them around, with tac or with jq reverse")

// A Chain is as many headers as were added, each of which follows from those before it.
type Chain struct {
	Begin  int           // the height of the first header
	Next   int           // the height of the next one
	Last   blocks.Header // zero if there is none
	Hash   blocks.Hash   // of the last one
	Work   blocks.Number // of all together
	Strict int           // the height from which on each target follows from the headers before it
	// Anchored says that the chain has or continues a known block of the network. If it is false, the headers keep
	// the network's rules, but may be of another chain.
	Anchored bool

	network *Network
	now     uint32
	times   []uint32         // of the last headers
	first   [2]blocks.Header // of the chain
	opening blocks.Header    // of the window, if it is known
	opened  bool
	usual   blocks.Bits // the target without the exceptions of a test network; 0 if it is not known
	bits    blocks.Bits // of the last header, with its target and work
	target  blocks.Number
	work    blocks.Number
}

// New returns the chain of a network that begins at a height. A time of now that is not zero is that of a clock: a
// block may be two hours ahead of it.
func New(n *Network, height int, now uint32) *Chain {
	c := &Chain{Begin: height, Next: height, network: n, now: now}
	if height > 0 {
		c.Strict = height + 1
	}
	return c
}

// Add appends a header. The error is a *Violation, or ErrDescending.
func (c *Chain) Add(h *blocks.Header) error {
	hash := h.Hash()
	if rule, text := c.broken(h, hash); rule != "" {
		if c.Next > c.Begin && hash == c.Last.Previous {
			return ErrDescending
		}
		return &Violation{Height: c.Next, Hash: hash, Rule: rule, Text: text}
	}
	if _, known := c.network.hashAt(c.Next); c.Next == 0 || known {
		c.Anchored = true
	} else if c.Next == c.Begin {
		_, c.Anchored = c.network.hashAt(c.Next - 1)
	}
	if i := c.Next - c.Begin; i < len(c.first) {
		c.first[i] = *h
	}
	if c.Next%window == 0 {
		c.opening, c.opened = *h, true
	}
	if c.Next%window == 0 || h.Bits != blocks.Compact(c.network.Limit) {
		c.usual = h.Bits
	}
	if len(c.times) == blocks.MedianSpan {
		copy(c.times, c.times[1:])
		c.times = c.times[:blocks.MedianSpan-1]
	}
	c.times = append(c.times, h.Time)
	c.Work = c.Work.Add(c.work)
	c.Last, c.Hash = *h, hash
	c.Next++
	return nil
}

// broken returns the first rule that a header breaks, in the order in which Bitcoin Core looks.
func (c *Chain) broken(h *blocks.Header, hash blocks.Hash) (rule, text string) {
	parent, known := c.Hash, true
	if c.Next == c.Begin {
		parent, known = c.network.hashAt(c.Next - 1)
	}
	if known && h.Previous != parent {
		return "prev-blk-not-found", fmt.Sprintf("it names %v as the block before it, which is %v", h.Previous, parent)
	}
	if c.Next == 0 && c.network.First != (blocks.Hash{}) && hash != c.network.First {
		return "genesis", fmt.Sprintf("%s begins with %v", c.network.Name, c.network.First)
	}
	if h.Bits != c.bits {
		target, err := h.Bits.Within(c.network.Limit)
		if err != nil {
			return "high-hash", fmt.Sprintf("its bits are %v: %v", h.Bits, err)
		}
		c.bits, c.target, c.work = h.Bits, target, blocks.Work(target)
	}
	if !blocks.Seals(hash, c.target) {
		return "high-hash", fmt.Sprintf("its hash is above its target, %v", c.target)
	}
	if text = c.wrongTarget(h); text != "" {
		return "bad-diffbits", text
	}
	if want, known := c.network.hashAt(c.Next); known && hash != want {
		return "checkpoint mismatch", fmt.Sprintf("%s has %v at this height", c.network.Name, want)
	}
	return c.wrongTime(h)
}

// wrongTime returns the rule about times or versions that a header breaks.
func (c *Chain) wrongTime(h *blocks.Header) (rule, text string) {
	if c.Begin == 0 && c.Next > 0 || len(c.times) == blocks.MedianSpan {
		if median := blocks.MedianTime(c.times); h.Time <= median {
			return "time-too-old", fmt.Sprintf("its time is %s, and the median of the blocks before it %s",
				clock(h.Time), clock(median))
		}
	}
	if c.network.BIP94 && c.Next > c.Begin && c.Next%window == 0 && int64(h.Time) < int64(c.Last.Time)-mostWarp {
		return "time-timewarp-attack", fmt.Sprintf("its time is %s, more than 10 minutes before that of the block "+
			"before it, %s", clock(h.Time), clock(c.Last.Time))
	}
	if c.now != 0 && int64(h.Time) > int64(c.now)+mostAhead {
		return "time-too-new", fmt.Sprintf("its time is %s, more than two hours ahead of this machine's clock",
			clock(h.Time))
	}
	for i, from := range c.network.Versions {
		if least := int32(i + 2); from > 0 && c.Next >= from && h.Version < least {
			return "bad-version", fmt.Sprintf("its version is %d; since block %d it is at least %d", h.Version, from,
				least)
		}
	}
	return "", ""
}

func clock(t uint32) string { return time.Unix(int64(t), 0).UTC().Format(time.RFC3339) }

// wrongTarget returns what is wrong with the target of a header. Without a whole window before it, the target may be
// any within the factor of four.
func (c *Chain) wrongTarget(h *blocks.Header) string {
	if c.Next == c.Begin { // there is nothing from which it would follow
		return ""
	}
	n := c.network
	easiest := blocks.Compact(n.Limit)
	want := c.Last.Bits
	switch {
	case n.Fixed:
	case n.Target != nil && c.Begin > 0: // it is not known from when the plan counts
		c.Strict = c.Next + 1
		return ""
	case n.Target != nil:
		want = n.Target(&c.first[0], &c.first[1], &c.Last, c.Next-1)
	case c.Next%window == 0 && c.opened:
		old := want
		if n.BIP94 {
			old = c.opening.Bits
		}
		want = blocks.Retarget(old, c.opening.Time, c.Last.Time, timespan, n.Limit)
	case c.Next%window == 0:
		c.Strict = c.Next + 1
		return c.leap(h)
	case n.Lenient && int64(h.Time) > int64(c.Last.Time)+slack:
		want = easiest
	case n.Lenient && c.usual == 0: // the file begins among exceptions
		c.Strict = c.Next + 1
		return ""
	case n.Lenient:
		want = c.usual
	}
	if h.Bits != want {
		return fmt.Sprintf("its bits are %v, and should be %v", h.Bits, want)
	}
	return ""
}

// leap returns what is wrong with a new target whose window is not known.
func (c *Chain) leap(h *blocks.Header) string {
	if c.network.Lenient {
		return ""
	}
	hardest := blocks.Retarget(c.Last.Bits, 0, 0, timespan, c.network.Limit)
	easiest := blocks.Retarget(c.Last.Bits, 0, 4*timespan, timespan, c.network.Limit)
	low, _ := hardest.Target()
	high, _ := easiest.Target()
	if c.target.Less(low) || high.Less(c.target) {
		return fmt.Sprintf("its bits are %v, and may be from %v to %v", h.Bits, hardest, easiest)
	}
	return ""
}
