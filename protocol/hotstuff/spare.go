package hotstuff

import (
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// Leaders take turns, so their proposals come by different connections. A replica that the quorum does not wait for
// gets them out of order. It holds those that it cannot vote for in memory, until it sees their certificates: to ask
// for them again would cost the group more than the first copy did, and leave the replica further behind.

const (
	// maxSpare bounds the spare blocks of the replicas that take turns; each proposer has an equal share.
	// maxSpareBatches bounds the commands in the spare blocks of one proposer, in units of Config.BatchBytes.
	maxSpare        = 64
	maxSpareBatches = 16
)

// hold adds a valid block to the spare ones, unless this replica has it. It displaces only older blocks of the same
// proposer.
func (r *HotStuff) hold(b *Block) {
	same := func(o *Block) bool { return o.digest() == b.digest() }
	if b.N <= r.last() || slices.ContainsFunc(r.open, same) || slices.ContainsFunc(r.spare, same) {
		return
	}
	r.spare = append(r.spare, b)
	count, size, encoded := 0, 0, 0
	for i := len(r.spare) - 1; i >= 0; i-- {
		o := r.spare[i]
		if o.Line[0] != b.Line[0] {
			continue
		}
		count, size, encoded = count+1, size+signed.Size(o.Batch), encoded+signed.EncodedSize(o.Batch)
		if count > max(maxSpare/r.front(), 1) || size > maxSpareBatches*r.cfg.BatchBytes ||
			encoded > r.pool.Limits.Share() {
			r.spare = slices.Delete(r.spare, i, i+1)
		}
	}
}

// hasCertificate reports whether this replica has seen a certificate of b.
func (r *HotStuff) hasCertificate(b *Block) bool {
	of := func(c *Certificate) bool { return c.N == b.N && c.Digest == b.digest() }
	child := func(o *Block) bool { return of(o.Parent) }
	return of(r.high) || slices.ContainsFunc(r.open, child) || slices.ContainsFunc(r.spare, child) ||
		r.waits != nil && child(r.waits.Block)
}

// adopt saves the spare blocks that have a certificate, and drops those that are not needed any more.
func (r *HotStuff) adopt(out *process.Output) {
	for _, b := range r.spare {
		if b.N > r.last() && r.hasCertificate(b) {
			r.keep(b, false, out)
		}
	}
	r.spare = slices.DeleteFunc(r.spare, func(b *Block) bool {
		_, kept := r.find(b.Round, b.digest())
		return kept || b.N <= r.last() || b.Round <= r.head().Round
	})
}
