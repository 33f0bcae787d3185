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

// clockConfirmed reports whether Now rests on the clocks of a majority. A single member is its own majority.
func (l *Local) clockConfirmed() bool { return l.clock.agreed.Load() || len(l.Releases()) == 0 }

// A sighting is what a survey has found out about a member.
type sighting struct {
	id      process.ID
	name    string // for people
	label   string // for metrics; empty if the member has been removed
	reached bool
	offset  time.Duration // how far its system clock is ahead of this member's
	Holding
}

// Survey asks all members for their time and their handoffs. It corrects this member's clock, and advances the time up
// to which expired keys are reclaimed. label returns the ID by which clients know a member.
func (l *Local) Survey(ctx context.Context, names map[process.ID]string, label func(process.ID) string) {
	members, began := l.members(), l.Now()
	if len(members) == 0 { // A member that joins does not know the others yet.
		return
	}
	var work sync.WaitGroup
	all := make([]sighting, len(members))
	for i, id := range members {
		all[i] = sighting{id: id, name: names[id], label: label(id)}
		work.Go(func() { l.sight(ctx, &all[i]) })
	}
	work.Wait()
	var offsets []time.Duration
	for _, m := range all {
		if m.reached && m.id != l.self {
			offsets = append(offsets, m.offset)
		}
	}
	l.clock.agree(offsets, len(members))
	if now := l.Now(); now.Before(began) { // The clock was fast when the survey began.
		began = now
	}
	l.horizon.observe(all, began, !l.ClockInDoubt())
}

// sight asks one member.
func (l *Local) sight(ctx context.Context, m *sighting) {
	if m.label == "" {
		return
	}
	asked, began := l.clock.read()
	held, err := l.HoldingOf(ctx, m.id)
	_, ended := l.clock.read()
	switch m.Holding, m.reached = held, err == nil; {
	case m.id == l.self:
	case err != nil:
		l.metrics.offset.DeleteLabelValues(m.label)
	default:
		m.offset = held.Clock.Sub(time.Unix(0, int64(asked+(ended-began)/2)))
		l.metrics.offset.WithLabelValues(m.label).Set(m.offset.Seconds())
	}
}
