package operator

import (
	"maps"
	"sync"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
)

// A board has the latest reports for readers, who so never hold up the protocol. Any goroutine may use it.
type board struct {
	mu        sync.Mutex
	latest    map[string]*oracle.Report // for each feed of the configuration; nil: none yet
	round     uint64                    // the last on which the operators agreed
	settledAt time.Time                 // when this operator learned of that
}

func newBoard(c *feeds.Config) *board {
	b := &board{latest: map[string]*oracle.Report{}}
	for i := range c.Feeds {
		b.latest[c.Feeds[i].Name] = nil
	}
	return b
}

func (b *board) post(r *oracle.Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range r.Entries {
		if last, known := b.latest[e.Feed]; known && (last == nil || last.Round < r.Round) {
			b.latest[e.Feed] = r
		}
	}
}

func (b *board) all() map[string]*oracle.Report {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.latest)
}

func (b *board) settle(round uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.round, b.settledAt = round, time.Now()
}

func (b *board) settled() (round uint64, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.round, b.settledAt
}
