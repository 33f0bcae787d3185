package oraclenode

import (
	"maps"
	"slices"
	"sync"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
)

// A reportCache holds the latest reports, so that readers never block the protocol. It is safe for concurrent use.
type reportCache struct {
	mu        sync.Mutex
	latest    map[string]*oracle.Report // for each feed of the configuration; nil: none yet
	round     uint64                    // the last on which the operators agreed
	settledAt time.Time                 // when this operator learned of that
	missed    map[string]int            // by feed: rounds in a row in which this operator had no value
}

func newReportCache(c *feeds.Config) *reportCache {
	b := &reportCache{missed: map[string]int{}}
	b.track(c)
	return b
}

// track keeps the feeds of these configurations from now on, and forgets all others.
func (c *reportCache) track(configs ...*feeds.Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	latest := map[string]*oracle.Report{}
	for _, config := range configs {
		for i := range config.Feeds {
			latest[config.Feeds[i].Name] = c.latest[config.Feeds[i].Name]
		}
	}
	c.latest = latest
	maps.DeleteFunc(c.missed, func(feed string, _ int) bool { _, stays := latest[feed]; return !stays })
}

func (c *reportCache) post(r *oracle.Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range r.Entries {
		if last, known := c.latest[e.Feed]; known && (last == nil || last.Round < r.Round) {
			c.latest[e.Feed] = r
		}
	}
}

func (c *reportCache) all() map[string]*oracle.Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.latest)
}

func (c *reportCache) settle(round uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.round, c.settledAt = round, time.Now()
}

func (c *reportCache) settled() (round uint64, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.round, c.settledAt
}

// maxMissed is the number of rounds in a row without a value after which a feed's sources count as dead. Fewer are a
// timeout now and then.
const maxMissed = 3

// observed notes whether the sources of a feed gave a value in this round.
func (c *reportCache) observed(feed string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.missed[feed]++; ok {
		delete(c.missed, feed)
	}
}

// unobserved returns the feeds whose sources are dead.
func (c *reportCache) unobserved() (feeds []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for feed, rounds := range c.missed {
		if rounds >= maxMissed {
			feeds = append(feeds, feed)
		}
	}
	slices.Sort(feeds)
	return feeds
}
