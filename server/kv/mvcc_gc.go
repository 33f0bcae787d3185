package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/lthash"
	"althing/server/kv/engine"
)

// sweepStep bounds the revisions that one batch of the sweeper clears up, so
// that it never holds up Apply for long.
const sweepStep = 256

// A sweeper is the MVCC garbage collector. It follows the event log up to the compaction revision. Each change there
// names the version that it replaced, which is garbage once the change is at or below that revision, and so is a
// tombstone. Readers never notice, because they cannot ask for what it removes. Each step also persists its progress.
type sweeper struct {
	s      *Store
	e      *engine.State
	at     swept
	span   Span          // the keys of the state
	gone   *lthash.Hash  // of all that was removed; nil: the store keeps no digest
	signal chan struct{} // holds one: there may be something to do
	quit   chan struct{}
	done   chan struct{}
	reclaimer
}

func startSweeper(s *Store, e *engine.State, in *loadedState) *sweeper {
	w := &sweeper{s: s, e: e, at: in.swept, span: AllKeys, gone: in.removed,
		signal: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{})}
	if in.meta.desc != nil {
		w.span = in.meta.desc.Span
	}
	w.wake()
	go w.run()
	return w
}

func (w *sweeper) wake() {
	select {
	case w.signal <- struct{}{}:
	default:
	}
}

// stop ends the sweeper, and waits for it.
func (w *sweeper) stop() {
	close(w.quit)
	<-w.done
	w.e.End()
	w.work.Wait()
}

func (w *sweeper) run() {
	defer close(w.done)
	for {
		select {
		case <-w.quit:
			return
		case <-w.signal:
		}
		began, behind := time.Now(), w.at.rev < w.watermark()
		for w.at.rev < w.watermark() {
			select {
			case <-w.quit:
				return
			default:
			}
			if err := w.s.inspect(w.step()); err != nil {
				// Garbage does no harm. The next compaction tries again.
				w.s.opts.Log.Error("could not remove compacted versions: a later compaction retries", "error", err)
				behind = false
				break
			}
		}
		if behind {
			w.s.opts.Metrics.SweepDone(time.Since(began))
		}
		w.reclaim()
	}
}

func (w *sweeper) watermark() int64 {
	if p := w.s.pub.Load(); p != nil && p.engine == w.e {
		return p.meta.compacted
	}
	return 0
}

// step removes the garbage of the next revisions, in one batch with its progress record.
func (w *sweeper) step() error {
	began, removed := time.Now(), 0
	first, last := w.at.rev+1, w.watermark()
	if last < first { // the store was closed, or another state was loaded
		return nil
	}
	next := swept{freed: w.at.freed}
	b := w.e.DB().NewBatch()
	defer b.Close()
	left := sweepStep // records: the revisions of a range have gaps
	err := each(w.e.DB(), eventKey(first), eventKey(last+1), func(k, v []byte) error {
		rev := int64(binary.BigEndian.Uint64(k[1:]))
		ls, err := cutLogEvents(v, rev)
		for i := range ls {
			if w.span.Contains(ls[i].key) {
				removed += ls[i].garbage()
				err = errors.Join(err, next.free(b, &ls[i], rev))
			}
		}
		if left--; left == 0 && err == nil {
			last, err = rev, errStopIteration
		}
		return err
	})
	if next.rev = last; errors.Is(err, errStopIteration) {
		err = nil
	}
	// The record of last stays: watchers may ask for the compaction revision's own events.
	err = errors.Join(err, b.DeleteRange(eventKey(first-1), eventKey(last), nil),
		b.Set(keySwept, next.append(nil), nil))
	gone, hashErr := w.hash(b, last)
	if err = errors.Join(err, hashErr); err != nil {
		return fmt.Errorf("sweep revisions %d to %d: %w", first, last, err)
	}
	if err := w.e.Commit(b); err != nil {
		return fmt.Errorf("sweep revisions %d to %d: %w", first, last, err)
	}
	w.s.opts.Metrics.Swept.Add(float64(removed))
	w.s.opts.Metrics.Paused(time.Since(began))
	w.at, w.gone = next, gone
	w.s.freed.Store(next.freed)
	w.s.swept.set(next.rev)
	return nil
}

// hash returns the hash of all that is removed once b is written, and adds it to b.
func (w *sweeper) hash(b *pebble.Batch, last int64) (*lthash.Hash, error) {
	if w.gone == nil {
		return nil, nil
	}
	gone := *w.gone
	err := garbage(w.e.DB(), w.at.rev, last, &gone)
	return &gone, errors.Join(err, b.Set(keyRemoved, appendHash(nil, uint64(last), &gone), nil))
}

// garbage counts the versions that free removes.
func (l *logEvent) garbage() (n int) {
	if l.ended != 0 {
		n++
	}
	if l.delete {
		n++
	}
	return n
}

// free removes the version that l ended, and l's own if it is a tombstone.
func (s *swept) free(b *pebble.Batch, l *logEvent, rev int64) error {
	var err error
	if l.ended != 0 {
		err = b.Delete(appendDataKey(nil, l.key, l.ended, false), nil)
		s.freed += l.freeable
	}
	if l.delete {
		err = errors.Join(err, b.Delete(appendDataKey(nil, l.key, rev, true), nil))
		s.freed += versionSize(l.key, nil)
	}
	return err
}
