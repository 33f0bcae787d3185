package nakamoto

import (
	"cmp"
	"math"
	"slices"

	"althing/blocks"
	"althing/process"
)

// recent returns what the chain leads to, also the blocks that are not committed. A replica that is adrift cannot tell,
// nor can one that reloads.
func (r *Nakamoto) recent() *Ledger {
	l := r.ledger.copy()
	if r.adrift != nil || r.reloading() {
		return &l
	}
	for height := l.Height + 1; height < uint64(len(r.chain)); height++ {
		n := r.at(height)
		for _, t := range n.block.Txs {
			if l.take(t, r.has) {
				l.Index += uint64(max(len(t.Reqs), 1))
			}
		}
		l.Place = n.Place
	}
	return &l
}

// setDate records an input's date. After a pause of all replicas, one block with the true date would put the chain
// so far behind its schedule that the next ones cost nothing, and come faster than they spread. So the time of new
// blocks goes on from where it was, and runs twice as fast until it has reached the date.
func (r *Nakamoto) setDate(in *process.Input) {
	if in.Kind == process.Start {
		r.date, r.lag = int64(r.tip().header.Time), 0 // the first block has no time
	}
	pause := max(maxAhead, int64(retargetAfter*r.cfg.Interval.Seconds()))
	if passed := in.Date - r.date; passed > pause && r.date != 0 {
		r.lag += passed
	} else if passed > 0 {
		r.lag = max(0, r.lag-passed)
	}
	r.date = in.Date
}

// mine has a block sealed after the last one of the chain, with what waits.
func (r *Nakamoto) mine(out *process.Output) {
	tip, ok := r.parent()
	if !ok {
		r.mining, r.stale = false, false
		return
	}
	r.lag = max(0, min(r.lag, r.date-int64(tip.header.Time))) // others may have gone on meanwhile
	time := max(int64(r.median(tip))+1, r.date-r.lag)
	if r.mining, r.stale = false, false; r.date != 0 && time > r.latest(r.date) || time > math.MaxUint32 {
		return // blocks came faster than seconds: a later tick tries again
	}
	b := Block{By: r.cfg.Self, Vote: r.vote(), Txs: r.pick()}
	b.Header = blocks.Header{Version: 1, Previous: tip.Hash, Time: uint32(time), Bits: r.bits(&tip)}
	root, err := b.root()
	assert(err == nil, "the pool has a transaction twice")
	b.Header.Root = root
	r.mining, r.lone = true, len(b.Txs) == 0
	out.Send(r.cfg.Self, &Template{b})
}

// leastBlock is how many bytes of transactions a block has at least, whatever Config.BatchBytes says: blocks are
// rare, and one that waits for many of them waits for long.
const leastBlock = 64 << 10

// pick returns the transactions that can be executed after the chain, up to Config.BatchBytes. Replicas take turns to
// be the first, so that none of them can fill all blocks.
func (r *Nakamoto) pick() []*Transaction {
	if r.adrift != nil {
		return nil // what was executed is not known
	}
	all := slices.Clone(r.pool.txs)
	slices.SortFunc(all, func(a, b waiting) int {
		return cmp.Or(cmp.Compare(a.By, b.By), cmp.Compare(a.Life, b.Life), cmp.Compare(a.Number, b.Number))
	})
	turn := r.group.Turn(uint64(len(r.chain)))
	first, _ := slices.BinarySearchFunc(all, turn, func(w waiting, id process.ID) int { return cmp.Compare(w.By, id) })
	all = slices.Concat(all[first:], all[:first])
	if r.open != nil {
		all = r.open.mempool.mix(all, r.cfg.Self)
	}
	l, b := r.recent(), batch{}
	for _, w := range all {
		fits := r.takes(&b, w, min(max(r.cfg.BatchBytes, leastBlock), r.maxBatch()))
		if !fits && r.open == nil { // In an open network, a stranger's large transaction must not keep out the rest.
			break
		}
		if fits && l.take(w.Transaction, r.has) {
			b.add(w)
		}
	}
	return b.txs
}

// onSealed takes in the block that this replica has sealed. All that it links is on its way to the disk before the
// first other replica hears of it.
func (r *Nakamoto) onSealed(b *Block, out *process.Output) {
	if !b.Header.Sealed() {
		panic(process.ErrUnsealed)
	}
	r.mining = false
	if _, known := r.nodes[b.Header.Hash()]; known {
		return
	}
	n, ok := r.add(b.Header, r.date)
	if !ok {
		return
	}
	for _, b := range r.link(n, b) {
		out.Save(&Kept{*b})
	}
}
