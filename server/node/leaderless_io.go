package node

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
)

// A recordIO does the database I/O of a LeaderlessReplica. A pool of readers loads records, and one writer applies
// changes in WAL order once they are durable there.
type recordIO struct {
	s       *LeaderlessReplica
	applied atomic.Uint64 // the records have all changes up to this LSN
	work    sync.WaitGroup

	gate walGate[ioTask] // tasks that are not yet durable in the WAL; owned by the event loop

	mu       sync.Mutex
	writable sync.Cond // for the writer
	readable sync.Cond // for the readers
	queue    taskQueue
	delay    *time.Timer // set while the writer waits for further versions of a record
	wanted   []string    // keys
	closed   bool
}

// An ioTask is a change of records, a scan that sees all earlier changes, or a sync.
type ioTask struct {
	lsn    uint64
	change Change
	scan   func()
	exact  bool // the scan sees no later changes either
	sync   bool
}

type scanResult struct {
	records []process.Record
	rest    process.Range
}

const (
	// readers is the number of concurrent reads: enough to keep an SSD busy.
	readers = 16
	// keysPerReader is how many keys a reader takes at once. A cached read costs less than waking another reader.
	keysPerReader = 8
	// minSequentialRun ascending keys indicate that a range is being copied. One reader then takes all of them.
	minSequentialRun = 16
	// maxUnapplied bounds the bytes of records that the database does not have yet: beyond it, messages of others wait.
	maxUnapplied = 128 << 20
)

func newRecordIO(s *LeaderlessReplica) *recordIO {
	h := &recordIO{s: s}
	h.writable.L, h.readable.L = &h.mu, &h.mu
	return h
}

func (h *recordIO) start() {
	if h.s.keeper == nil {
		return
	}
	h.work.Go(h.runWriter)
	for range readers {
		h.work.Go(h.runReader)
	}
}

// submit schedules a task for when the WAL is durable up to its LSN.
func (h *recordIO) submit(t ioTask) { h.gate.hold(t, t.lsn) }

// release passes the tasks that have become durable to the writer.
func (h *recordIO) release(durable uint64) {
	if !h.gate.ready(durable) {
		return
	}
	h.mu.Lock()
	for h.gate.ready(durable) {
		if h.queue.push(h.gate.release()) {
			h.delayWriter()
		}
	}
	h.mu.Unlock()
	h.writable.Signal()
}

// read asks the readers to load records.
func (h *recordIO) read(keys []string) {
	if len(keys) == 0 {
		return
	}
	h.mu.Lock()
	h.wanted = append(h.wanted, keys...)
	h.mu.Unlock()
	h.readable.Signal()
}

// scan reads the records of a range, including all earlier writes.
func (s *LeaderlessReplica) scan(r process.Range, then func(scanResult)) {
	s.records.submit(ioTask{lsn: s.lsn, scan: s.scanner(r, then)})
	s.wake()
}

// scanner returns the scan of an ioTask.
func (s *LeaderlessReplica) scanner(r process.Range, then func(scanResult)) func() {
	return func() {
		records, rest, err := s.o.Records.Scan(r)
		if err != nil {
			s.n.fail(fmt.Errorf("store %d: read its records: %w", s.id, err))
			return
		}
		then(scanResult{records, rest})
	}
}

// runWriter executes the released tasks in order, and batches consecutive changes.
func (h *recordIO) runWriter() {
	var changes []Change
	var tasks []ioTask
	for {
		clear(tasks)
		h.mu.Lock()
		for (len(h.queue.tasks) == 0 || h.delay != nil && h.queue.mayWait()) && !h.closed {
			h.writable.Wait()
		}
		tasks = h.queue.take(tasks)
		h.mu.Unlock()
		if len(tasks) == 0 {
			return
		}
		for i := range tasks {
			t := &tasks[i]
			if t.scan == nil && !t.sync {
				changes = append(changes, t.change)
				if i < len(tasks)-1 {
					continue
				}
			}
			if len(changes) > 0 {
				if err := h.s.o.Records.Apply(changes); err != nil {
					h.s.n.fail(fmt.Errorf("store %d: write its records: %w", h.s.id, err))
					return
				}
			}
			clear(changes)
			changes = changes[:0]
			if h.applied.Store(t.lsn); h.s.overloaded.Load() {
				h.s.wake()
			}
			switch {
			case t.exact:
				t.scan()
			case t.scan != nil:
				h.work.Go(t.scan)
			case t.sync:
				lsn := t.lsn // The task's memory is reused.
				h.work.Go(func() { h.sync(lsn) })
			}
		}
	}
}

// sync makes the database durable, so that the WAL can be truncated.
func (h *recordIO) sync(lsn uint64) {
	if err := h.s.o.Records.Sync(); err != nil {
		h.s.n.fail(fmt.Errorf("store %d: make its records durable: %w", h.s.id, err))
		return
	}
	h.s.enqueue(func(in *leaderlessInbox) { in.synced = lsn })
}

// runReader loads the wanted records and puts them into the inbox.
func (h *recordIO) runReader() {
	for {
		h.mu.Lock()
		for len(h.wanted) == 0 && !h.closed {
			h.readable.Wait()
		}
		if h.closed {
			h.mu.Unlock()
			return
		}
		n := 1
		for n < len(h.wanted) && h.wanted[n-1] < h.wanted[n] {
			n++
		}
		if n < minSequentialRun {
			n = min(len(h.wanted), keysPerReader)
		}
		keys := h.wanted[:n:n]
		if h.wanted = h.wanted[n:]; len(h.wanted) > 0 {
			h.readable.Signal()
		}
		h.mu.Unlock()
		found, err := h.load(keys)
		if err != nil {
			h.s.n.fail(fmt.Errorf("store %d: %w", h.s.id, err))
			return
		}
		h.s.enqueue(func(in *leaderlessInbox) {
			if len(found) >= minSequentialRun {
				in.runs = append(in.runs, found)
			} else {
				in.loaded = append(in.loaded, found...)
			}
		})
	}
}

// load reads the records of some keys.
func (h *recordIO) load(keys []string) ([]process.Record, error) {
	if r, ok := h.s.o.Records.(RunReader); ok && len(keys) >= minSequentialRun {
		return r.ReadRun(keys)
	}
	found := make([]process.Record, len(keys))
	for i, key := range keys {
		value, err := h.s.o.Records.Read(key)
		if err != nil {
			return nil, fmt.Errorf("read the record %q: %w", key, err)
		}
		found[i] = process.Record{Key: key, Value: value}
	}
	return found, nil
}

// close applies the released changes and stops all goroutines.
func (h *recordIO) close() {
	h.mu.Lock()
	if h.closed = true; h.delay != nil {
		h.delay.Stop()
	}
	h.mu.Unlock()
	h.writable.Signal()
	h.readable.Broadcast()
	h.work.Wait()
}
