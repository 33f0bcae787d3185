// Package clustertest runs a black-box test of a cluster, in the manner of Jepsen: concurrent clients execute a
// workload while a nemesis injects faults, and the history of the clients is checked afterwards.
//
// A test has four phases. Prepare waits until all clients are served. The workload runs with the faults. After the
// last fault is healed, the clients read the end state. Then package report checks the saved history.
package clustertest

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/report"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
	"althing/internal/units"
)

const (
	// statusEvery is the time between two lines of progress while nothing else happens.
	statusEvery = 5 * time.Second
	// maxNotes bounds the notes of a run, in which a node may crash after every restart.
	maxNotes = 20
)

// A session has what the tests with and without nodes share.
type session struct {
	recorder *workload.Recorder
	clients  *workload.Clients
	progress io.Writer

	mu      sync.Mutex
	run     report.Run
	started bool // the workload, and with it the clock
}

func newSession(t *testfile.Test, dir string, progress io.Writer) (s *session, err error) {
	s = &session{progress: progress, run: report.Run{Test: t, Dir: dir}}
	s.recorder, err = workload.NewRecorder(dir, t.Workload.Type)
	return s, err
}

// printf writes a line of progress, with the time of the history.
func (s *session) printf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	clock := ""
	if s.started {
		clock = report.Clock(s.recorder.Now())
	}
	fmt.Fprintf(s.progress, "%5s  %s\n", clock, fmt.Sprintf(format, args...))
}

// note adds a sentence to the result, and to the progress.
func (s *session) note(format string, args ...any) {
	s.printf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.run.Notes) < maxNotes {
		s.run.Notes = append(s.run.Notes, fmt.Sprintf(format, args...))
	}
}

// doubt keeps the run from passing.
func (s *session) doubt(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if doubt := fmt.Sprintf(format, args...); !slices.Contains(s.run.Doubts, doubt) {
		s.run.Doubts = append(s.run.Doubts, doubt)
	}
}

// work runs the clients for the test's duration, or until inject returns if that is later.
func (s *session) work(ctx context.Context, inject func(context.Context) []nemesis.Injection) error {
	t := s.run.Test
	s.mu.Lock()
	s.started, s.run.Began = true, s.recorder.Began
	s.mu.Unlock()
	s.printf("%d clients run the workload %s for %v, with seed %d", *t.Client.Count, t.Workload.Type, t.Duration,
		t.Seed)
	ctx, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { s.showStatus(ctx) })
	tasks.Go(func() {
		s.run.Faults = inject(ctx)
		select {
		case <-time.After(t.Duration.Duration - s.recorder.Now()):
		case <-ctx.Done():
		}
		s.run.Length = s.recorder.Now()
		stop()
	})
	err := s.clients.Run(ctx)
	stop()
	tasks.Wait()
	return err
}

func (s *session) showStatus(ctx context.Context) {
	before := s.recorder.Counts()
	for ticks := time.Tick(statusEvery); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		now := s.recorder.Counts()
		since := func(o workload.Outcome) string { return units.Count(now[o] - before[o]) }
		s.printf("  %s ok, %s refused, %s failed, %s unknown", since(workload.OK), since(workload.Refused),
			since(workload.Failed), since(workload.Unknown))
		before = now
	}
}

// finish reads the end state. down reports whether a client's node is known not to run.
func (s *session) finish(ctx context.Context, down func(client int) bool) error {
	s.printf("reading the end state")
	end, err := s.clients.Finish(ctx, down, s.printf)
	s.run.Settled = end.Settled
	switch unread := strings.Join(end.Unread, "; "); {
	case err != nil || ctx.Err() != nil:
	case end.Readers == 0:
		s.doubt("no client could read the end state (%s)", unread)
	case !end.Settled:
		s.doubt("the clients did not come to agree on the end state within %v", s.run.Test.Recovery)
	case end.Refusing || len(end.Unread) >= end.Readers:
		s.doubt("not all clients could read the end state (%s)", unread)
	case unread != "":
		s.note("The end state was not read from nodes that are down (%s).", unread)
	}
	return err
}

// close completes the history, and returns the record of the run.
func (s *session) close() (*report.Run, error) {
	s.run.Attempts, s.run.Homes = s.recorder.Attempts(), s.clients.Homes()
	if err := s.recorder.Close(); err != nil {
		return nil, fmt.Errorf("write the history: %w", err)
	}
	return &s.run, nil
}
