package core

import (
	"context"
	"iter"
	"net"
	"time"

	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

// An Env is a member's access to its surroundings. Simulations and fault injectors replace its fields.
type Env struct {
	Clock  Clock               // nil: the system clock
	Dial   transport.Dial      // for connections to other members; nil: a net.Dialer
	FS     FS                  // for everything in the data directory; nil: OS
	Disk   func(wal.FS) wal.FS // wraps the file system of the write-ahead log; nil: no wrapper
	Sealer node.Sealer         // finds proofs of work; nil: the node's miner
}

// WithDefaults returns e with the real clock and file system in place of those that are nil. Dial stays nil, because
// the peer transport then uses a dialer with its own timeout and keep-alive.
func (e Env) WithDefaults() Env {
	if e.Clock == nil {
		e.Clock = systemClock{}
	}
	if e.FS == nil {
		e.FS = OS{}
	}
	return e
}

// DialContext connects with Dial, or else with a net.Dialer.
func (e *Env) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if e.Dial == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return e.Dial(ctx, network, address)
}

// A Clock tells the time and makes timers. Leases, protocol timers and timestamps use it. Deadlines of requests and
// connections do not, because no guarantee depends on their accuracy.
type Clock interface {
	// Now and Since measure intervals. They may drift, but they never jump.
	Now() time.Time
	Since(t time.Time) time.Duration
	// Date reads the wall clock, which may be wrong and may jump.
	Date() time.Time
	// After returns a channel that receives once, after d.
	After(d time.Duration) <-chan time.Time
	// Tick returns a channel that receives every d, until stop is called. The first interval may be longer, by
	// at most TimerGrid.
	Tick(d time.Duration) (ticks <-chan time.Time, stop func())
}

type systemClock struct{}

func (systemClock) Now() time.Time                         { return time.Now() }
func (systemClock) Since(t time.Time) time.Duration        { return time.Since(t) }
func (systemClock) Date() time.Time                        { return time.Now() }
func (systemClock) After(d time.Duration) <-chan time.Time { return time.After(d) }

func (systemClock) Tick(d time.Duration) (<-chan time.Time, func()) {
	t := time.NewTicker(d)
	if d%TimerGrid != 0 {
		return t.C, t.Stop
	}
	align := time.AfterFunc(time.Until(GridPoint(time.Now()).Add(TimerGrid)), func() { t.Reset(d) })
	return t.C, func() { align.Stop(); t.Stop() }
}

// TimerGrid is the interval on whose multiples periodic timers fall where they can. Waking the process costs an idle
// member more than its periodic work, and timers that fire together share one wake-up.
const TimerGrid = 100 * time.Millisecond

// GridPoint returns the last multiple of TimerGrid up to t. Unlike Truncate, it keeps the monotonic reading.
func GridPoint(t time.Time) time.Time { return t.Add(-t.Sub(t.Truncate(TimerGrid))) }

// Since returns the time that has passed since t.
func (e *Env) Since(t time.Time) time.Duration { return e.Clock.Since(t) }

// Stopwatch returns a monotonic clock that starts below TimerGrid, and is aligned with it.
func (e *Env) Stopwatch() func() time.Duration {
	clock, origin := e.Clock, GridPoint(e.Clock.Now())
	return func() time.Duration { return clock.Since(origin) }
}

// Sleep waits for d. It returns false if ctx ends first.
func (e *Env) Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-e.Clock.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Ticks yields the time after every interval d, until ctx ends.
func (e *Env) Ticks(ctx context.Context, d time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticks, stop := e.Clock.Tick(d)
		defer stop()
		for {
			select {
			case now := <-ticks:
				if !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// NowAndEvery is like Ticks, but also yields once immediately.
func (e *Env) NowAndEvery(ctx context.Context, d time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		if yield(e.Clock.Now()) {
			e.Ticks(ctx, d)(yield)
		}
	}
}
