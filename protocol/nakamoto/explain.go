package nakamoto

import (
	"fmt"
	"slices"
	"time"
)

// AppendHeaders implements process.Chained.
func (r *Nakamoto) AppendHeaders(b []byte) []byte {
	for _, h := range r.chain {
		b = r.nodes[h].header.Append(b)
	}
	return b
}

// A Recent is a block of the chain that is not committed yet.
type Recent struct {
	Place
	Confirmations int            // blocks of the chain from this one on
	Txs           []*Transaction // that are executed if the block stays; do not change them
}

// Unconfirmed returns the blocks after the committed ones, the oldest first. A replica that is adrift has none.
func (r *Nakamoto) Unconfirmed() (all []Recent) {
	l := r.ledger
	l.Done = slices.Clone(l.Done)
	for height := l.Height + 1; r.adrift == nil && height < uint64(len(r.chain)); height++ {
		n := r.at(height)
		b := Recent{Place: n.Place, Confirmations: len(r.chain) - int(height)}
		for _, t := range n.block.Txs {
			if l.take(t, r.has) {
				b.Txs = append(b.Txs, t)
			}
		}
		l.Place, all = n.Place, append(all, b)
	}
	return all
}

// Explain implements process.Explainer.
func (r *Nakamoto) Explain(time.Duration) string {
	tip := r.tip()
	switch {
	case r.adrift != nil:
		v, ok := r.voted()
		if !ok {
			return fmt.Sprintf("a chain with more work, up to block %v, has replaced what was committed here; no "+
				"state to go on from has enough votes in the last blocks yet. If all members say so, they mine on "+
				"their own branches until one has the most work; to go on sooner, restore a new cluster from a "+
				"snapshot of one of them", tip.Place)
		}
		return fmt.Sprintf("a chain with more work, up to block %v, has replaced what was committed here; no member "+
			"has sent the state at block %d yet", tip.Place, v.Height)
	case len(r.pool.own) == 0:
		return ""
	case r.alone():
		return "nothing heard of other members: what this one seals alone is not committed"
	case r.blind:
		return "this member was cut off or restarted: it commits nothing until another one announces the same chain"
	case r.outdone():
		return fmt.Sprintf("a chain with more work was announced, up to block %v, but its blocks have not come: check "+
			"that the other members hear this one", r.rival)
	}
	number := r.pool.own[0].number
	for height := r.ledger.Height + 1; height <= tip.Height; height++ {
		n := r.at(height)
		for _, t := range n.block.Txs {
			if t.By == r.cfg.Self && t.Life == r.life && t.Number == number {
				return fmt.Sprintf("the oldest request is in block %v, which has %d of %d confirmations", n.Place,
					tip.Height-height+1, r.cfg.Depth)
			}
		}
	}
	return fmt.Sprintf("the oldest request is in no block yet; the last one is %v", tip.Place)
}
