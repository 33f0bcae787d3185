package pbft

import (
	"slices"

	"althing/protocol/internal/signed"
)

// admits reports whether this replica has room for a batch that the primary proposes for slot n. The batch must fit in
// the messages that pass it on. The slots that a primary may have in flight are always admitted; beyond them, the
// unexecuted batches take one share at most. A replica that is merely late asks for the batch again.
func (r *PBFT) admits(n uint64, batch []*Bundle) bool {
	if !r.pool.Limits.Fits(batch) {
		return false
	}
	if n <= r.led.At.N+maxInFlight {
		return true
	}
	size := signed.EncodedSize(batch)
	for i := r.led.At.N - r.low; i < uint64(len(r.slots)); i++ {
		for _, b := range r.slots[i].Batches {
			size += signed.EncodedSize(b)
		}
	}
	return size <= r.pool.Limits.Share()
}

// dropUndecided drops the batches of a decided slot that lost.
func (s *slot) dropUndecided() {
	switch i := slices.Index(s.digests, s.Decision); {
	case i < 0:
		s.Batches, s.digests = nil, nil
	case len(s.digests) > 1:
		s.Batches, s.digests = [][]*Bundle{s.Batches[i]}, []Digest{s.Decision}
	}
}
