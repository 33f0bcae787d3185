package oraclenode

import (
	"maps"
	"slices"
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
	missed    map[string]int            // by feed: rounds in a row in which this operator had no value
}

func newBoard(c *feeds.Config) *board {
	b := &board{latest: map[string]*oracle.Report{}, missed: map[string]int{}}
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

// maxMissed is the number of rounds in a row without a value after which a feed's sources count as dead. Fewer are a
// timeout now and then.
const maxMissed = 3

// observed notes whether the sources of a feed gave a value in this round.
func (b *board) observed(feed string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.missed[feed]++; ok {
		delete(b.missed, feed)
	}
}

// unobserved returns the feeds whose sources are dead.
func (b *board) unobserved() (feeds []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for feed, rounds := range b.missed {
		if rounds >= maxMissed {
			feeds = append(feeds, feed)
		}
	}
	slices.Sort(feeds)
	return feeds
}
