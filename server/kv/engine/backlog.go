package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// backlogBytes is the size at which a backlog goes to the engine. A larger one costs less for each record, and lets
	// a reader wait longer who finds it full: this takes about 15 ms.
	backlogBytes = 4 << 20
	// backlogAge bounds how long records stay in the backlog, so that a rare reader finds few.
	backlogAge = time.Second
	// largeRecordBytes is the mean size of records from which copying them costs more than their order saves.
	largeRecordBytes = 4 << 10
	// mediumRecordBytes is the mean size of records from which a long backlog gains too little for its memory. It then
	// goes to the engine at a fraction of its limit, 1/mediumDivisor.
	mediumRecordBytes = 512
	mediumDivisor     = 16
)

// A backlog buffers batches on their way to Pebble. Pebble searches its memtable for each record's position, starting
// from the previous one. So a large sorted batch takes half the time, and a record that every batch replaces is written
// once.
type backlog struct {
	limitBytes int

	mu    sync.Mutex
	held  records
	full  bool        // the timer has been told to hand over at once
	timer *time.Timer // hands over what is held

	deferred atomic.Uint64 // batches so far; changes under mu
	drained  atomic.Uint64 // those that the engine has

	// Under State.commits: memory that is used again.
	spare  records
	sorted *pebble.Batch
}

// records are changes of keys. Keys lie apart from values, so that sorting stays within the processor's cache.
type records struct {
	keys, values []byte
	count        int
	byTable      [256][]record // by the first byte of the key: many tables come in order
}

// A record is where the bytes of one change lie. Later changes have later places.
type record struct {
	key, keyEnd     uint32
	value, valueEnd uint32
	deletes         bool
}

func (r *records) sizeBytes() int { return len(r.keys) + len(r.values) }

// worthWriting reports whether the records have reached the limit for their mean size.
func (r *records) worthWriting(limitBytes int) bool {
	if r.sizeBytes() >= r.count*mediumRecordBytes {
		limitBytes /= mediumDivisor
	}
	return r.sizeBytes() >= limitBytes
}

// add copies the changes of a batch.
func (r *records) add(b *pebble.Batch) {
	if len(r.values)+b.Len() > cap(r.values) {
		r.values = slices.Grow(r.values, len(r.values)+b.Len()) // append would grow it by quarters
	}
	for from := b.Reader(); ; {
		kind, key, value, ok, err := from.Next()
		if must(err); !ok {
			return
		}
		x := record{key: uint32(len(r.keys)), value: uint32(len(r.values)),
			deletes: kind == pebble.InternalKeyKindDelete}
		if !x.deletes && kind != pebble.InternalKeyKindSet {
			panic(fmt.Sprintf("disk: a deferred batch has a change of kind %v", kind))
		}
		r.keys, r.values = append(r.keys, key...), append(r.values, value...)
		x.keyEnd, x.valueEnd = uint32(len(r.keys)), uint32(len(r.values))
		r.byTable[key[0]] = append(r.byTable[key[0]], x)
		r.count++
	}
}

// moveTo adds the last change of each key to a batch, in the order of the keys, and leaves r empty.
func (r *records) moveTo(b *pebble.Batch) {
	key := func(x *record) []byte { return r.keys[x.key:x.keyEnd] }
	for t, table := range r.byTable {
		slices.SortFunc(table, func(x, y record) int {
			if c := bytes.Compare(key(&x), key(&y)); c != 0 {
				return c
			}
			return cmp.Compare(x.key, y.key)
		})
		for i := range table {
			switch x := &table[i]; {
			case i+1 < len(table) && bytes.Equal(key(x), key(&table[i+1])):
			case x.deletes:
				must(b.Delete(key(x), nil))
			default:
				must(b.Set(key(x), r.values[x.value:x.valueEnd], nil))
			}
		}
		r.byTable[t] = table[:0]
	}
	r.keys, r.values, r.count = r.keys[:0], r.values[:0], 0
}

// must stops at an error of a batch in memory, which is a mistake of the program. The engine reports what is wrong
// with the disk to the Fault.
func must(err error) {
	if err != nil {
		panic(fmt.Errorf("engine: write a backlog: %w", err))
	}
}

// DB returns the engine, which has all batches that were committed or deferred before the call.
func (s *State) DB() *pebble.DB {
	if n := s.backlog.deferred.Load(); s.backlog.drained.Load() < n {
		s.commits.Lock()
		defer s.commits.Unlock()
		s.drainBacklog(n)
	}
	return s.db
}

// RawDB returns the engine as it is: it may lack the batches that were deferred since the last call of DB.
func (s *State) RawDB() *pebble.DB { return s.db }

// Defer is Commit for a batch that only sets and deletes single keys, none of them empty. The engine gets it later, in
// one write with those before and after it. One goroutine calls it.
func (s *State) Defer(b *pebble.Batch) error {
	l := &s.backlog
	// On a full disk the engine soon takes no more writes, and readers must not wait for it.
	if b.Len() > l.limitBytes/2 || b.Len() > int(b.Count())*largeRecordBytes || s.lacksSpace() {
		return s.Commit(b)
	}
	s.pace.arrive(b, s.db)
	l.mu.Lock()
	before := l.held.sizeBytes()
	l.held.add(b)
	l.deferred.Add(1)
	size := l.held.sizeBytes()
	switch {
	case l.timer == nil:
		l.timer = time.AfterFunc(backlogAge, s.catchUp)
	case !l.full && l.held.worthWriting(l.limitBytes):
		l.full = true
		l.timer.Reset(0)
	case before == 0:
		l.timer.Reset(backlogAge)
	}
	l.mu.Unlock()
	if size >= 2*l.limitBytes { // the engine does not keep up
		s.DB()
	}
	return nil
}

func (s *State) lacksSpace() bool {
	p, ok := s.fs.(*WaitForSpaceFS)
	return ok && p.waiting.Load() > 0
}

// catchUp hands the backlog over, unless the state is closed.
func (s *State) catchUp() {
	if s.Acquire() {
		defer s.Release()
		s.DB()
	}
}

// drainBacklog gives the backlog to the engine, unless that has the first n deferred batches. s.commits is held.
func (s *State) drainBacklog(n uint64) {
	l := &s.backlog
	if l.drained.Load() >= n {
		return
	}
	l.mu.Lock()
	l.held, l.spare, l.full = l.spare, l.held, false
	n = l.deferred.Load()
	l.mu.Unlock()
	if l.sorted == nil {
		l.sorted = s.db.NewBatch(pebble.WithMaxRetainedSizeBytes(2 * l.limitBytes))
	}
	l.spare.moveTo(l.sorted)
	must(s.write(l.sorted))
	l.sorted.Reset()
	l.drained.Store(n)
}
