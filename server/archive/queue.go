package archive

import (
	"context"
	"sync"
	"time"
)

// An upload is a segment, and the progress that the head may show once it is stored.
type upload struct {
	id       segmentID
	data     []byte // nil: only progress
	revision int64
	through  time.Time
}

// An uploadQueue is the buffer between a capture and the repository. It has one goroutine at each end.
type uploadQueue struct {
	limit  int64 // of bytes; the last segment may exceed it
	report *reporter
	pushed chan struct{} // each holds one signal
	tried  chan struct{}

	mu      sync.Mutex
	uploads []upload
	bytes   int64
	failing bool // the last upload has failed
	closed  bool
}

func newUploadQueue(limit int64, report *reporter) *uploadQueue {
	return &uploadQueue{limit: limit, report: report, pushed: make(chan struct{}, 1), tried: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitRoom waits while the queue is full and the repository works; the store keeps the changes meanwhile. If it is
// full during an outage, it returns a gapError.
func (q *uploadQueue) awaitRoom(ctx context.Context) error {
	for {
		q.mu.Lock()
		full, failing := q.bytes >= q.limit, q.failing
		q.mu.Unlock()
		switch {
		case !full:
			return nil
		case failing:
			return gapError{ReasonOverflow}
		}
		select {
		case <-q.tried:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (q *uploadQueue) push(u upload) {
	q.change(q.pushed, func() {
		if n := len(q.uploads); u.data == nil && n > 1 { // The first may be on its way.
			q.uploads[n-1].revision, q.uploads[n-1].through = u.revision, u.through
			return
		}
		q.uploads, q.bytes = append(q.uploads, u), q.bytes+int64(len(u.data))
	})
}

// close says that nothing more is pushed.
func (q *uploadQueue) close() { q.change(q.pushed, func() { q.closed = true }) }

// first waits for the oldest upload. It returns false if ctx ends, or the queue is closed and empty.
func (q *uploadQueue) first(ctx context.Context) (upload, bool) {
	for {
		q.mu.Lock()
		if len(q.uploads) > 0 {
			defer q.mu.Unlock()
			return q.uploads[0], true
		}
		closed := q.closed
		q.mu.Unlock()
		if closed {
			return upload{}, false
		}
		select {
		case <-q.pushed:
		case <-ctx.Done():
			return upload{}, false
		}
	}
}

// attempted removes the oldest upload if it is stored.
func (q *uploadQueue) attempted(stored bool) {
	q.change(q.tried, func() {
		if q.failing = !stored; stored {
			q.bytes -= int64(len(q.uploads[0].data))
			q.uploads[0] = upload{}
			q.uploads = q.uploads[1:]
		}
	})
}

func (q *uploadQueue) change(wake chan struct{}, f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	f()
	q.report.update(func(s *Status) { s.Buffered = q.bytes })
	signal(wake)
}
