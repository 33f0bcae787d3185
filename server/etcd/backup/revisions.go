package backup

import "time"

const (
	// countedBump exceeds the writes of eleven days at a thousand a second.
	countedBump = 1_000_000_000
	// clockRate is how many revisions pass in a microsecond with --range-order=clock.
	clockRate = 1024
	// leastClockRevision is below every revision from a clock since 1974, and above any that counts writes.
	leastClockRevision = 1 << 57
	// clockBump is one year of such revisions. They leave room for about 80 of these.
	clockBump = int64(365*24*time.Hour/time.Microsecond) * clockRate
)

// DefaultBump returns how far above a revision a cluster must begin that continues another one from there, so that it
// reuses none that clients have seen since. It depends on the revision alone, so that all members compute the same.
func DefaultBump(revision int64) int64 {
	if revision >= leastClockRevision {
		return clockBump
	}
	return countedBump
}

// ClockRevision returns the revision that a clock shows at a time, if a revision is from a clock, and 0 if not.
func ClockRevision(like int64, at time.Time) int64 {
	if like < leastClockRevision {
		return 0
	}
	return at.UnixMicro() * clockRate
}
