package bubble

import (
	"sync"
	"time"
)

// A Clock is the clock of one machine. Its monotonic clock may drift from the bubble's time, and its wall clock may
// also be offset. It implements core.Clock.
type Clock struct {
	mu     sync.Mutex
	since  time.Time     // the true time of the last change of drift
	read   time.Time     // what Now returned then
	drift  float64       // 0.01: the clock is 1 % fast
	offset time.Duration // of Date from Now
}

// NewClock returns a correct clock.
func NewClock() *Clock { return &Clock{since: time.Now(), read: time.Now()} }

// SetDrift changes the clock's rate to 1+drift.
func (c *Clock) SetDrift(drift float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read, c.since, c.drift = c.now(), time.Now(), drift
}

// Jump sets the wall clock to the true time plus an offset.
func (c *Clock) Jump(offset time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset = time.Now().Add(offset).Sub(c.now())
}

func (c *Clock) now() time.Time {
	passed := time.Since(c.since)
	return c.read.Add(passed + time.Duration(float64(passed)*c.drift))
}

// Now reads the monotonic clock.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now()
}

// Since returns the time that has passed since a result of Now.
func (c *Clock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

// Date reads the wall clock.
func (c *Clock) Date() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now().Add(c.offset)
}

// After returns a channel that receives once this clock has advanced by d, at its current rate.
func (c *Clock) After(d time.Duration) <-chan time.Time { return time.After(c.trueDuration(d)) }

// Tick is like After, but repeats until stop is called.
func (c *Clock) Tick(d time.Duration) (ticks <-chan time.Time, stop func()) {
	t := time.NewTicker(c.trueDuration(d))
	return t.C, t.Stop
}

func (c *Clock) trueDuration(d time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(float64(d) / (1 + c.drift))
}
