package node

import (
	"slices"
	"sync/atomic"
)

// Large commands take turns, so that a small one never waits behind all that are there: it would
// otherwise be written, sent and applied after them.
const (
	// largeBytes is from which size on a command is large.
	largeBytes = 16 << 10
	// largeInFlightBytes bounds the large commands that are submitted and not done: enough for one flush to be
	// under way while the next is gathered.
	largeInFlightBytes = 4 << 20
)

// A largeProposalQueue holds back the large commands of this member.
type largeProposalQueue struct {
	waiting []*call      // the loop's own
	busy    atomic.Int64 // bytes that are submitted and not done
	held    atomic.Bool  // some wait, so whoever makes room wakes the loop
}

// take returns those of calls, and of what waits, that are to be submitted now.
func (l *largeProposalQueue) take(calls []*call) []*call {
	now := slices.DeleteFunc(calls, func(c *call) bool {
		large := len(c.cmd) >= largeBytes
		if large {
			l.waiting = append(l.waiting, c)
		}
		return large
	})
	l.held.Store(true) // before room is looked for, or nobody would tell of it
	n := 0
	for _, c := range l.waiting {
		if l.busy.Load() >= largeInFlightBytes {
			break
		}
		l.busy.Add(int64(len(c.cmd)))
		c.countsAsLarge = true
		now = append(now, c)
		n++
	}
	l.waiting = slices.Delete(l.waiting, 0, n)
	l.held.Store(len(l.waiting) > 0)
	return now
}

// done makes the room of a call free, and reports whether others wait for it.
func (l *largeProposalQueue) done(c *call) bool {
	l.busy.Add(-int64(len(c.cmd)))
	return l.held.Load()
}
