package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

const (
	// baseCheck is how often the writer makes sure that the latest point can still be restored.
	baseCheck = time.Minute
	// baseRetry is the pause after a failure. It doubles with each further one, up to baseCheck.
	baseRetry = 2 * time.Second
	// maxLocalFailures is after how many base backups that this member cannot make it leaves the work to another.
	maxLocalFailures = 4
)

// A baseScheduler takes the base backups of a writer, and applies the retention period.
type baseScheduler struct {
	*writer
	failures, localFailures int // in a row
	expired                 time.Time
}

// run returns nil when ctx ends, and an error if another member should take over.
func (s *baseScheduler) run(ctx context.Context) error {
	for pause := time.Duration(0); s.Sleep(ctx, pause); {
		var err error
		pause, err = s.step(ctx)
		s.report.update(func(status *Status) { status.BaseFailing = err != nil })
		s.applyRetention(ctx) // A failure may be that of a full target.
		switch {
		case ctx.Err() != nil:
		case s.report.result("write a base backup", err):
			s.failures = 0
		case s.localFailures >= maxLocalFailures:
			return err
		default:
			pause, s.failures = min(baseRetry<<min(s.failures, 8), baseCheck), s.failures+1
		}
	}
	return nil
}

// step takes a base backup if one is due, and returns the time until the next step.
func (s *baseScheduler) step(ctx context.Context) (time.Duration, error) {
	bases, err := s.bases(ctx, s.generation)
	if err != nil {
		return 0, err
	}
	tail, _ := parseSegment(s.current().Tail)
	var last baseID
	if len(bases) > 0 {
		last = bases[len(bases)-1].baseID
	}
	age := s.Clock.Date().Sub(last.at.Time())
	idle := s.Continuous && last.from == tail.to
	broken := len(bases) == 0
	if !broken && s.Continuous {
		if broken, err = s.hasHole(ctx, last.from, tail.to); err != nil {
			return 0, err
		}
	}
	if broken && s.current().Base != "" {
		s.report.log.Error("continuous backup: objects were removed from the target, so a base backup is due")
		s.update(func(h *Head) { h.Base = "" }) // The lag grows until it is stored.
	}
	if broken || age.Abs() >= s.BaseEvery && !idle {
		from := tail.to
		if !s.Continuous { // Without a log, a counter orders the base backups.
			from.Revision = last.from.Revision + 1
		}
		if last, err = s.upload(ctx, from); err != nil {
			return 0, err
		}
		age, s.expired = 0, time.Time{}
	}
	if last.name() != s.current().Base {
		s.update(func(h *Head) { h.Base = last.name() })
	}
	return min(max(s.BaseEvery-age, s.Flush), baseCheck), nil
}

// hasHole reports whether a segment is missing between two positions.
func (s *baseScheduler) hasHole(ctx context.Context, from, to Position) (bool, error) {
	log, err := s.segments(ctx, s.generation, from, func(x segmentID) bool { return x.to.compare(to) <= 0 })
	for err == nil && to.compare(from) > 0 {
		i, found := endingAt(log, to)
		if !found {
			return true, nil
		}
		to = log[i].from
	}
	return false, err
}

// applyRetention runs after each base backup, and once per interval without one.
func (s *baseScheduler) applyRetention(ctx context.Context) {
	if s.Retention == 0 || !s.expired.IsZero() && s.Since(s.expired) < s.BaseEvery {
		return
	}
	now, err := s.earlierClock(ctx, s.generation, s.Clock.Date())
	if err == nil {
		err = s.expire(ctx, s.Cluster, s.generation, now.Add(-s.Retention))
	}
	if s.report.result("delete expired backups", err) {
		s.expired = s.Clock.Now()
	}
}

// upload takes a base backup, which has everything that the log has up to a position.
func (s *baseScheduler) upload(ctx context.Context, from Position) (id baseID, err error) {
	began := s.Clock.Now()
	f, revision, err := s.take(ctx)
	if err != nil {
		s.localFailures++
		return id, err
	}
	s.localFailures = 0
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	info, err := f.Stat()
	if err != nil {
		return id, err
	}
	id = baseID{at: Position{revision, s.Clock.Date().UnixNano()}, from: from}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout(info.Size()))
	defer cancel()
	r, w := io.Pipe()
	encoded := make(chan struct{})
	go func() {
		defer close(encoded)
		w.CloseWithError(newEncoder(s.Key).encode(id.path(s.generation), w, f))
	}()
	err = s.Store.Put(ctx, id.path(s.generation), r, -1)
	r.CloseWithError(io.ErrClosedPipe)
	if <-encoded; err == nil {
		s.report.log.Info("uploaded a base backup", "revision", revision, "bytes", info.Size(),
			"took", s.Since(began).Round(time.Millisecond))
	}
	return id, err
}

// take writes a backup to a temporary file, which the caller must remove.
func (s *baseScheduler) take(ctx context.Context) (f *os.File, revision int64, err error) {
	if s.NeedsQuorum {
		if err := s.Feed.Barrier(ctx); err != nil {
			return nil, 0, fmt.Errorf("reach a quorum: %w", err)
		}
	}
	if f, err = os.CreateTemp(s.Scratch, "base-*"); err != nil {
		return nil, 0, err
	}
	name := f.Name()
	if err = f.Close(); err == nil {
		revision, err = s.Feed.Backup(ctx, name)
	}
	if err == nil {
		f, err = os.Open(name)
	}
	if err != nil {
		return nil, 0, errors.Join(err, os.RemoveAll(name))
	}
	return f, revision, nil
}
