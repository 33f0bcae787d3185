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
	// reclaimDivisor sets the fraction of the store that must be garbage for that. So at most three bytes are rewritten
	// for each that becomes free.
	reclaimDivisor = 4
)

// Reclaim returns the space of compacted versions to the file system, and waits until it is free. Reads and writes
// continue meanwhile.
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

// reclaimNow flushes the memtables, so that the file sizes show the garbage, and reclaims it if that is worthwhile.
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
