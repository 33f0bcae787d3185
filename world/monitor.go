package world

import (
	"time"

	"althing/process"
)

// A TimedMonitor is a Monitor of properties that depend on the clocks of replicas that take no step, such as "at most
// one replica has an unexpired lease". Before each Stepped, a World calls ClockShows for every replica.
type TimedMonitor interface {
	process.Monitor
	ClockShows(id process.ID, now time.Duration)
}

// A TimerDescriber is a Process that can say what a timer is for. A trace has the description as the note of the
// timeout.
type TimerDescriber interface {
	DescribeTimer(t process.Timer) string
}

// Monitored reports whether the protocol's Monitor checks the steps of w. It does not if the protocol has none, or if
// w is a Clone and the Monitor could not be copied.
func (w *World) Monitored() bool { return w.check.monitor != nil }
