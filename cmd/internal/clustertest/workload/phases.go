package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/cmd/internal/clustertest/client"
	"althing/cmd/internal/clustertest/testfile"
)

const (
	// longTimeout is the least timeout of the operations before and after the workload, which may read everything.
	longTimeout = 10 * time.Second
	// roundPause separates two rounds of probes or of final reads.
	roundPause = 500 * time.Millisecond
	// reportEvery is how often a wait is reported.
	reportEvery = 10 * time.Second
)

// A Progress reports what a phase is waiting for.
type Progress func(format string, args ...any)

// A NotServed error says that a client got no answer before the workload began.
type NotServed struct {
	Client int
	Node   string
	Cause  error
}

func (e *NotServed) Error() string {
	return fmt.Sprintf("client %d of %s is not served: %s", e.Client, e.Node, describe(e.Cause))
}

func (w *worker) patience() time.Duration { return max(w.config.Timeout.Duration, longTimeout) }

// try executes an operation outside the history. A refusal counts as an answer.
func (w *worker) try(ctx context.Context, op client.Op) error {
	if err := w.connect(ctx); err != nil {
		return err
	}
	if _, outcome, err := w.do(ctx, op, w.patience()); !outcome.Answered() {
		return err
	}
	return nil
}

// Prepare waits until every client is served, creates the initial state, and starts the clock of the history.
// It gives up after patience, or as soon as abandon returns an error.
func (c *Clients) Prepare(ctx context.Context, patience time.Duration, abandon func() error, progress Progress) error {
	began := time.Now()
	for attempt, reported := 1, began.Add(-reportEvery/2); ; attempt++ {
		failures := make([]error, len(c.workers))
		c.each(func(w *worker) { failures[w.index] = w.try(ctx, c.generator.probe()) })
		if errors.Join(failures...) == nil {
			c.recorder.Began = time.Now()
			if failures[0] = c.workers[0].openBank(ctx, attempt); failures[0] == nil {
				return nil
			}
		}
		i := slices.IndexFunc(failures, isFatal)
		fatal := i >= 0
		if !fatal {
			i = slices.IndexFunc(failures, func(err error) bool { return err != nil })
		}
		err := &NotServed{i, c.workers[i].config.Nodes[0].Name, failures[i]}
		if fatal || time.Since(began) > patience {
			return err
		}
		if err := abandon(); err != nil {
			return err
		}
		if !sleep(ctx, roundPause) {
			return ctx.Err()
		}
		if time.Since(reported) > reportEvery {
			reported = time.Now()
			progress("waiting, because %v", err)
		}
	}
}

// openBank creates the accounts, if the workload has any. Only an attempt that succeeds enters the history.
func (w *worker) openBank(ctx context.Context, attempt int) error {
	if w.test.Workload.Type != testfile.Bank {
		return nil
	}
	op := w.generator.opening(attempt)
	if _, _, err := w.do(ctx, op, w.patience()); err != nil {
		return fmt.Errorf("init: %w", err)
	}
	w.recorder.record(event{Process: w.process, Type: "invoke", Op: op})
	w.recorder.record(event{Process: w.process, Type: "ok", Op: op})
	return nil
}
