package oraclenode

import (
	"log/slog"
	"time"
)

// repeatInterval is how long a warning is not repeated. A bad source would otherwise write a line for each of its feeds
// in each round.
const repeatInterval = time.Minute

// A rateLimitedLog writes one warning of each topic in a repeatInterval, and counts the others. One goroutine uses it,
// with a bounded set of topics.
type rateLimitedLog struct {
	log    *slog.Logger
	topics map[string]topic
}

type topic struct {
	lastWritten time.Time
	skipped     int
}

func newRateLimitedLog(log *slog.Logger) *rateLimitedLog {
	return &rateLimitedLog{log, map[string]topic{}}
}

func (q *rateLimitedLog) warn(about, message string, args ...any) {
	t := q.topics[about]
	if time.Since(t.lastWritten) < repeatInterval {
		t.skipped++
		q.topics[about] = t
		return
	}
	if t.skipped > 0 {
		args = append(args, "similar", t.skipped)
	}
	q.log.Warn(message, args...)
	q.topics[about] = topic{lastWritten: time.Now()}
}
