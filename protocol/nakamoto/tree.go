package nakamoto

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"

	"althing/blocks"
	"althing/internal/wire"
	"althing/protocol/internal/signed"
)

// A node is a block that a replica knows: its header, and its content if that has come.
type node struct {
	Place
	header blocks.Header
	work   blocks.Number // of the chain up to here
	opened uint32        // the time of the first sealed block of the chain
	block  *Block        // nil: it has not come, or is pruned
	linked bool          // all blocks up to here have come; see also Adrift
	later  uint64        // no peer had the content: it is not asked for before this tick
}

// A tree is all blocks that a replica knows. Nodes are values, so that a copy shares nothing that changes.
type tree struct {
	nodes    map[blocks.Hash]node
	chain    []blocks.Hash // from the first block to the best linked one, by height
	path     []blocks.Hash // not linked yet: those that lead to the block with the most work, in order
	ticks    uint64
	first    blocks.Bits // the target of the first sealed block
	interval time.Duration
}

// rule is what the root of the first block begins with. The two settings follow that all replicas have in common.
const rule = "althing nakamoto"

// Rules returns the settings of the chain that begins with a header; ok is false if it is not one of this protocol.
func Rules(first *blocks.Header) (interval time.Duration, effort uint64, ok bool) {
	root, rest := string(first.Root[:]), first.Root[len(rule):]
	if !strings.HasPrefix(root, rule) && !strings.HasPrefix(root, openRule) || first.Previous != (blocks.Hash{}) {
		return 0, 0, false
	}
	return time.Duration(binary.BigEndian.Uint64(rest)), binary.BigEndian.Uint64(rest[8:]), true
}

// Target returns the bits of the block after last, which has a height, in a chain with these first two headers.
func Target(first, second, last *blocks.Header, height int) blocks.Bits {
	interval, effort, _ := Rules(first)
	if height == 0 {
		return bitsOf(effort)
	}
	return schedule(second.Time, interval, bitsOf(effort), uint64(height), last.Time)
}

// newTree returns the tree with the first block. It has no content, and is the same for all replicas with the same
// rules. prefix is rule, or has its length.
func newTree(prefix []byte, effort uint64, interval time.Duration) tree {
	h := blocks.Header{Version: 1, Bits: blocks.Compact(easiest)}
	settings := binary.BigEndian.AppendUint64(prefix, uint64(interval))
	copy(h.Root[:], binary.BigEndian.AppendUint64(settings, effort))
	h.Seal(math.MaxUint16) // each try is good with half the probability
	n := node{Place: Place{0, h.Hash()}, header: h, linked: true}
	return tree{nodes: map[blocks.Hash]node{n.Hash: n}, chain: []blocks.Hash{n.Hash}, first: bitsOf(effort),
		interval: interval}
}

// bitsOf returns the target that takes so many tries on average.
func bitsOf(effort uint64) blocks.Bits {
	var target blocks.Number
	var rest uint64
	for i := 3; i >= 0; i-- { // 2^256 divided by effort, but for the last digit
		target[i], rest = bits.Div64(rest, math.MaxUint64, max(effort, 2))
	}
	if easiest.Less(target) {
		target = easiest
	}
	return blocks.Compact(target)
}

func (t *tree) tip() node { return t.nodes[t.chain[len(t.chain)-1]] }

// has reports whether a place is in the chain.
func (t *tree) has(p Place) bool {
	return p.Height < uint64(len(t.chain)) && t.chain[p.Height] == p.Hash
}

// at returns the block of the chain at a height.
func (t *tree) at(height uint64) node { return t.nodes[t.chain[height]] }

// bits returns the target of the block after n.
func (t *tree) bits(n *node) blocks.Bits {
	if n.Height == 0 {
		return t.first
	}
	return schedule(n.opened, t.interval, t.first, n.Height, n.header.Time)
}

// schedule returns the target of the block after one that has a height and a time. The plan counts from the first
// sealed block, in seconds, so that intervals may be shorter than one.
func schedule(opened uint32, interval time.Duration, first blocks.Bits, height uint64, time uint32) blocks.Bits {
	seconds := func(intervals uint64) uint32 {
		return uint32(min(intervals*uint64(interval.Milliseconds())/1000, math.MaxUint32/2))
	}
	plan := blocks.Schedule{Anchor: first, Begin: opened - 1, Interval: 1, HalfLife: max(seconds(retargetAfter), 1),
		Limit: easiest}
	return plan.Next(seconds(height-1), time)
}

// median returns the median time of n and the blocks before it: that of the next one must be later.
func (t *tree) median(n node) uint32 {
	times := []uint32{n.header.Time}
	for n.Height > 1 && len(times) < blocks.MedianSpan {
		n = t.nodes[n.header.Previous]
		times = append(times, n.header.Time)
	}
	return blocks.MedianTime(times)
}

// latest returns the latest time that a new block may have.
func (t *tree) latest(date int64) int64 {
	return date + max(maxAhead, int64(maxEarly*t.interval/time.Second))
}

// add takes in a header after a known one. It returns false if the header breaks a rule. date is 0 if nobody knows it.
func (t *tree) add(h blocks.Header, date int64) (n node, ok bool) {
	parent, known := t.nodes[h.Previous]
	if !known || h.Bits != t.bits(&parent) || !h.Sealed() || h.Time <= t.median(parent) ||
		date != 0 && int64(h.Time) > t.latest(date) {
		return node{}, false
	}
	return t.insert(h, parent), true
}

