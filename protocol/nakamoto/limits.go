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

// A batch is the transactions of a block or a message.
type batch struct {
	txs            []*Transaction
	size, requests int
}

func (b *batch) add(w waiting) {
	b.txs, b.size, b.requests = append(b.txs, w.Transaction), b.size+w.size, b.requests+len(w.Reqs)
}

// takes reports whether a batch of at most so many bytes has room for another transaction. An empty one always has.
func (r *Nakamoto) takes(b *batch, w waiting, bytes int) bool {
	return len(b.txs) == 0 || b.size+w.size <= bytes &&
		(r.open == nil || len(b.txs) < maxTxs && b.requests+len(w.Reqs) <= maxRequests)
}

// hasRoomFor reports whether a transaction of this replica can have so many requests of so many bytes.
func (r *Nakamoto) hasRoomFor(requests, bytes int) bool {
	return bytes <= r.maxBatch()-transactionOverhead && (r.open == nil || requests <= maxRequests/8)
}

// hasRoom reports whether the pool takes more bytes of a replica that has some there. All compete for one frame, and
// each is sure of its equal part of a second.
func (r *Nakamoto) hasRoom(theirs, more int) bool {
	frame := r.cfg.Frame()
	return more <= r.maxBatch() && (r.pool.size+more <= frame || theirs+more <= frame/len(r.group))
}

// relay sends transactions to all peers but one, in as many messages as they need.
func (r *Nakamoto) relay(but process.ID, txs []waiting, out *process.Output) {
	for len(txs) > 0 {
		var b batch
		for ; len(txs) > 0 && r.takes(&b, txs[0], r.maxBatch()); txs = txs[1:] {
			b.add(txs[0])
		}
		if r.open != nil {
			r.toPeers(but, &Gossip{b.txs}, out)
		} else {
			r.toPeers(but, &Relay{By: r.cfg.Self, Txs: b.txs}, out)
		}
	}
}
