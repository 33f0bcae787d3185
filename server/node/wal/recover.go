package wal

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// Open opens the log in fs, and makes one if there is none. It calls replay
// with the records of each group from its last durable checkpoint on, in the
// order in which they were appended; rec is valid during the call only. An
// error of replay ends Open. The records of a group with a Loss go there instead.
//
// Open fails with a *CorruptError if something that was durable is missing and
// Options.Damaged does not accept that, with ErrLocked if another process has the log open,
// and with ErrVersion if a newer program wrote it. Then nothing on disk has changed.
//
// It reads the log twice. Apart from a Loss, it holds no more than a batch in memory.
func Open(fs FS, o Options, replay func(group uint32, rec []byte) error) (*Log, error) {
	if err := o.check(); err != nil {
		return nil, fmt.Errorf("open log in %v: %w", fs, err)
	}
	lock, err := fs.Lock()
	if err != nil {
		return nil, fmt.Errorf("open log in %v: %w", fs, err)
	}
	l := &Log{
		o: o, fs: fs, lock: lock, done: make(chan struct{}),
		pool: pool{fs: fs, bytes: o.SegmentBytes, maxFiles: o.Spares}, ids: identifierWriter{fs: fs},
	}
	l.work.L, l.room.L, l.pool.idle.L = &l.mu, &l.mu, &l.pool.mu
	if err := l.open(replay); err != nil {
		l.pool.wait()
		if l.active != nil {
			l.active.Close()
		}
		l.ids.close()
		lock.Close()
		return nil, fmt.Errorf("open log in %v: %w", fs, err)
	}
	go l.run()
	return l, nil
}

func (l *Log) open(replay func(group uint32, rec []byte) error) error {
	rest, err := l.list()
	if err != nil {
		return err
	}
	r := scanner{fs: l.fs, segs: l.segs, pins: retention{}, dropped: make(map[uint32]uint64)}
	if r.ids, r.nonce, err = readIdentifiers(l.fs, l.segs); err != nil {
		return err
	}
	if err := r.scan(); err != nil {
		return err
	}
	r.findMissingEnds(hashBoot(l.o.Boot))
	losses, err := l.acceptLosses(&r)
	if err != nil {
		return err
	}
	if err := l.adopt(&r, rest); err != nil {
		return err
	}
	if err := r.replay(losses, replay); err != nil {
		return err
	}
	if err := l.refreshSummaries(losses); err != nil {
		return err
	}
	for group := range losses {
		// The segments around a hole are the evidence of it, until a checkpoint replaces the group's records.
		r.pins[group] = retentionPoint{seq: r.floor}
	}
	if err := l.resume(&r); err != nil {
		return err
	}
	r.report(l.o.Repaired, l.o.Noted)
	return nil
}

// acceptLosses asks the caller whether each group can go on with its Loss.
func (l *Log) acceptLosses(r *scanner) (map[uint32]*Loss, error) {
	if len(r.holes) == 0 {
		return nil, nil
	}
	if l.o.Damaged == nil {
		return nil, &r.holes[0].CorruptError
	}
	losses := r.losses(l.o.Groups)
	for _, group := range slices.Sorted(maps.Keys(losses)) {
		if err := l.o.Damaged(group, losses[group]); err != nil {
			return nil, err
		}
	}
	return losses, nil
}

// refreshSummaries takes the summaries from the recovered groups. Those on disk may be older than the last batch.
func (l *Log) refreshSummaries(losses map[uint32]*Loss) error {
	if l.o.Recovered == nil {
		return nil
	}
	summaries, err := l.o.Recovered()
	if err != nil {
		return err
	}
	for group, s := range summaries {
		at, err := l.summaries.set(group, s)
		if err != nil {
			return fmt.Errorf("encode the summary of group %d: %w", group, err)
		}
		at.unbounded = losses[group] != nil && losses[group].Unbounded
	}
	l.summaries.promised = false // resume writes them.
	return nil
}