func (t *tree) insert(h blocks.Header, parent node) node {
	n := node{Place: Place{parent.Height + 1, h.Hash()}, header: h, work: parent.work.Add(h.Bits.Work()),
		opened: parent.opened}
	if n.Height == 1 {
		n.opened = h.Time
	}
	t.nodes[n.Hash] = n
	return n
}

// lead makes n the end of the chain.
func (t *tree) lead(n node) {
	var new []blocks.Hash
	for m := n; !t.has(m.Place); m = t.nodes[m.header.Previous] {
		new = append(new, m.Hash)
	}
	slices.Reverse(new)
	t.chain = append(t.chain[:n.Height+1-uint64(len(new))], new...)
}

// fork returns the height of the last block that p shares with the chain.
func (t *tree) fork(p Place) uint64 {
	for n := t.nodes[p.Hash]; ; n = t.nodes[n.header.Previous] {
		if t.has(n.Place) {
			return n.Height
		}
	}
}

// maxSide bounds the blocks beside the chain: their headers may cost next to nothing. Those of the branches with the
// least work go first, so a flood drives itself out. A chain that left this one more blocks ago cannot be followed.
const maxSide = 10_000

// prune drops at least a tenth of the blocks beside the chain if there are too many. Those that path names stay.
func (t *tree) prune() {
	if len(t.nodes)-len(t.chain)-len(t.path) <= maxSide {
		return
	}
	var side []node
	for _, n := range t.nodes {
		if !t.has(n.Place) {
			side = append(side, n)
		}
	}
	slices.SortFunc(side, func(a, b node) int { return cmp.Compare(b.Height, a.Height) })
	best := map[blocks.Hash]blocks.Number{} // the most work of a branch that a block is in
	raise := func(h blocks.Hash, to blocks.Number) {
		if best[h].Less(to) {
			best[h] = to
		}
	}
	for _, n := range side {
		raise(n.Hash, n.work)
		raise(n.header.Previous, best[n.Hash])
	}
	slices.SortFunc(side, func(a, b node) int { return best[a.Hash].Cmp(best[b.Hash]) })
	limit, keep := best[side[len(side)/10].Hash], map[blocks.Hash]bool{}
	for _, h := range t.path {
		keep[h] = true
	}
	for _, n := range side {
		if !limit.Less(best[n.Hash]) && !keep[n.Hash] {
			delete(t.nodes, n.Hash)
		}
	}
}

// forgetBranchesBelow drops the branches that leave the chain before a height. path must be empty.
func (t *tree) forgetBranchesBelow(height uint64) {
	var side []node
	for _, n := range t.nodes {
		if !t.has(n.Place) {
			side = append(side, n)
		}
	}
	slices.SortFunc(side, func(a, b node) int { return cmp.Compare(a.Height, b.Height) })
	for _, n := range side {
		if _, known := t.nodes[n.header.Previous]; !known || n.Height <= height {
			delete(t.nodes, n.Hash)
		}
	}
}

// withheldFor is how many ticks a branch is left alone whose content nobody has. Whoever seals blocks and withholds
// them could else keep others from each other's blocks.
const withheldFor = 32

// giveUp turns to other branches.
func (t *tree) giveUp() {
	n := t.nodes[t.path[0]]
	n.later = t.ticks + withheldFor
	t.nodes[n.Hash], t.path = n, nil
}

// beside returns the linked blocks that are not in the chain, each after the one before it.
func (t *tree) beside() (all []node) {
	for _, n := range t.nodes {
		if n.linked && n.block != nil && !t.has(n.Place) {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b node) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), bytes.Compare(a.Hash[:], b.Hash[:]))
	})
	return all
}

// goal returns the block with the most work whose content is here or wanted.
func (t *tree) goal() node {
	if len(t.path) > 0 {
		return t.nodes[t.path[len(t.path)-1]]
	}
	return t.tip()
}

// onPath reports whether the content of a block is wanted.
func (t *tree) onPath(n node) bool {
	if len(t.path) == 0 {
		return false
	}
	i := n.Height - t.nodes[t.path[0]].Height
	return i < uint64(len(t.path)) && t.path[i] == n.Hash
}

// aim has the contents fetched that lead to n, if no other block that is known has more work.
func (t *tree) aim(n node) {
	goal := t.goal()
	if !goal.work.Less(n.work) {
		return
	}
	var path []blocks.Hash
	for ; !n.linked; n = t.nodes[n.header.Previous] {
		if n.Hash == goal.Hash {
			slices.Reverse(path)
			t.path = append(t.path, path...)
			return
		}
		path = append(path, n.Hash)
	}
	if first := path[len(path)-1]; t.nodes[first].later <= t.ticks {
		slices.Reverse(path)
		t.path = path
	}
}

// clone returns an independent copy; the contents are shared.
func (t *tree) clone() tree {
	c := *t
	c.nodes, c.chain, c.path = maps.Clone(t.nodes), slices.Clone(t.chain), slices.Clone(t.path)
	return c
}

func (t *tree) appendState(b []byte) []byte {
	all := make([]node, 0, len(t.nodes))
	for _, n := range t.nodes {
		all = append(all, n)
	}
	slices.SortFunc(all, func(a, b node) int { return bytes.Compare(a.Hash[:], b.Hash[:]) })
	for _, n := range all {
		b = append(append(b, n.Hash[:]...), wire.Flag(n.linked, 1)|wire.Flag(n.block != nil, 2))
		b = wire.AppendUints(b, n.later)
	}
	tip := t.tip()
	b = wire.AppendUints(b, t.ticks)
	return signed.AppendList(append(b, tip.Hash[:]...), t.path, appendHash)
}
