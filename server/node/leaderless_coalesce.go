package node

import (
	"slices"
	"time"
)

// A large record that is changed again and again would reach the database in every version, and be flushed and
// compacted there each time. The WAL and the cache have it already, so the writer waits a moment and stores only the
// last version.

const (
	// coalescedRecordBytes is the size from which the database does not skip replaced versions of a record itself.
	coalescedRecordBytes = 4 << 10
	// coalesceDelay is how long the writer waits for further versions.
	coalesceDelay = time.Second
	// maxCoalescedBytes of queued records end the wait.
	maxCoalescedBytes = 16 << 20
	// recentKeys is how many keys of large records are remembered, to notice that one is changed again.
	recentKeys = 16
)

// A taskQueue has the tasks that wait for the writer, without the versions of large records that nobody will read.
type taskQueue struct {
	tasks  []ioTask
	bytes  int            // of their records
	urgent bool           // one of them is a scan or a sync, for which somebody waits
	large  map[string]int // the task with the last version of each large record, unless a scan or a sync follows it
	recent []string
}

// push appends a task. It reports whether that changes a large record that was changed a short while ago.
func (q *taskQueue) push(t ioTask) (hot bool) {
	q.tasks = append(q.tasks, t)
	if t.scan != nil || t.sync {
		q.urgent = true
		clear(q.large)
		return false
	}
	records := t.change.Records
	for i := range records {
		q.bytes += len(records[i].Value)
	}
	if len(records) != 1 || len(records[0].Value) < coalescedRecordBytes || t.change.Erase != nil {
		return false
	}
	key := records[0].Key
	if i, ok := q.large[key]; ok {
		q.bytes -= len(q.tasks[i].change.Records[0].Value)
		q.tasks[i].change = Change{}
	}
	if q.large == nil {
		q.large = make(map[string]int)
	}
	q.large[key] = len(q.tasks) - 1
	if slices.Contains(q.recent, key) {
		return true
	}
	q.recent = append(q.recent[max(0, len(q.recent)-recentKeys+1):], key)
	return false
}

// mayWait reports whether the tasks can be left for later.
func (q *taskQueue) mayWait() bool { return !q.urgent && q.bytes < maxCoalescedBytes }

// take returns all tasks, and goes on with the memory of spare.
func (q *taskQueue) take(spare []ioTask) []ioTask {
	tasks := q.tasks
	q.tasks, q.bytes, q.urgent = spare[:0], 0, false
	clear(q.large)
	return tasks
}

// delayWriter has the writer wait for coalesceDelay, unless it does already. h.mu is held.
func (h *recordIO) delayWriter() {
	if h.delay != nil {
		return
	}
	h.delay = time.AfterFunc(coalesceDelay, func() {
		h.mu.Lock()
		h.delay = nil
		h.mu.Unlock()
		h.writable.Signal()
	})
}
