package kv

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
)

const (
	// minReclaimBytes is the least garbage, in bytes, that the store reclaims by itself.
	minReclaimBytes = 1 << 20
	// reclaimDivisor is which part of the store must be garbage for that, one in so many: so
	// what is written anew is at most three times what becomes free.
	reclaimDivisor = 4
)

// Reclaim gives back to the disk what compactions gave up, and returns when the space is free.
// Reads and writes go on meanwhile.
func (s *Store) Reclaim(ctx context.Context) error {
	p, err := s.pin()
	if err != nil {
		return err
	}
	defer p.engine.Release()
	if err := s.WaitSwept(ctx, p.meta.compacted); err != nil {
		return err
	}
	return p.engine.Reclaim(ctx)
}

// A reclaimer gives space back after sweeps, without being asked: the storage engine does so
// only while there are writes.
type reclaimer struct {
	work  sync.WaitGroup
	busy  atomic.Bool
	freed atomic.Uint64 // swept.freed when space was last reclaimed
}

// reclaim begins to reclaim space, if that is worth the work.
func (w *sweeper) reclaim() {
	freed := w.at.freed
	if !w.worthwhile(int64(freed-w.freed.Load())) || w.busy.Swap(true) {
		return
	}
	w.work.Go(func() {
		err := w.reclaimNow()
		w.busy.Store(false)
		switch {
		case err == nil:
			w.freed.Store(freed)
			w.wake() // for what was swept meanwhile
		case !errors.Is(err, context.Canceled):
			w.s.opts.Log.Error("could not free space on the disk: the next compaction tries again", "error", err)
		}
	})
}

// reclaimNow writes all to files, for then the sizes say what is garbage, and reclaims that if it
// is much.
func (w *sweeper) reclaimNow() error {
	if err := w.e.Flush(context.Background()); err != nil {
		return err
	}
	if total, inUse := w.s.Size(); !w.worthwhile(total - inUse) {
		return nil
	}
	return w.e.Reclaim(context.Background())
}

// worthwhile reports whether so many bytes of garbage are worth writing the store anew.
func (w *sweeper) worthwhile(garbage int64) bool {
	total, _ := w.s.Size()
	return garbage >= max(minReclaimBytes, total/reclaimDivisor)
}
