package althing

import (
	"context"
	"time"

	"althing/process"
	"althing/server/rsm"
)

// ticksPerKeyLifetime sets the precision of the log's clock. A key outlives its lifetime by about two ticks.
const ticksPerKeyLifetime = 60

// runKeyClock advances the log's clock while there are idempotency keys that have to expire. With crash faults the
// leader does that, and otherwise every member votes.
func (h *host) runKeyClock(ctx context.Context) {
	c, clock := &h.config, h.config.env.Clock
	// The clock misses the time that a tick takes to commit, which must be short beside the interval.
	interval := max(c.KeyLifetime/ticksPerKeyLifetime, c.ElectionTimeout)
	// The votes for a tick are due at about the same time, so that their median is close to the time of the last.
	reading, since, waitingSince := time.Duration(-1), time.Time{}, time.Time{}
	observe := func() (keys int) {
		s := h.store.Summary()
		if s.Clock != reading {
			reading, since, waitingSince = s.Clock, clock.Now(), clock.Now()
		}
		return s.Keys
	}
	for range c.env.Ticks(ctx, c.heartbeat()) {
		if observe() > 0 && clock.Since(waitingSince) >= interval && (h.byzantine || h.Leads()) {
			waitingSince = clock.Now()
			h.propose(ctx, rsm.Tick(reading, clock.Since(since), c.KeyLifetime))
			observe()
		}
	}
}

// propose submits a command of the replica itself, and waits for it. The caller repeats one that had no effect.
func (h *host) propose(ctx context.Context, cmd []byte) (ok bool) {
	_, err := h.Group.Do(ctx, process.Command, cmd)
	return err == nil
}
