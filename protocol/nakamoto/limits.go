package nakamoto

import (
	"encoding/binary"

	"althing/blocks"
	"althing/process"
	"althing/protocol/internal/signed"
)

// Upper bounds on what the encoding adds.
const (
	// requestOverhead covers the kind, client, sequence number and command length of a request.
	requestOverhead = 1 + 3*binary.MaxVarintLen64
	// envelope covers the tag, the sender, and the longest signature with its length.
	envelope = 1 + 2*binary.MaxVarintLen16 + process.MaxSignatureBytes
	// transactionOverhead covers all of a transaction but its requests.
	transactionOverhead = envelope + 4*binary.MaxVarintLen64 + len(blocks.Hash{})
)

// maxBatch bounds the bytes of a transaction, and of those in one Relay or in a block that this replica seals.
func (r *Nakamoto) maxBatch() int {
	return signed.LimitsOf(&process.Config{FrameBytes: r.frame()}).Batch()
}

// fits reports whether every replica can pass a block on. One that is larger could reach only some of them.
func (r *Nakamoto) fits(b *Block) bool { return b.size()+envelope <= r.frame() }

// full reports whether a block or a message may have no more transactions than these.
func (r *Nakamoto) full(txs []*Transaction) bool { return r.open != nil && len(txs) == maxTxs }

// hasRoom reports whether the pool takes more bytes of a replica that has some there. All compete for one frame, and
// each is sure of its equal part of a second.
func (r *Nakamoto) hasRoom(theirs, more int) bool {
	frame := r.cfg.Frame()
	return more <= r.maxBatch() && (r.pool.size+more <= frame || theirs+more <= frame/len(r.group))
}

// relay sends transactions to all peers but one, in as many messages as they need.
func (r *Nakamoto) relay(but process.ID, txs []waiting, out *process.Output) {
	for len(txs) > 0 {
		m, size := &Relay{By: r.cfg.Self}, 0
		for len(txs) > 0 && (size == 0 || size+txs[0].size <= r.maxBatch() && !r.full(m.Txs)) {
			m.Txs, size, txs = append(m.Txs, txs[0].Transaction), size+txs[0].size, txs[1:]
		}
		if r.open != nil {
			r.toPeers(but, &Gossip{m.Txs}, out)
		} else {
			r.toPeers(but, m, out)
		}
	}
}
