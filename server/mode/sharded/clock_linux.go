package sharded

import (
	"time"

	"golang.org/x/sys/unix"
)

// maxError returns how far the clock is from the true time at most, if it is synchronized: see adjtimex(2).
func maxError() (time.Duration, bool) {
	var t unix.Timex
	state, err := unix.Adjtimex(&t)
	return time.Duration(t.Maxerror) * time.Microsecond, err == nil && state != unix.TIME_ERROR
}
