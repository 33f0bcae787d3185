package oraclenode

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"althing/internal/wire"
	"althing/oracle"
)

// A history keeps reports by their round, and drops the oldest beyond a size. It is a service to readers: if it cannot
// be written, the operator says so and goes on. Any goroutine may use it.
type history struct {
	db       *bbolt.DB
	maxBytes uint64
	stop     chan struct{}
	writer   sync.WaitGroup

	mu      sync.Mutex
	waiting []*oracle.Report // not in db yet
}

// reportsBucket has the version of the format in its name. Its sequence number is the size of its values.
var reportsBucket = []byte("reports-1")

const (
	// writeInterval lets the reports of short rounds share a flush.
	writeInterval = time.Second
	// maxWaiting bounds the reports that wait for a disk that hangs; a start brings one for each feed.
	maxWaiting = 2 * oracle.MaxFeeds
)

func openHistory(file string, maxBytes int64, log *slog.Logger) (*history, error) {
	h := &history{maxBytes: uint64(maxBytes), stop: make(chan struct{})}
	err := guarded(func() (err error) {
		h.db, err = bbolt.Open(file, 0o600, &bbolt.Options{Timeout: time.Second, FreelistType: bbolt.FreelistMapType})
		return err
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("%s is in use by another process: stop that one, or choose another --data-dir", file)
	} else if err != nil {
		return nil, fmt.Errorf("open %s: %w; if it is damaged, remove it: only earlier reports are lost", file, err)
	}
	h.writer.Go(func() {
		quiet := newRateLimitedLog(log)
		for tick := time.Tick(writeInterval); ; {
			select {
			case <-h.stop:
				return
			case <-tick:
			}
			if err := h.write(); err != nil {
				quiet.warn("write", "could not write the history; if the file is damaged, remove it and restart",
					"file", file, "error", err)
			}
		}
	})
	return h, nil
}

// guarded turns the panic with which bbolt answers a damaged file into an error.
func guarded(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	return f()
}

func (h *history) close() error {
	close(h.stop)
	h.writer.Wait()
	return errors.Join(h.write(), h.db.Close())
}

func (h *history) add(r *oracle.Report) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.waiting) < maxWaiting {
		h.waiting = append(h.waiting, r)
	}
}

func (h *history) unwritten() []*oracle.Report {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.waiting)
}

// write moves the waiting reports to the disk. They stay visible to readers all the time.
func (h *history) write() error {
	reports := h.unwritten()
	if len(reports) == 0 {
		return nil
	}
	err := guarded(func() error { return h.db.Update(func(tx *bbolt.Tx) error { return h.put(tx, reports) }) })
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waiting = slices.Delete(h.waiting, 0, len(reports))
	return err
}

func (h *history) put(tx *bbolt.Tx, reports []*oracle.Report) error {
	b, err := tx.CreateBucketIfNotExists(reportsBucket)
	if err != nil {
		return err
	}
	b.FillPercent = 1 // rounds ascend
	size := b.Sequence()
	for _, r := range reports {
		key, value := roundKey(r.Round), r.Append(nil)
		size += uint64(len(value) - len(b.Get(key)))
		if err := b.Put(key, value); err != nil {
			return err
		}
	}
	var oldest [][]byte
	c := b.Cursor()
	for key, value := c.First(); key != nil && size > h.maxBytes; key, value = c.Next() {
		oldest, size = append(oldest, key), size-uint64(len(value))
	}
	for _, key := range oldest {
		if err := b.Delete(key); err != nil {
			return err
		}
	}
	return b.SetSequence(size)
}

func roundKey(round uint64) []byte { return binary.BigEndian.AppendUint64(nil, round) }

// before returns up to limit reports from before a round, the newest first: those with a feed, or all if it is empty.
func (h *history) before(round uint64, feed string, limit int) ([]*oracle.Report, error) {
	wanted := func(r *oracle.Report) bool {
		_, has := r.Find(feed)
		return r.Round < round && (has || feed == "")
	}
	found := slices.DeleteFunc(h.unwritten(), func(r *oracle.Report) bool { return !wanted(r) })
	enough, name := len(found)+limit, wire.AppendString(nil, feed)
	scan := func(tx *bbolt.Tx) error {
		b := tx.Bucket(reportsBucket)
		if b == nil {
			return nil
		}
		c := b.Cursor()
		key, value := c.Seek(roundKey(round))
		if key == nil {
			key, value = c.Last()
		}
		for ; key != nil && len(found) < enough; key, value = c.Prev() {
			if feed != "" && !bytes.Contains(value, name) { // much faster than to decode it
				continue
			}
			if r, err := oracle.DecodeReport(value); err != nil {
				return err
			} else if wanted(r) {
				found = append(found, r)
			}
		}
		return nil
	}
	if err := guarded(func() error { return h.db.View(scan) }); err != nil {
		return nil, fmt.Errorf("read the history: %w", err)
	}
	found = newestFirst(found)
	return found[:min(limit, len(found))], nil
}

// newestFirst sorts reports in place, and returns them with one of each round.
func newestFirst(reports []*oracle.Report) []*oracle.Report {
	reports = slices.DeleteFunc(reports, func(r *oracle.Report) bool { return r == nil })
	slices.SortFunc(reports, func(a, b *oracle.Report) int { return cmp.Compare(b.Round, a.Round) })
	return slices.CompactFunc(reports, func(a, b *oracle.Report) bool { return a.Round == b.Round })
}
