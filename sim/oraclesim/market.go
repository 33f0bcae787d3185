package oraclesim

import (
	"errors"
	"fmt"
	"time"

	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/oracle/feeds"
	"althing/protocol/ocr"
	"althing/sim/rng"
)

// A market has the feeds of a run, and plays their sources.
type market struct {
	config feeds.Config
	dice   rng.Source
	lying  int // the first so many sources of each feed
	price  int64
	rounds map[uint64]*quote
}

// A quote is the truth of one round.
type quote struct {
	price int64
	said  map[string][2]int64 // by feed: the lowest and the highest that an honest source has said
}

const (
	noise  = 500    // honest sources are up to so many units off
	winner = "home" // the true text
)

// newMarket has a feed for each aggregate. The first is due in every round, and the last only once.
func newMarket(d rng.Source, sources, lying int) *market {
	m := &market{dice: d, lying: lying, price: 1_000_000, rounds: map[uint64]*quote{}}
	add := func(a feeds.Aggregate, heartbeat time.Duration, filters feeds.Filters) {
		f := feeds.Feed{Aggregate: a, Filters: filters, MinSources: sources/2 + 1, Trim: 49 * aggregate.Percent,
			Feed: oracle.Feed{Name: string(a), Heartbeat: heartbeat, Deviation: aggregate.Percent,
				Tolerance: aggregate.Percent}}
		if filters.Outliers > 0 {
			f.MinSources = 1 // this filter rejects honest answers, too
		}
		for i := range sources {
			f.Sources = append(f.Sources, feeds.Source{Weight: uint64(100 + i)})
		}
		m.config.Feeds = append(m.config.Feeds, f)
	}
	add(feeds.Median, period, feeds.Filters{Outliers: 2 * aggregate.Whole})
	add(feeds.WeightedMedian, 4*period, feeds.Filters{Spread: 5 * aggregate.Percent})
	add(feeds.TrimmedMean, 4*period, feeds.Filters{Min: new(int64(1))})
	add(feeds.Majority, 1<<62, feeds.Filters{})
	return m
}

// move sets the price of a round, so far from the last that a stale value is mostly noticed.
func (m *market) move(round uint64) {
	m.price = max(200*noise, m.price+int64(m.dice.Below(40*noise+1)-20*noise))
	m.rounds[round] = &quote{m.price, map[string][2]int64{}}
}

// read returns what one operator computes from the sources in a round.
func (m *market) read(round uint64) (readings []ocr.Reading) {
	q := m.rounds[round]
	for i := range m.config.Feeds {
		f := &m.config.Feeds[i]
		answers := make([]feeds.Answer, len(f.Sources))
		for s, lie := 0, m.lie(q, f); s < len(answers); s++ {
			if answers[s] = lie; s >= m.lying {
				answers[s] = feeds.Answer{Value: m.truth(q, f)}
			} else if m.dice.Below(4) == 0 {
				answers[s] = m.lie(q, f)
			}
		}
		if r := f.Combine(answers); r.Err == nil {
			readings = append(readings, ocr.Reading{Feed: f.Name, Value: r.Value})
		}
	}
	return readings
}

func (m *market) truth(q *quote, f *feeds.Feed) oracle.Value {
	if f.Aggregate == feeds.Majority {
		return oracle.Value{Text: winner}
	}
	units := q.price + int64(m.dice.Below(2*noise+1)-noise)
	said, ok := q.said[f.Name]
	if !ok {
		said = [2]int64{units, units}
	}
	q.said[f.Name] = [2]int64{min(said[0], units), max(said[1], units)}
	return oracle.Value{Units: units}
}

var errSilent = errors.New("no answer")

func (m *market) lie(q *quote, f *feeds.Feed) feeds.Answer {
	switch {
	case m.dice.Below(6) == 0:
		return feeds.Answer{Err: errSilent}
	case f.Aggregate == feeds.Majority:
		return feeds.Answer{Value: oracle.Value{Text: "forged"}}
	}
	lies := []int64{q.price + noise + 1, q.price + noise + 1, q.price - noise - 1, 2 * q.price, 1<<63 - 1, -1 << 63}
	return feeds.Answer{Value: oracle.Value{Units: rng.Pick(&m.dice, lies)}}
}

// check returns an error if a report has a value beyond what the honest sources said.
func (m *market) check(r *oracle.Report) error {
	for _, e := range r.Entries {
		said, numeric := m.rounds[r.Round].said[e.Feed]
		v, ok := oracle.Number(e.Value)
		if numeric && (!ok || v.Units < said[0] || v.Units > said[1]) {
			return fmt.Errorf("SourceRange: round %d reports %s for feed %s, and honest sources said %d to %d", r.Round,
				e.Value, e.Feed, said[0], said[1])
		}
		if !numeric && e.Value != winner {
			return fmt.Errorf("SourceRange: round %d reports %q, which no honest source said", r.Round, e.Value)
		}
	}
	return nil
}
