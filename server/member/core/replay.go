package core

import (
	"context"
	"log/slog"
	"time"
)

const (
	// replayPoll is how often the progress of a replay is checked.
	replayPoll = 10 * time.Millisecond
	// replayLogEvery is how often a long replay logs its progress.
	replayLogEvery = 2 * time.Second
)

// AwaitReplay waits until the machine has everything that this member had applied before it stopped.
func (r Replica) AwaitReplay(ctx context.Context, clock Clock, log *slog.Logger) error {
	from, to := r.Group.Applied(), r.Group.ReplayIndex()
	if from >= to {
		return nil
	}
	log.Info("replaying the log", "entries", to-from)
	ticks, stop := clock.Tick(replayPoll)
	defer stop()
	for logged := clock.Now(); r.Group.Applied() < to; {
		select {
		case <-ticks:
		case <-r.Node.Failed():
			return r.Node.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
		if clock.Since(logged) > replayLogEvery {
			logged = clock.Now()
			log.Info("replaying the log", "entries left", to-r.Group.Applied())
		}
	}
	log.Info("replayed the log", "entries", to-from)
	return nil
}