// resume prepares the writer to go on after what r has found. It identifies all of that on disk, because the groups may
// reveal what they have recovered without saving anything.
func (l *Log) resume(r *scanner) error {
	l.nonce, l.seq, l.lsn, l.pins, l.floor = r.nonce, r.next-1, r.lsn, r.pins, r.floor
	id := &l.ids.last
	id.nonce, id.boot, id.seq, id.lsn, id.floor = l.nonce, hashBoot(l.o.Boot), l.seq, l.lsn, l.floor
	id.summaries = l.summaries.append(nil)
	for _, found := range r.ids.all() {
		l.ids.serial = max(l.ids.serial, found.serial)
	}
	if len(l.segs) > 0 && l.last().end < capacity(l.last().size) && l.last().first >= r.activeFirst() &&
		!r.truncated() && !r.damagedFrom(l.last().first) {
		id.segment, id.size = l.last().first, l.last().size
		l.pool.preallocate()
	} else if err := l.rotate(r.next, 0); err != nil {
		return err
	}
	if err := l.ids.writeAll(l.active, 0); err != nil {
		return err
	}
	if n := len(r.holes); n > 0 {
		h := &r.holes[n-1]
		l.condemned = l.segs[slices.IndexFunc(l.segs, func(s segment) bool { return s.first >= h.to })].first
		h = &r.holes[0]
		l.damage.Cause = fmt.Sprintf("%s: offset %d, batch %d: %s", h.File, h.Offset, h.Seq, h.Reason)
	}
	l.floor = l.needed()
	l.publishCondemned()
	l.buf, l.spare = make([]byte, batchHeader), make([]byte, batchHeader)
	l.stats = Stats{Durable: l.lsn, Segments: len(l.segs)}
	l.stats.Oldest, _, l.stats.Pinned = l.pins.oldest()
	return nil
}

// list finds the segments, in order, and returns the other files that are the
// log's.
func (l *Log) list() (rest []string, err error) {
	names, err := l.fs.List()
	if err != nil {
		return nil, fmt.Errorf("list the directory: %w", err)
	}
	slices.Sort(names)
	for _, name := range names {
		if seq, ok := cutName(name, logExt); ok {
			l.segs = append(l.segs, segment{name: name, first: seq})
		}
		for _, ext := range []string{freeExt, tempExt} {
			if n, ok := cutName(name, ext); ok {
				rest = append(rest, name)
				l.pool.last = max(l.pool.last, n)
			}
		}
	}
	slices.SortFunc(l.segs, func(a, b segment) int { return cmp.Compare(a.first, b.first) })
	return rest, nil
}

// adopt makes durable what r has read. It is the first to change anything on disk.
func (l *Log) adopt(r *scanner, rest []string) error {
	for _, name := range rest {
		keep := len(l.pool.free) < l.pool.maxFiles && r.next > 1 && l.reusable(name)
		if keep {
			l.pool.free = append(l.pool.free, name)
		} else if err := l.fs.Remove(name); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
	}
	if r.nonce == 0 {
		var b [8]byte
		rand.Read(b[:])                                // never fails: the package's promise
		r.nonce = binary.LittleEndian.Uint64(b[:]) | 1 // 0 stands for any
	}
	if len(l.segs) == 0 {
		return nil
	}
	for _, id := range r.restored {
		if err := withFile(l.fs, fileName(id.segment, logExt), func(f File) error {
			if err := writeAt(f, id.frame, id.offset); err != nil {
				return err
			}
			return f.Sync()
		}); err != nil {
			return fmt.Errorf("restore batch %d: %w", id.seq, err)
		}
	}
	f, err := l.fs.Open(l.last().name)
	if err != nil {
		return fmt.Errorf("open %s: %w", l.last().name, err)
	}
	l.active = f
	if err := l.repairTail(r); err != nil {
		return fmt.Errorf("repair the tail of %s: %w", l.last().name, err)
	}
	if err := l.fs.Sync(); err != nil { // a crash may have come between a rename and its sync
		return fmt.Errorf("sync the directory: %w", err)
	}
	return nil
}

