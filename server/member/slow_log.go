package member

import (
	"log/slog"
	"sync"
	"time"
)

// slowInterval is the least time between two lines about slow calls: under overload, all are slow.
const slowInterval = time.Second

// A slowLog logs calls that took long.
type slowLog struct {
	threshold time.Duration   // 0: no call is logged
	exempt    map[string]bool // methods that may take any time; set before the first call

	mu       sync.Mutex
	last     time.Time
	unlogged int // slow calls since then
}

func (s *slowLog) ended(log *slog.Logger, method string, took time.Duration, now time.Time) {
	if s.threshold == 0 || took < s.threshold || s.exempt[method] {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.last) < slowInterval {
		s.unlogged++
		return
	}
	log.Warn("a call took long: request stats", "method", method, "took", took.String(), "more since the last line",
		s.unlogged)
	s.last, s.unlogged = now, 0
}
