package node

import (
	"slices"
	"sync/atomic"
)

// Large commands are throttled. Otherwise a small command would be written, sent and applied behind all of them.
const (
	// largeBytes is the size from which a command counts as large.
	largeBytes = 16 << 10
	// largeInFlightBytes bounds the large commands in flight. It allows for one flush to run while the next is
	// collected.
	largeInFlightBytes = 4 << 20
)

// A largeProposalQueue holds back this member's large commands.
type largeProposalQueue struct {
	waiting []*call      // owned by the event loop
	busy    atomic.Int64 // bytes in flight
	held    atomic.Bool  // calls are waiting, so done must wake the loop
}

// take queues the large calls, and returns all calls that may be submitted now.
func (l *largeProposalQueue) take(calls []*call) []*call {
	now := slices.DeleteFunc(calls, func(c *call) bool {
		large := len(c.cmd) >= largeBytes
		if large {
			l.waiting = append(l.waiting, c)
		}
		return large
	})
	l.held.Store(true) // Set it before checking for room, or a wake-up could be lost.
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

// done releases the bytes of a call, and reports whether other calls are waiting.
func (l *largeProposalQueue) done(c *call) bool {
	l.busy.Add(-int64(len(c.cmd)))
	return l.held.Load()
}
