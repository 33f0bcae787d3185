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
	least   time.Duration   // that a call takes to be logged; 0: none is
	patient map[string]bool // methods that may take as long as they like; set before the first call

	mu       sync.Mutex
	last     time.Time
	unlogged int // slow calls since then
}

func (s *slowLog) ended(log *slog.Logger, method string, took time.Duration, now time.Time) {
	if s.least == 0 || took < s.least || s.patient[method] {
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