// reusable reports whether a free file can become a segment.
func (l *Log) reusable(name string) bool {
	if _, ok := cutName(name, freeExt); !ok {
		return false
	}
	f, err := l.fs.Open(name)
	if err != nil {
		return false
	}
	size, err := f.Size()
	return closeFile(f, err) == nil && size == l.o.SegmentBytes
}

// repairTail makes the last segment durable as it was read, and erases the remains of a torn batch.
func (l *Log) repairTail(r *scanner) error {
	f, s := l.active, l.last()
	if r.lastSeq >= s.first {
		// A sync that failed, or never came, may have left the batch in a cache
		// that takes it for written. Writing it again is the one way to be sure.
		h, body, err := r.read(f, s, r.lastAt, r.lastSeq)
		if err != nil || body == nil {
			return cmp.Or(err, errSecondRead(r.lastSeq))
		}
		last := make([]byte, frameSize(int64(h.length)))
		h.put(last)
		copy(last[batchHeader:], body)
		if _, err := f.WriteAt(last, r.lastAt); err != nil {
			return fmt.Errorf("write at %d: %w", r.lastAt, err)
		}
		if len(last) <= maxSlotBytes {
			l.ids.last.frame, l.ids.last.offset = last[:batchHeader+len(body)], r.lastAt
		}
	}
	// The same holds for the newer slot, which must be durable while the other one is overwritten.
	slots, newer := r.ids.slots[s.first], 0
	if slots[0] == nil || slots[1] != nil && slots[1].compare(slots[0]) > 0 {
		newer = 1
	}
	if l.ids.slot = 1 - newer; slots[newer] != nil {
		if err := writeAt(f, slots[newer].encode(nil), slotOffset(s.size, newer)); err != nil {
			return fmt.Errorf("write slot %d: %w", newer, err)
		}
	}
	// The next batch has the number of the torn one. If that is torn too, its
	// sectors and those left here could make up a batch that was given up.
	// Without its first sector it cannot come back. The remains of a batch that was durable stay, as evidence.
	full := slots[newer] != nil && s.end >= capacity(s.size)
	if n := min(sector, s.size-s.end); n > 0 && !full && !r.damagedFrom(r.next-1) {
		if _, err := f.WriteAt(zeros[:n], s.end); err != nil {
			return fmt.Errorf("write at %d: %w", s.end, err)
		}
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}

func errSecondRead(seq uint64) error {
	return fmt.Errorf("batch %d reads differently the second time", seq)
}

// replay reads the log again and hands out what the groups still need.
func (r *scanner) replay(losses map[uint32]*Loss, each func(group uint32, rec []byte) error) error {
	deliver := func(seq, lsn uint64, rec record) error {
		at, ok := r.pins[rec.group]
		if !ok || lsn < at.lsn || rec.kind == drop || rec.kind == release {
			return nil
		}
		if loss := losses[rec.group]; loss != nil {
			loss.add(seq, rec.body)
		} else if err := each(rec.group, rec.body); err != nil {
			return fmt.Errorf("replay record %d of group %d: %w", lsn, rec.group, err)
		}
		return nil
	}
	for _, run := range r.runs {
		if err := withFile(r.fs, run.segment.name, func(f File) error {
			return r.replayRun(f, run, deliver)
		}); err != nil {
			return err
		}
	}
	return nil
}

func (r *scanner) replayRun(f File, run run, deliver func(seq, lsn uint64, rec record) error) error {
	for off, seq := run.offset, run.from; seq < run.to; seq++ {
		h, body, err := r.read(f, run.segment, off, seq)
		if err != nil || body == nil {
			return cmp.Or(err, errSecondRead(seq))
		}
		off += frameSize(int64(h.length))
		err = eachRecord(&h, body, func(lsn uint64, rec record) error { return deliver(seq, lsn, rec) })
		if err != nil {
			return err
		}
	}
	return nil
}
