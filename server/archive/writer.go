package archive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"althing/server/member/core"
)

// listEvery is after how many heartbeats the writer looks for a later generation.
const listEvery = 8

// errReplaced ends a writer when another member has taken over.
var errReplaced = errors.New("another member has taken over")

// A writer uploads one generation, from a takeover until it is replaced, stopped, or finds a gap.
type writer struct {
	*Archiver
	generation string
	capture    *capture // nil if there are only base backups
	queue      *uploadQueue
	progressed chan struct{} // holds one signal

	mu      sync.Mutex
	head    Head
	contact time.Time // when the last barrier returned
}

// claim writes this member's name into the head of a generation, and returns its writer.
func (a *Archiver) claim(ctx context.Context, generation string, h Head, c *capture) (*writer, error) {
	h.Writer, h.Released = core.Hex(a.Member), false
	w := &writer{Archiver: a, generation: generation, capture: c, head: h, contact: a.Clock.Now(),
		queue: newUploadQueue(a.BufferBytes, a.report), progressed: make(chan struct{}, 1)}
	if c != nil {
		c.out, c.through = w.queue, h.Through
	}
	if err := w.publish(ctx); err != nil {
		return nil, err
	}
	return w, nil
}

func (w *writer) current() Head {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.head
}

// update changes the head in memory, and has it published.
func (w *writer) update(f func(*Head)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	h := &w.head
	f(h)
	if b, ok := parseBase(h.Base); ok {
		if h.Restorable = b.at.Time(); h.Through.After(h.Restorable) {
			h.Restorable = h.Through
		}
	}
	signal(w.progressed)
}

// run returns why the writer has ended. When running ends, it uploads what is left, until life ends.
func (w *writer) run(life, running context.Context) error {
	w.report.log.Info("writing the continuous backup", "generation", w.generation)
	w.report.update(func(s *Status) { s.Writer = true })
	defer w.report.update(func(s *Status) { s.Writer, s.BaseFailing, s.Buffered = false, false, 0 })
	session, end := context.WithCancelCause(life)
	working, stop := context.WithCancel(session)
	defer stop()
	defer context.AfterFunc(running, stop)()

	var tasks sync.WaitGroup
	tasks.Go(func() { end(w.heartbeat(session)) })
	tasks.Go(func() {
		if err := (&baseScheduler{writer: w}).run(working); err != nil {
			end(err)
		}
	})
	var err error
	if w.capture != nil {
		err = w.writeLog(session, working, &tasks)
	} else {
		<-working.Done()
	}
	interrupted := context.Cause(session)
	end(nil)
	tasks.Wait()
	if interrupted != nil {
		return interrupted
	}
	w.update(func(h *Head) { h.Released = running.Err() != nil })
	if failed := w.beat(life, false); errors.Is(failed, errReplaced) {
		return failed
	}
	return err
}

// writeLog captures changes, and returns when all that it has captured is uploaded.
func (w *writer) writeLog(session, working context.Context, tasks *sync.WaitGroup) (err error) {
	barriers := make(chan time.Time, 1)
	tasks.Go(func() { w.confirm(working, barriers) })
	var capturing sync.WaitGroup
	capturing.Go(func() {
		defer w.queue.close()
		if err = w.capture.run(session, working, barriers); errors.Is(err, gapError{ReasonOverflow}) {
			w.report.log.Error("continuous backup: the buffer is full, so there will be a gap until the target is back",
				"--backup-buffer-bytes", w.BufferBytes)
		}
	})
	for u, ok := w.queue.first(session); ok; u, ok = w.queue.first(session) {
		stored := w.store(session, u)
		if w.queue.attempted(stored); !stored && !w.Sleep(session, w.Flush/4) {
			break
		}
	}
	capturing.Wait()
	return err
}

// confirm passes a barrier in each flush interval, and sends the time at which it began.
func (w *writer) confirm(ctx context.Context, barriers chan<- time.Time) {
	for range w.NowAndEvery(ctx, w.Flush) {
		began := w.Clock.Date()
		if w.Feed.Barrier(ctx) != nil {
			continue
		}
		w.mu.Lock()
		w.contact = w.Clock.Now()
		w.mu.Unlock()
		select {
		case barriers <- began:
		default: // The capture is busy.
		}
	}
}

func (w *writer) store(ctx context.Context, u upload) bool {
	if u.data != nil && !w.report.result("upload changes", w.put(ctx, u.id.path(w.generation), u.data)) {
		return false
	}
	w.update(func(h *Head) {
		if h.Revision, h.Through = u.revision, u.through.UTC(); u.data != nil {
			h.Tail = u.id.name()
		}
	})
	return true
}

// heartbeat publishes the head after each upload, and also during a long one. It returns why the writer must end.
func (w *writer) heartbeat(ctx context.Context) error {
	for count := 0; ; count++ {
		select {
		case <-w.progressed:
		case <-w.Clock.After(w.Flush * 5 / 4):
		case <-ctx.Done():
			return ctx.Err()
		}
		if w.isolated() {
			continue
		}
		err := w.beat(ctx, count%listEvery == 1)
		if _, gap := errors.AsType[gapError](err); gap || errors.Is(err, errReplaced) {
			return err
		}
		if !w.report.result("update the head", err) {
			count = 0 // Another member may have started a generation meanwhile.
		}
	}
}

// isolated reports whether this member may be missing changes. It then falls silent, so that another takes over.
func (w *writer) isolated() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Continuous && (w.Since(w.contact) > w.Flush*3/2 || w.capture.failing.Load())
}

// beat publishes the head, unless this member is no longer its writer.
func (w *writer) beat(ctx context.Context, list bool) error {
	stored, err := w.Repository.head(ctx, w.generation)
	if list || isDamage(err) {
		latest, err := w.latestGeneration(ctx, w.Cluster)
		if err != nil {
			return err
		}
		if latest > w.generation {
			return fmt.Errorf("%w, with generation %s", errReplaced, latest)
		}
	}
	switch {
	case isDamage(err):
		return gapError{ReasonDamaged}
	case err != nil:
		return err
	case stored.Writer != core.Hex(w.Member):
		return errReplaced
	}
	return w.publish(ctx)
}

func (w *writer) publish(ctx context.Context) error {
	h := w.current()
	h.Written = w.Clock.Date().UTC()
	if err := w.putHead(ctx, w.generation, h); err != nil {
		return err
	}
	w.report.observe(h)
	return nil
}
