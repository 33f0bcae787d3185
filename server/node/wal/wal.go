// Package wal is the write-ahead log of a node: one sequence of records, shared by all its groups, that survives a
// power failure.
//
// # Usage
//
// Append buffers a record and returns its log sequence number (LSN). Flush wakes the writer, which writes and syncs the
// whole buffer as one batch and then calls Durable(lsn). The next batch is collected meanwhile, so one sync covers the
// records of all groups (group commit).
//
// A checkpoint replaces all earlier records of its group. A segment is recycled once every group with records has a
// durable checkpoint after it. So one group that never checkpoints retains the whole log, and Stats names that group.
// For the same reason, a deleted group must be dropped.
//
// # Format
//
// The log is a directory of segments, each named after the sequence number of its first batch. A segment is
// preallocated and zero-filled before its first use. fdatasync then has no metadata to journal, which makes it nearly
// twice as fast as on a growing file. A batch is a header, records, and padding up to the next 512-byte sector. It has
// a sequence number, and a CRC-32C over header and records. A batch that does not fit starts the next segment, and one
// that is larger than a segment gets its own.
//
// # Identifiers
//
// A torn last batch and a corrupted one look the same, and a log without its last segment looks complete. So each batch
// has an identifier that is stored elsewhere: its numbers, and the Summary of each group that has one.
//
//   - Two slots at the end of each segment take the identifiers in turn, each with a copy of its batch and in the same
//     sync. A batch that is too large for that gets its identifier in a second sync.
//   - The file "identifiers" is synced when a Promise changes, when a segment starts, and by Open and Close.
//   - The file "identifiers.live" follows every batch, but is never synced. It is exact only within the same boot.
//
// All of this precedes Durable.
//
// # Recovery
//
// Batch n+1 is written only after the sync of batch n has returned. So if the disk honors syncs, and n is invalid
// although n+1, a segment for it or a synced identifier of n exists, then n is not a torn write. It was corrupted
// later, and records that others may rely on are gone. Unless a slot has a copy, that is a hole, and each group without
// a later checkpoint has a Loss. If none of these exists, the crash interrupted n: nobody was told that it is durable,
// and Open discards it.
//
// A crash tears at most one slot. If the active segment has no valid slot, and no file tells where the log ended, then
// the hole has no known end, and the log continues with much higher numbers.
//
// Stale batches in a recycled segment have lower sequence numbers than the expected one, and batches of another log
// have another nonce.
//
// Segments are released oldest first, and only after a batch that says so (floor in its header) is durable. So a log
// that starts above the floor of its last batch has lost its beginning, and a gap between segments is a lost file.
//
// Open rewrites and syncs the last batch before it replays anything. A process that was killed, or whose sync failed,
// may have left that batch only in the page cache, where it reads back correctly.
//
// The loss of the last batches together with all their identifiers cannot be told from a crash. Only other replicas
// protect against that.
package wal

import (
	"encoding"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// DefaultSegmentBytes: a rename and a directory sync per 64 MiB cost
	// nothing, and a small node spends 128 MiB of disk.
	DefaultSegmentBytes = 64 << 20
	// MinSegmentBytes leaves room for a few small batches, beside the slots. For tests.
	MinSegmentBytes = 4<<10 + 2*minSlotBytes
	// MaxSegmentBytes keeps offsets far below every limit.
	MaxSegmentBytes = 1 << 30
	// DefaultBufferBytes is a third of a second of a fast disk: more would not
	// raise throughput, only delay.
	DefaultBufferBytes = 64 << 20
	// MaxBufferBytes and MaxRecordBytes keep a batch below the 4 GiB that its
	// header can say.
	MaxBufferBytes = 1 << 30
	// MaxRecordBytes bounds one record.
	MaxRecordBytes = 1 << 30
	// DefaultSpares is enough for a burst that releases several segments at
	// once, and bounds the disk space that lies idle.
	DefaultSpares = 3

	// A log is crowded when it has more segments than crowdedSegments and more
	// than crowdedFactor times the bytes of its groups' checkpoints: a new
	// segment has to be filled with zeros first, which costs as much as using
	// it, so a log had better go on in its old ones; and more checkpoints than
	// one byte in four would cost more than they save.
	crowdedSegments = 2
	crowdedFactor   = 4

	// keepBytes bounds the buffer that is kept after a large batch.
	keepBytes = 16 << 20
)

