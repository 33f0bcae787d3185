package nakamoto

import (
	"fmt"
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

// Unconfirmed returns the blocks after the committed ones, the oldest first. A replica that is adrift or syncs
// has none.
func (r *Nakamoto) Unconfirmed() (all []Recent) {
	if r.adrift != nil || r.syncing() {
		return nil
	}
	l := r.ledger.copy()
	for height := l.Height + 1; height < uint64(len(r.chain)); height++ {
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
	switch s := r.Sync(); {
	case r.adrift != nil && r.open != nil:
		return fmt.Sprintf("a chain with more work, up to block %v, has replaced what was committed here: this miner "+
			"goes back to an earlier state, or computes it again from the genesis block", tip.Place)
	case r.syncing() && s.Target == 0:
		return fmt.Sprintf("this miner has no block yet, and %d peers", s.Peers)
	case r.syncing():
		return fmt.Sprintf("this miner syncs from %d peers: of %d blocks, it has %d and has applied %d", s.Peers,
			s.Target, s.Height, s.Applied)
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
	oldest := &r.pool.own[0]
	by, life := r.cfg.Self, r.life
	if oldest.sent != nil {
		by, life = oldest.sent.By, oldest.sent.Life
	}
	for height := r.ledger.Height + 1; height <= tip.Height; height++ {
		n := r.at(height)
		for _, t := range n.block.Txs {
			if t.By == by && t.Life == life && t.Number == oldest.number {
				return fmt.Sprintf("the oldest request is in block %v, which has %d of %d confirmations", n.Place,
					tip.Height-height+1, r.cfg.Depth)
			}
		}
	}
	return fmt.Sprintf("the oldest request is in no block yet; the last one is %v", tip.Place)
}
