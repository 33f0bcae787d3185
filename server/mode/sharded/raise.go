package sharded

import (
	"context"

	"althing/server/ranges"
)

// Raise implements etcd.Ranges.
func (r *Ranges) Raise(ctx context.Context, revision int64) error {
	_, err := call(ctx, r, func(n *ranges.Node, done func(struct{}, error)) {
		n.Raise(revision, func(err error) { done(struct{}{}, err) })
	})
	return err
}

// clockOffset returns the offset for a store that is about to be sharded. A restored store may be ahead of the
// clock, and without an offset every write would wait for the clock to catch up.
func (r *Ranges) clockOffset() int64 {
	revision, _ := r.meta.Revisions()
	earliest, _, _ := new(kernelClock).bounds(r.Clock.Date(), r.Uncertainty)
	return ranges.ClockOffset(revision, earliest)
}
