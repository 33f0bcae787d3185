package kv

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/lthash"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/engine"
)

// A snapshot is the stored records in order of their keys, but for what compactions gave up, so that it
// depends neither on the storage engine nor on its files:
//
//	magic, format version       16 + 1 bytes
//	block …                     any number of them
//	block of no bytes           the end
//
// A block is the size of its payload and a checksum, four bytes each, the
// larger first, and the payload: records, each the sizes of key and value as
// varints, the key and the value. The checksum goes on over all blocks up to
// this one, so that none can be missing, or the end.
const (
	snapshotMagic = "althing kv image"
	// snapshotBlockBytes is when a block is closed: a write or two each.
	snapshotBlockBytes = 256 << 10
	// maxSnapshotBlockBytes bounds a block: one record can be large, for the event log
	// has all the keys of one revision in one.
	maxSnapshotBlockBytes = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// crc goes on with a checksum.
func crc(sum uint32, b []byte) uint32 { return crc32.Update(sum, castagnoli, b) }

// A storeSnapshot is a consistent view of the whole store, which is valid until it is closed.
type storeSnapshot struct {
	s       *Store
	e       *engine.State
	garbage *garbageHashCache
	snap    *pebble.Snapshot
	meta    meta
}

func (s *Store) Image() (process.Image, error) {
	p, err := s.pin()
	if err != nil {
		return nil, err
	}
	i := &storeSnapshot{s: s, e: p.engine, garbage: p.garbage, snap: p.engine.DB().NewSnapshot()}
	b, err := value(i.snap, keyMeta) // the snapshot may be newer than p
	m, cutErr := cutMeta(b)
	if err = errors.Join(err, cutErr); err != nil {
		return nil, errors.Join(fmt.Errorf("take a snapshot: %w", err), i.Close())
	}
	i.meta = m
	return i, nil
}

func (i *storeSnapshot) State() process.State { return i.meta.state }

func (i *storeSnapshot) Close() error {
	defer i.e.Release()
	return i.snap.Close()
}

func (i *storeSnapshot) WriteTo(to io.Writer) (int64, error) {
	w := &blockWriter{to: to}
	w.write(append([]byte(snapshotMagic), formatVersion))
	err := i.each(func(k, v []byte) error {
		w.block = binary.AppendUvarint(w.block, uint64(len(k)))
		w.block = binary.AppendUvarint(w.block, uint64(len(v)))
		w.block = append(append(w.block, k...), v...)
		if len(w.block) >= snapshotBlockBytes {
			w.flush()
		}
		return w.err
	})
	if len(w.block) > 0 {
		w.flush()
	}
	w.flush() // the end
	if err = errors.Join(err, w.err); err != nil {
		return w.n, fmt.Errorf("write a snapshot: %w", err)
	}
	return w.n, nil
}

// each calls f with the records of the snapshot. It omits garbage, and emits a sweeper record which says that none is
// left.
func (i *storeSnapshot) each(f func(k, v []byte) error) error {
	var age garbageTracker
	var size uint64
	err := each(i.snap, nil, nil, func(k, v []byte) error {
		switch {
		case bytes.Equal(k, keyMeta):
			return errors.Join(f(k, v), f(keySwept, i.meta.sweptAll(size).append(nil)))
		case k[0] == tableMeta || age.next(k) <= i.meta.compacted:
			return nil
		case k[0] == tableData:
			size += storedSize(k, v)
		}
		return f(k, v)
	})
	return i.s.inspect(err)
}

// sweptAll returns the record of a sweeper that has left nothing but versions of so many bytes.
func (m *meta) sweptAll(left uint64) swept {
	return swept{rev: m.compacted, freed: m.written - min(m.written, left)}
}

type blockWriter struct {
	to    io.Writer
	block []byte
	sum   uint32
	n     int64
	err   error // the first
}

func (w *blockWriter) write(b []byte) {
	if w.err == nil {
		var n int
		n, w.err = w.to.Write(b)
		w.n += int64(n)
	}
}

func (w *blockWriter) flush() {
	if len(w.block) > maxSnapshotBlockBytes {
		w.err = errors.Join(w.err, fmt.Errorf("block of %d bytes: %w", len(w.block), ErrSnapshot))
	}
	var head [8]byte
	binary.BigEndian.PutUint32(head[:], uint32(len(w.block)))
	w.sum = crc(crc(w.sum, head[:4]), w.block)
	binary.BigEndian.PutUint32(head[4:], w.sum)
	w.write(head[:])
	w.write(w.block)
	w.block = w.block[:0]
}

// staged is a snapshot that was taken in and not yet loaded.
type staged struct {
	number uint64
	e      *engine.State
	in     *loadedState
}

// Stage implements process.Machine. Bytes that are no snapshot, or one that no store can have written, give ErrImage or
// ErrFormat and leave nothing behind.
//
// With Options.Digest the state has the digest of all that was read: whoever knows the right one needs not trust the
// snapshot. Snapshots of earlier releases can have garbage, and then nobody certifies their digest: the event log that
// comes with garbage tells the sweeper what to remove.
func (s *Store) Stage(r io.Reader) (process.State, error) {
	if s.pub.Load() == nil {
		return process.State{}, ErrClosed
	}
	s.unstage()
	number, e, err := s.createNext()
	if err != nil {
		return process.State{}, err
	}
	s.opts.Metrics.Loading.Set(1)
	defer s.opts.Metrics.Loading.Set(0)
	in, err := s.readSnapshot(e, r)
	if err == nil {
		err = s.dir.Sync()
	}
	if err != nil {
		e.MarkForRemoval()
		e.Release()
		return process.State{}, fmt.Errorf("stage a snapshot: %w", err)
	}
	s.staged = &staged{number, e, in}
	state := in.meta.state
	state.Digest = in.digest
	return state, nil
}

// createNext creates an empty state after the current one. It skips a directory whose lock is held: the engine of a
// damaged store that this one has replaced may be stuck there until the process ends.
func (s *Store) createNext() (number uint64, e *engine.State, err error) {
	for number = s.dir.Number() + 1; ; number++ {
		dir := s.dir.Path(number)
		if err := s.opts.FS.RemoveAll(dir); err != nil {
			return 0, nil, fmt.Errorf("make room for a snapshot: %w", err)
		}
		if e, err = engine.Open(s.disk, dir); !engine.IsLocked(err) {
			return number, e, err
		}
	}
}

// StagesConcurrently implements node.ConcurrentStager: Stage writes to a database of its own.
func (*Store) StagesConcurrently() {}

// unstage drops the staged snapshot, if there is one.
func (s *Store) unstage() {
	if s.staged != nil {
		s.staged.e.MarkForRemoval()
		s.staged.e.Release()
		s.staged = nil
	}
}

// Load implements process.Machine. The marker is what decides which state is
// found after a crash; it moves at once.
func (s *Store) Load() error {
	if s.staged == nil {
		return errors.New("load: no snapshot is staged")
	}
	// The version makes an earlier release say why it cannot open the store.
	if s.staged.in.usesLabels() {
		if err := s.PinLabels(); err != nil {
			return err
		}
	}
	if s.staged.in.meta.desc != nil && !s.pinned.Load() {
		if err := s.dir.SetVersion(shardedVersion); err != nil {
			return err
		}
	}
	if s.staged.in.meta.version > 0 {
		if err := s.Pin(); err != nil {
			return err
		}
	}
	if err := s.dir.Move(s.staged.number); err != nil {
		return err
	}
	s.sweeper.stop()
	s.install(s.staged.e, s.staged.in)
	s.staged = nil
	return nil
}

// readSnapshot reads a snapshot into an empty state and makes it durable.
func (s *Store) readSnapshot(e *engine.State, r io.Reader) (*loadedState, error) {
	began := time.Now()
	in := &snapshotReader{from: bufio.NewReader(r), e: e, garbage: never}
	if s.opts.Digest {
		in.recordHash = newRecordHash()
	}
	if err := in.header(); err != nil {
		return nil, err
	}
	for {
		more, err := in.nextBlock()
		if err != nil {
			return nil, err
		}
		if !more {
			break
		}
	}
	found, err := in.end()
	if err != nil {
		return nil, err
	}
	read := time.Now()
	if err := e.DB().Flush(); err != nil {
		return nil, err
	}
	s.opts.Metrics.Staged(time.Since(began), time.Since(read))
	return found, nil
}

// end validates the snapshot as a whole, and adds the records that are local to this replica.
func (r *snapshotReader) end() (*loadedState, error) {
	found, err := loadState(r.e.DB())
	if err != nil {
		return nil, errors.Join(ErrSnapshot, err)
	}
	if found.meta.rev < r.newest || found.swept.rev > found.meta.compacted {
		return nil, fmt.Errorf("snapshot of revision %d with changes of %d, swept to %d: %w",
			found.meta.rev, r.newest, found.swept.rev, ErrSnapshot)
	}
	if err := checkAttached(r.e.DB(), found); err != nil {
		return nil, err
	}
	if found.meta.compacted < r.garbage {
		found.swept = found.meta.sweptAll(r.size)
		err = r.e.DB().Set(keySwept, found.swept.append(nil), pebble.NoSync)
	}
	if r.recordHash == nil || err != nil {
		return found, err
	}
	found.recordHash, found.removed = r.recordHash, new(lthash.Hash)
	found.digest = digestOf(&r.recordHash.hash, &found.meta)
	return found, found.saveHashes(r.e)
}

// checkAttached verifies that every key attached to a lease exists and has that lease.
func checkAttached(db *pebble.DB, in *loadedState) error {
	v := &view{r: db, rev: in.meta.rev}
	return eachOf(db, tableAttach, func(k, _ []byte) error {
		id := int64(binary.BigEndian.Uint64(k[1:]))
		kv, err := v.version(k[9:], v.rev)
		if err != nil {
			return err
		}
		if _, ok := in.leases[id]; !ok || kv == nil || kv.Lease != id {
			return fmt.Errorf("key attached to lease %d that is not: %w", id, ErrSnapshot)
		}
		return nil
	})
}

type snapshotReader struct {
	from   *bufio.Reader
	e      *engine.State
	sum    uint32
	last   []byte // key
	newest int64  // revision of a version or a change
	block  bytes.Buffer

	age        garbageTracker
	garbage    int64       // the least revision at which a compaction would have given up any of it
	size       uint64      // of all versions
	recordHash *recordHash // nil: no digest is wanted
}

func (r *snapshotReader) header() error {
	var b [len(snapshotMagic) + 1]byte
	if _, err := io.ReadFull(r.from, b[:]); err != nil {
		return fmt.Errorf("read header: %w", errors.Join(ErrSnapshot, err))
	}
	if string(b[:len(snapshotMagic)]) != snapshotMagic {
		return ErrSnapshot
	}
	if v := b[len(snapshotMagic)]; v != formatVersion {
		return fmt.Errorf("snapshot of version %d: %w", v, ErrFormat)
	}
	return nil
}

// nextBlock reads one block. more is false for the last one, which is empty.
func (r *snapshotReader) nextBlock() (more bool, err error) {
	var head [8]byte
	if _, err := io.ReadFull(r.from, head[:]); err != nil {
		return false, fmt.Errorf("read block: %w", errors.Join(ErrSnapshot, err))
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > maxSnapshotBlockBytes {
		return false, fmt.Errorf("block of %d bytes: %w", size, ErrSnapshot)
	}
	r.block.Reset()
	// The buffer grows with the bytes that arrive, not with the announced size.
	if _, err := io.CopyN(&r.block, r.from, int64(size)); err != nil {
		return false, fmt.Errorf("read block: %w", errors.Join(ErrSnapshot, err))
	}
	r.sum = crc(crc(r.sum, head[:4]), r.block.Bytes())
	if r.sum != binary.BigEndian.Uint32(head[4:]) {
		return false, fmt.Errorf("checksum of a block: %w", ErrSnapshot)
	}
	if size == 0 {
		return false, nil
	}
	b := r.e.DB().NewBatch()
	defer b.Close()
	for d := (wire.Decoder{B: r.block.Bytes()}); len(d.B) > 0; {
		if err := r.record(&d, b); err != nil {
			return false, err
		}
	}
	return true, b.Commit(pebble.NoSync)
}

func (r *snapshotReader) record(d *wire.Decoder, b *pebble.Batch) error {
	keySize, valueSize := d.Uint(), d.Uint()
	left := uint64(len(d.B))
	if d.Bad || keySize > left || valueSize > left-keySize {
		return fmt.Errorf("record beyond its block: %w", ErrSnapshot)
	}
	k, v := d.B[:keySize], d.B[keySize:keySize+valueSize]
	d.B = d.B[keySize+valueSize:]
	if bytes.Compare(r.last, k) >= 0 {
		return fmt.Errorf("record out of order: %w", ErrSnapshot)
	}
	r.last = append(r.last[:0], k...)
	if err := checkRecord(k, v); err != nil {
		return fmt.Errorf("record %x: %w", k[:min(len(k), 32)], errors.Join(ErrSnapshot, err))
	}
	r.garbage = min(r.garbage, r.age.next(k))
	if k[0] != tableMeta {
		r.recordHash.insert(k, v)
	}
	switch k[0] {
	case tableData:
		_, rev, _ := cutSuffix(k)
		r.newest, r.size = max(r.newest, rev), r.size+storedSize(k, v)
	case tableEvent:
		r.newest = max(r.newest, int64(binary.BigEndian.Uint64(k[1:])))
	}
	return b.Set(k, v, nil)
}
