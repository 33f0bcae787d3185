// Package hlc is the hybrid logical clock of the leaderless stores. It bounds the clock offset that a replica accepts,
// and recovers from timestamps beyond the bound.
//
// A write must get a greater timestamp than the versions that it replaces, or two replicas may each drop the other's
// winner. A version from the far future can be neither refused nor changed, because other replicas already have it.
// Following it would stop the clock until that time has come. So the six highest bits of a timestamp count epochs: a
// replica that sees such a timestamp starts the next epoch, in which it goes by its own clock again. Every timestamp of
// that epoch is greater than the bad one, and other replicas adopt the epoch with the first write that they receive.
//
// Timestamps are still compared as plain numbers, so replicas that know nothing of epochs pick the same winners. The
// remaining 42 bits of milliseconds last until the year 2109.
package hlc

import (
	"math"
	"time"

	"althing/clock"
)

const (
	// MaxOffset is how far a timestamp may be ahead of a replica's clock and still move it. That is far more than
	// synchronized clocks differ by, and short enough to wait out.
	MaxOffset = 30 * time.Second
	// MaxEpoch is the last epoch. In it, a timestamp beyond MaxOffset still affects only the writes that replace it.
	MaxEpoch = 1<<(64-epochShift) - 1
	// epochPause is the least time between two epochs, so that a clock that stays wrong does not use them up at once.
	epochPause = 10 * time.Minute

	epochShift = 58
	timeMask   = 1<<epochShift - 1
)

// Epoch returns the epoch of a timestamp.
func Epoch(t clock.Hybrid) uint8 { return uint8(t >> epochShift) }

// Time returns a timestamp without its epoch.
func Time(t clock.Hybrid) clock.Hybrid { return t & timeMask }

// Ahead reports whether a timestamp is more than MaxOffset ahead of now, the time since 1970.
func Ahead(t clock.Hybrid, now time.Duration) bool {
	return int64(Time(t).Wall()) > now.Milliseconds()+MaxOffset.Milliseconds()
}

func start(epoch uint8) clock.Hybrid { return clock.Hybrid(epoch) << epochShift }

// A Clock issues the timestamps of one replica. The zero Clock is in epoch 0.
type Clock struct {
	Last    clock.Hybrid  // the greatest timestamp that was issued or accepted
	Entered time.Duration // when the epoch last changed; 0: not since the start
}

// Resume returns the clock of a replica that had reached an epoch before it restarted.
func Resume(epoch uint8) Clock { return Clock{Last: start(epoch)} }

// Epoch returns the current epoch.
func (c *Clock) Epoch() uint8 { return Epoch(c.Last) }

// Witness moves the clock past t, and reports whether t is within MaxOffset. If it is not, the clock starts a new epoch
// where it may, and otherwise stays as it is.
func (c *Clock) Witness(t clock.Hybrid, now time.Duration) bool {
	if !Ahead(t, now) {
		c.raise(t, now)
		return true
	}
	if Epoch(t) < MaxEpoch && (c.Entered == 0 || (now-c.Entered).Abs() >= epochPause) {
		c.raise(start(Epoch(t)+1), now)
	}
	return false
}

// Next returns the timestamp of a write that must win over the timestamp after.
func (c *Clock) Next(after clock.Hybrid, now time.Duration) clock.Hybrid {
	if own := c.Last; Ahead(own, now) { // this replica's clock was set back
		c.Last = start(Epoch(own))
		c.Witness(own, now)
	}
	c.Witness(after, now)
	base := min(max(c.Last, after), math.MaxUint64-1)
	physical := min(clock.NewHybrid(uint64(max(0, now.Milliseconds())), 0), timeMask)
	t := max(base+1, start(Epoch(base))|physical)
	if !Ahead(t, now) {
		c.raise(t, now)
	}
	return t
}

func (c *Clock) raise(t clock.Hybrid, now time.Duration) {
	if Epoch(t) > c.Epoch() {
		c.Entered = now
	}
	c.Last = max(c.Last, t)
}
