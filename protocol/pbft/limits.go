package pbft

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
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

// A quota bounds the large messages that each replica gets in answer to its Status: one frame's worth in a heartbeat,
// and one message more. A Status is small, and the answer must be hashed and signed.
type quota struct {
	since time.Duration
	used  []int // bytes, in the order of the group; replaced, never changed
}

// afford reports whether a replica may be sent a message now. If so, it charges the result of size.
func (r *PBFT) afford(to process.ID, now time.Duration, size func() int) bool {
	q, i := &r.quota, slices.Index(r.group, to)
	if q.used == nil || now-q.since >= r.cfg.Heartbeat {
		*q = quota{since: now, used: make([]int, len(r.group))}
	}
	if q.used[i] >= r.pool.Limits.Frame() {
		return false
	}
	q.used = slices.Clone(q.used)
	q.used[i] += size()
	return true
}

func (q *quota) appendState(b []byte) []byte {
	return signed.AppendList(wire.AppendUints(b, uint64(q.since)), q.used, func(b []byte, n int) []byte {
		return wire.AppendUints(b, uint64(n))
	})
}
