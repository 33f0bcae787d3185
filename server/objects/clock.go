package objects

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/protocol/dynamo"
)

// maxDeviation is how far a member's clock may be from the majority's and still be used. Two members then differ by
// less than the store accepts, with room for the error of the measurement.
const maxDeviation = dynamo.MaxClockOffset / 3

// A clusterClock gives the time for the timestamps of writes. That is the system clock, unless it has jumped or
// disagrees with most members: then it is the last agreed time, advanced by the monotonic clock.
type clusterClock struct {
	read   func() (wall, monotonic time.Duration)
	origin atomic.Int64 // the agreed time at which the monotonic clock was 0
	agreed atomic.Bool  // a majority has answered since the start
}

func newClusterClock(read func() (wall, monotonic time.Duration)) *clusterClock {
	c := &clusterClock{read: read}
	wall, monotonic := read()
	c.origin.Store(int64(wall - monotonic))
	return c
}

// now returns the time since 1970, and how much was added to the system clock to get it.
func (c *clusterClock) now() (t, correction time.Duration) {
	wall, monotonic := c.read()
	if d := time.Duration(c.origin.Load()) + monotonic - wall; d.Abs() > maxDeviation {
		return wall + d, d
	}
	return wall, 0
}

// agree adopts the median of the system clocks, if a majority of the members has answered. offsets say how far the
// clocks of the others are ahead. Of two medians the earlier one counts, because a fast clock does more harm.
func (c *clusterClock) agree(offsets []time.Duration, members int) {
	all := append(slices.Clone(offsets), 0)
	if 2*len(all) <= members {
		return
	}
	slices.Sort(all)
	wall, monotonic := c.read()
	if median := all[(len(all)-1)/2]; median.Abs() > maxDeviation {
		wall += median
	}
	c.origin.Store(int64(wall - monotonic))
	c.agreed.Store(true)
}

// Now implements Store.
func (l *Local) Now() time.Time {
	t, _ := l.clock.now()
	return time.Unix(0, int64(t))
}

// ClockInDoubt reports whether the system clock has not been confirmed by a majority of the members.
func (l *Local) ClockInDoubt() bool {
	_, correction := l.clock.now()
	return correction != 0 || !l.clock.agreed.Load()
}

// CompareClocks asks the other members what time it is. name returns how clients know a member.
func (l *Local) CompareClocks(ctx context.Context, name func(process.ID) string) {
	var work sync.WaitGroup
	var mu sync.Mutex
	var offsets []time.Duration
	members := l.members()
	for _, id := range members {
		if id == l.self || name(id) == "" {
			continue
		}
		work.Go(func() {
			asked, began := l.clock.read()
			h, err := l.HoldingOf(ctx, id)
			if err != nil {
				l.metrics.offset.DeleteLabelValues(name(id))
				return
			}
			_, ended := l.clock.read()
			offset := h.Clock.Sub(time.Unix(0, int64(asked+(ended-began)/2)))
			l.metrics.offset.WithLabelValues(name(id)).Set(offset.Seconds())
			mu.Lock()
			defer mu.Unlock()
			offsets = append(offsets, offset)
		})
	}
	work.Wait()
	if len(members) > 0 { // a member that joins does not know the others yet
		l.clock.agree(offsets, len(members))
	}
}
