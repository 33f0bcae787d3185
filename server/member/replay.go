package member

import (
	"context"
	"time"

	"althing/server/kv"
	"althing/server/member/deploy"
)

const (
	// replayPoll is how often the progress of a replay is checked.
	replayPoll = 10 * time.Millisecond
	// replayLogEvery is how often a long replay logs its progress.
	replayLogEvery = 2 * time.Second
)

// awaitReplay waits until the store has everything that this member had applied before it stopped.
func awaitReplay(ctx context.Context, h *deploy.Host) error {
	if h.Node.DamagedAtOpen()[kv.MetaGroup].State { // The log does not continue the store.
		return h.Repairs.Outdated(storeDir)
	}
	from, to := h.Group.Applied(), h.Group.ReplayIndex()
	if from >= to || h.Repairs.Pending(storeDir) { // An empty store needs a peer, which may be down.
		return nil
	}
	h.Log.Info("replaying the log", "entries", to-from)
	ticks, stop := h.Clock.Tick(replayPoll)
	defer stop()
	for logged := h.Clock.Now(); h.Group.Applied() < to; {
		select {
		case <-ticks:
		case <-h.Node.Failed():
			return h.Node.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
		if h.Since(logged) > replayLogEvery {
			logged = h.Clock.Now()
			h.Log.Info("replaying the log", "entries left", to-h.Group.Applied())
		}
	}
	h.Log.Info("replayed the log", "entries", to-from)
	return nil
}