// Options configure a Log. The zero value is valid.
//
// The functions are called by Open or by the writer goroutine, one at a time. They must not call the log, or wait for a
// goroutine that may be in Append.
type Options struct {
	// SegmentBytes is the size of a segment, a multiple of 512 within
	// [MinSegmentBytes, MaxSegmentBytes]; 0 means DefaultSegmentBytes.
	SegmentBytes int64
	// BufferBytes is how much may be buffered before Append waits for the
	// writer; 0 means DefaultBufferBytes.
	BufferBytes int
	// Spares is how many files are kept for reuse, at least 1; 0 means
	// DefaultSpares.
	Spares int

	// Boot is the result of the function Boot. If it is empty, the page cache is not trusted to survive a restart.
	Boot string

	// Groups are those that may have had records, even if none of them is readable.
	Groups []uint32
	// Damaged is called for each group with a Loss, before Open changes anything. An error ends Open. If it is nil,
	// Open refuses every log with a hole.
	Damaged func(group uint32, loss *Loss) error
	// Recovered is called after the replay. It returns the Summary of each group that has one. An error ends Open.
	Recovered func() (map[uint32]Summary, error)
	// Repaired is told of damage that the log has repaired from its own copies.
	Repaired func(detail string)
	// Noted is told of other events that an operator may want to know, such as a torn batch.
	Noted func(detail string)

	// Durable tells that all records up to lsn survive. LSNs only rise.
	Durable func(lsn uint64)
	// Failed tells, once, that the log has failed: nothing more will ever
	// become durable. The node must stop.
	Failed func(error)
	// Crowded is told, when a segment is begun while there are many, which
	// groups keep the oldest, ascending: checkpoints of theirs let the log use
	// it again.
	Crowded func(groups []uint32)
	// Written is told of every write: how long it took.
	Written func(took time.Duration)
	// Synced is told of every sync: how long it took, and the bytes it made
	// durable, headers and fill included.
	Synced func(took time.Duration, bytes int)
}

func (o *Options) check() error {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = DefaultSegmentBytes
	}
	if o.BufferBytes == 0 {
		o.BufferBytes = DefaultBufferBytes
	}
	if o.Spares == 0 {
		o.Spares = DefaultSpares
	}
	if o.Durable == nil {
		o.Durable = func(uint64) {}
	}
	if o.Failed == nil {
		o.Failed = func(error) {}
	}
	if o.Crowded == nil {
		o.Crowded = func([]uint32) {}
	}
	if o.Repaired == nil {
		o.Repaired = func(string) {}
	}
	if o.Noted == nil {
		o.Noted = func(string) {}
	}
	if o.Written == nil {
		o.Written = func(time.Duration) {}
	}
	if o.Synced == nil {
		o.Synced = func(time.Duration, int) {}
	}
	if n := o.SegmentBytes; n < MinSegmentBytes || n > MaxSegmentBytes || n%sector != 0 {
		return fmt.Errorf("segments of %d bytes: not a multiple of %d within [%d, %d]",
			n, sector, MinSegmentBytes, MaxSegmentBytes)
	}
	if n := o.BufferBytes; n < 1 || n > MaxBufferBytes {
		return fmt.Errorf("a buffer of %d bytes: not within [1, %d]", n, MaxBufferBytes)
	}
	if o.Spares < 1 {
		return fmt.Errorf("%d spare files: at least 1 is needed", o.Spares)
	}
	return nil
}

// Stats holds the statistics of a Log.
type Stats struct {
	Appended uint64 // LSN of the last record appended
	Durable  uint64 // LSN of the last record known to survive
	Batches  uint64 // written since Open
	Bytes    uint64 // written since Open, headers and fill included
	Segments int    // in use
	Spares   int    // files that wait for use
	// Oldest is the group that keeps the oldest segment, if Pinned: a
	// checkpoint of it lets the log shrink.
	Oldest uint32
	Pinned bool
}

// A Log is open for appending. Its methods may be called by any goroutine.
type Log struct {
	o    Options
	fs   FS
	lock io.Closer
	pool pool
	done chan struct{} // closed when the writer has ended

	mu        sync.Mutex
	work      sync.Cond // there is something for the writer
	room      sync.Cond // the writer took the buffer
	buf       []byte    // the next batch, after room for its header
	count     uint32    // records in it
	lsn       uint64    // of the last record appended
	woken     bool      // Flush was called since the writer last took the buffer
	closing   bool
	err       error
	stats     Stats
	summaries summaryTable // as of the last record appended
	damage    Damage
	tasks     []task

	// The writer's own.
	spare     []byte // the other buffer
	nonce     uint64
	seq       uint64 // of the last batch
	floor     uint64 // no batch below is needed
	pins      retention
	segs      []segment // oldest first; the last is written to
	active    File      // of the last segment
	ids       identifierWriter
	condemned uint64 // the segments before this batch are to be deleted; see Condemned
}

// A segment is one file of batches.
type segment struct {
	name  string
	first uint64 // sequence number of the first batch it has or will have
	size  int64  // of the file
	end   int64  // of the last batch in it
}

