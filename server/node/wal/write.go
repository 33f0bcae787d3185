package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"golang.org/x/sys/unix"
)

// run is the writer: the only goroutine that writes once the log is open.
func (l *Log) run() {
	defer close(l.done)
	for {
		h, frame, err := l.next()
		if err == nil && frame == nil {
			if err = l.ids.writeAll(l.active, flagClosed); err == nil {
				return
			}
		}
		if err == nil {
			err = l.retryWhileFull(func() error { return l.write(&h, frame) })
		}
		if err == nil {
			err = l.sync(&h, frame)
		}
		if err == nil {
			l.o.Durable(h.lsn + uint64(h.count) - 1)
			err = l.releaseSegments(&h, frame)
		}
		if err != nil {
			l.fail(err)
			return
		}
	}
}

func (l *Log) retryWhileFull(write func() error) error {
	err := write()
	for full(err) && l.awaitSpace() {
		err = write()
	}
	return err
}

// next waits for Flush or Close and takes the buffer, with room for a header
// before the records and zeros behind them. It returns nil when nothing more
// is to come.
func (l *Log) next() (h header, frame []byte, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.runTasks(); l.err == nil && (l.count == 0 || !l.woken && !l.closing); l.runTasks() {
		if l.closing {
			return header{}, nil, nil
		}
		l.woken = false // it was for records that an earlier batch took
		l.work.Wait()
	}
	if l.err != nil {
		return header{}, nil, l.err
	}
	h.length, h.count = uint32(len(l.buf)-batchHeader), l.count
	h.lsn = l.lsn + 1 - uint64(l.count)
	frame = append(l.buf, zeros[:frameSize(int64(h.length))-int64(len(l.buf))]...)
	l.buf = l.spare
	l.count, l.woken = 0, false
	l.ids.next.summaries = l.summaries.append(l.ids.next.summaries[:0])
	l.ids.copyDue, l.summaries.promised = l.ids.copyDue || l.summaries.promised, false
	l.room.Broadcast()
	return h, frame, nil
}

// spaceRetryInterval is how often a batch is tried again for which a full disk has no room.
const spaceRetryInterval = 100 * time.Millisecond

