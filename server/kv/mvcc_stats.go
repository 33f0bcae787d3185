package kv

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// countPause is how many keys are counted before it is looked whether the store closes.
const countPause = 4096

// countKeys begins to count the keys of a new state, for the metrics. What is applied meanwhile is added by
// itself.
func (w *sweeper) countKeys(snap *pebble.Snapshot) {
	rev := w.s.meta.rev
	w.work.Go(func() {
		n, err := w.count(&view{r: snap, rev: rev})
		if err = errors.Join(err, snap.Close()); err != nil {
			w.s.opts.Log.Warn("could not count the keys: their number is not among the metrics", "error", err)
		} else if n >= 0 {
			w.s.opts.Metrics.Keys.Know(n)
		}
	})
}

// count returns how many keys there are; less than 0: the store closes.
func (w *sweeper) count(v *view) (n int64, err error) {
	it, err := v.walk(SpanOf([]byte{0}, []byte{0}), v.rev)
	if err != nil {
		return 0, err
	}
	for it.next() {
		if n++; n%countPause != 0 {
			continue
		}
		select {
		case <-w.quit:
			return -1, it.close(nil)
		default:
		}
	}
	return n, it.close(nil)
}

// measure counts the bytes of a range in the background. The meta record does not know how many bytes a split moved to
// another range, and the split must not wait for the count. Afterwards, their space is reclaimed.
func (w *sweeper) measure(snap *pebble.Snapshot) {
	w.work.Go(func() {
		m, swept, err := readProgress(snap)
		surplus := int64(m.written - swept.freed)
		err = errors.Join(err, eachOf(snap, tableData, func(k, v []byte) error {
			surplus -= int64(storedSize(k, v))
			select {
			case <-w.quit:
				return context.Canceled
			default:
				return nil
			}
		}), snap.Close())
		if err == nil {
			w.s.surplus.Store(&surplus)
			if total, inUse := w.s.Size(); w.worthwhile(total - inUse) {
				err = w.e.Reclaim(context.Background())
			}
		}
		if err != nil && !errors.Is(err, context.Canceled) {
			w.s.opts.Log.Warn("could not measure a range, or free its space", "error", err)
		}
	})
}