var (
	errClosed   = errors.New("the log is closed")
	errTooLarge = fmt.Errorf("the record is larger than %d bytes", MaxRecordBytes)
)

// Append buffers m as a record of group and returns its LSN, which is one more than
// that of the record before. A checkpoint stands for all earlier
// records of the group: these will not be replayed. Append waits while
// Options.BufferBytes are buffered, and for nothing else. Once the log has
// failed or is closed, the record is lost and its LSN never becomes durable.
//
// After a crash, the LSNs of records that were lost are given again.
func (l *Log) Append(group uint32, isCheckpoint bool, m encoding.BinaryAppender) uint64 {
	kind := save
	if isCheckpoint {
		kind = checkpoint
	}
	return l.add(group, kind, m)
}

// A Record is one of the records of AppendAll.
type Record struct {
	Body         encoding.BinaryAppender
	IsCheckpoint bool
}

// AppendAll is Append for a group that has a Summary, which must use nothing else. The records and the Summary that
// includes them go into the same batch. It returns the LSN of the last record.
func (l *Log) AppendAll(group uint32, records []Record, s Summary) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.awaitRoom()
	at, err := l.summaries.set(group, s)
	if err != nil && l.err == nil {
		l.err = fmt.Errorf("encode the summary of group %d: %w", group, err)
		l.wake()
	}
	for _, r := range records {
		kind := save
		if r.IsCheckpoint {
			kind, at.unbounded = checkpoint, false
		}
		l.buffer(group, kind, r.Body)
	}
	return l.lsn
}

// Mark is Append of a record that stands for all earlier ones of the group only together with something
// else, such as a database that still has to become durable: they are replayed until Release.
func (l *Log) Mark(group uint32, m encoding.BinaryAppender) uint64 { return l.add(group, mark, m) }

// Release makes a checkpoint of the record that Mark returned lsn for, unless the group has a later mark.
func (l *Log) Release(group uint32, lsn uint64) uint64 { return l.add(group, release, number(lsn)) }

type number uint64

func (n number) AppendBinary(b []byte) ([]byte, error) {
	return binary.AppendUvarint(b, uint64(n)), nil
}

// Drop says that group has gone, with all its records up to now.
func (l *Log) Drop(group uint32) uint64 { return l.add(group, drop, empty{}) }

type empty struct{}

func (empty) AppendBinary(b []byte) ([]byte, error) { return b, nil }

func (l *Log) add(group uint32, kind byte, m encoding.BinaryAppender) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.awaitRoom()
	if kind == drop {
		l.summaries.drop(group)
	}
	return l.buffer(group, kind, m)
}

func (l *Log) awaitRoom() {
	for len(l.buf) >= batchHeader+l.o.BufferBytes && l.err == nil && !l.closing {
		l.wake() // or nobody would, for the caller that would Flush waits here
		l.room.Wait()
	}
}

func (l *Log) buffer(group uint32, kind byte, m encoding.BinaryAppender) uint64 {
	l.lsn++
	if l.err != nil || l.closing {
		return l.lsn
	}
	start := len(l.buf)
	b := append(l.buf, 0, 0, 0, 0, 0, 0, 0, 0, kind)
	binary.LittleEndian.PutUint32(b[start+4:], group)
	b, err := m.AppendBinary(b)
	n := len(b) - start - recordHeader
	if err == nil && n > MaxRecordBytes {
		err = errTooLarge
	}
	if err != nil {
		// A hole in a group's records must never look like a log without one.
		l.err = fmt.Errorf("append a record of group %d: %w", group, err)
		l.wake()
		return l.lsn
	}
	binary.LittleEndian.PutUint32(b[start:], uint32(n))
	l.buf = b
	l.count++
	return l.lsn
}

// Flush has all that is appended so far written and synced. It does not wait.
func (l *Log) Flush() {
	l.mu.Lock()
	l.wake()
	l.mu.Unlock()
}

func (l *Log) wake() {
	if !l.woken {
		l.woken = true
		l.work.Signal()
	}
}

// Close writes and syncs what is buffered, ends the writer and lets other
// processes in. It returns why the log failed, if it did.
func (l *Log) Close() error {
	l.mu.Lock()
	again := l.closing
	l.closing = true
	l.work.Signal()
	l.mu.Unlock()
	<-l.done
	l.mu.Lock()
	defer l.mu.Unlock()
	if again {
		return errClosed
	}
	l.pool.wait()
	return errors.Join(l.err, l.active.Close(), l.ids.close(), l.lock.Close())
}

// Stats returns the current statistics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.stats
	s.Appended, s.Spares = l.lsn, l.pool.size()
	return s
}