// full reports whether a write failed because there is no room for it.
func full(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// awaitSpace waits a little for others to make room on the disk. It returns false when so much is
// buffered that Append would wait too, or the log is to close: then the log fails.
func (l *Log) awaitSpace() bool {
	l.mu.Lock()
	canWait := !l.closing && len(l.buf) < l.o.BufferBytes
	l.mu.Unlock()
	if canWait {
		time.Sleep(spaceRetryInterval)
	}
	return canWait
}

// write writes one batch. If there was no room, it may be called again.
func (l *Log) write(h *header, frame []byte) error {
	h.nonce, h.seq, h.floor = l.nonce, l.seq+1, l.floor
	h.sum = crc32.Checksum(frame[batchHeader:batchHeader+h.length], castagnoli)
	h.put(frame)
	size := int64(len(frame))
	if s := l.last(); capacity(s.size)-s.end < size {
		if err := l.rotate(h.seq, size); err != nil {
			return err
		}
	}
	s, start := l.last(), time.Now()
	if err := writeAt(l.active, frame, s.end); err != nil {
		return fmt.Errorf("write batch %d to %s at %d: %w", h.seq, s.name, s.end, err)
	}
	if l.ids.begin(h, frame, s) {
		if err := l.ids.writeSlot(l.active, l.ids.slot, l.ids.next, 0); err != nil {
			return err
		}
	}
	l.o.Written(time.Since(start))
	return nil
}

// sync makes the batch that was written last durable, and its identifier.
func (l *Log) sync(h *header, frame []byte) error {
	s, start := l.last(), time.Now()
	if err := l.active.Datasync(); err != nil {
		return fmt.Errorf("sync batch %d in %s: %w", h.seq, s.name, err)
	}
	l.ids.last, l.ids.next = l.ids.next, l.ids.last
	if len(l.ids.last.frame) > 0 {
		l.ids.slot ^= 1
	} else if err := l.retryWhileFull(func() error { return l.ids.syncSlot(l.active, 0, File.Datasync) }); err != nil {
		// An identifier without a copy must follow the sync of its batch, or a torn batch would look like a lost one.
		return err
	}
	if err := l.retryWhileFull(func() error { return l.ids.writeFiles(0) }); err != nil {
		return err
	}
	l.o.Synced(time.Since(start), len(frame))
	s.end += int64(len(frame))
	l.pool.usedBytes.Store(s.end)
	l.seq = h.seq
	return nil
}

func (l *Log) last() *segment { return &l.segs[len(l.segs)-1] }

// rotate begins a segment with batch seq, in which size bytes must have room.
// All earlier batches are durable. The segment's name says so: it is in the
// directory before anything is written to it.
func (l *Log) rotate(seq uint64, size int64) error {
	bytes := max(size, l.o.SegmentBytes)
	for capacity(bytes) < size {
		bytes += sector
	}
	free, f, got, err := l.pool.takeOpen(bytes, l.large(seq))
	if err != nil {
		return err
	}
	s := segment{name: fileName(seq, logExt), first: seq, size: got}
	if err := closeFile(f, l.ids.fillSlots(f, &s)); err != nil {
		return err
	}
	if err := l.fs.Rename(free, s.name); err != nil {
		return fmt.Errorf("rename %s to %s: %w", free, s.name, err)
	}
	if err := l.fs.Sync(); err != nil {
		return fmt.Errorf("sync the directory for %s: %w", s.name, err)
	}
	if f, err = l.fs.Open(s.name); err != nil {
		return fmt.Errorf("open %s: %w", s.name, err)
	}
	if l.active != nil {
		if err := l.active.Close(); err != nil {
			f.Close()
			return fmt.Errorf("close %s: %w", l.last().name, err)
		}
	}
	l.active = f
	if n := len(l.segs); n > 0 && l.segs[n-1].first == seq {
		l.segs = l.segs[:n-1] // it had no batch and too little room; the rename replaced it
	}
	l.segs = append(l.segs, s)
	l.ids.enter(&s)
	return nil
}

// largeBatch is when the flush of a batch costs so much that what a file with holes
// adds to it does not count.
const largeBatch = 256 << 10

// large reports whether the batches before seq, those of the last segment, were large.
func (l *Log) large(seq uint64) bool {
	if len(l.segs) == 0 || l.last().first == seq {
		return false
	}
	s := l.last()
	return s.end >= largeBatch*int64(seq-s.first)
}

// releaseSegments runs after a batch has become durable. It recycles the segments that the batch released, and computes
// the floor for the next one.
func (l *Log) releaseSegments(h *header, frame []byte) error {
	for len(l.segs) > 1 && l.segs[1].first <= h.floor {
		if err := l.pool.recycle(l.segs[0].name, l.segs[0].size, l.segs[0].first < l.condemned); err != nil {
			return err
		}
		l.segs = append(l.segs[:0], l.segs[1:]...)
	}
	moved, err := l.pins.note(h, frame[batchHeader:batchHeader+h.length])
	if err != nil {
		return fmt.Errorf("read batch %d back: %w", h.seq, err)
	}
	if moved || l.floor < l.condemned {
		l.floor = l.needed()
	}
	if n := len(l.segs); n > crowdedSegments && l.segs[n-1].first == h.seq {
		l.reportCrowded()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stats.Durable = h.lsn + uint64(h.count) - 1
	l.stats.Batches++
	l.stats.Bytes += uint64(len(frame))
	l.stats.Segments = len(l.segs)
	l.publishCondemned()
	if moved || !l.stats.Pinned {
		l.stats.Oldest, _, l.stats.Pinned = l.pins.oldest()
	}
	if cap(frame) > keepBytes {
		frame = make([]byte, batchHeader)
	}
	l.spare = frame[:batchHeader]
	return nil
}

// reportCrowded tells who keeps the oldest segment, if the log is crowded.
func (l *Log) reportCrowded() {
	var bytes int64
	for i := range l.segs {
		bytes += l.segs[i].size
	}
	if groups, live := l.pins.before(l.segs[1].first); len(groups) > 0 && bytes > crowdedFactor*live {
		l.o.Crowded(groups)
	}
}

// needed returns the first batch of the oldest segment that a group needs.
func (l *Log) needed() uint64 {
	_, seq, ok := l.pins.oldest()
	for i := len(l.segs) - 1; i >= 0; i-- {
		if first := l.segs[i].first; !ok || first <= seq {
			return max(first, l.floor)
		}
	}
	return l.floor
}

// fail ends the log permanently.
func (l *Log) fail(err error) {
	err = fmt.Errorf("log in %v: %w", l.fs, err)
	l.mu.Lock()
	l.err = err
	l.buf = nil
	l.room.Broadcast()
	l.mu.Unlock()
	l.o.Failed(err)
}

// A CorruptError says that the log lacks something that was durable. Nothing
// on disk has been changed.
type CorruptError struct {
	File   string // in the log's directory
	Offset int64  // bytes into it
	Seq    uint64 // of the first batch that is missing or damaged
	Reason string
}

// Error says what is wrong where, and what to do.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s, offset %d, batch %d: %s; records that were durable are gone, "+
		"so this replica must not go on from here; nothing was changed",
		e.File, e.Offset, e.Seq, e.Reason)
}

// ErrVersion says that a newer program wrote the log.
var ErrVersion = errors.New("written by a newer version of this program")
