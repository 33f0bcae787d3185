package oracle

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
)

// A feedState says whether a feed still gets reports.
type feedState struct {
	Name    string `json:"name"`
	Round   uint64 `json:"round,omitempty"` // of its last verified report
	Trouble string `json:"trouble,omitempty"`

	AgeMs   *int64          `json:"age_ms,omitempty"` // of that report
	Failing []failingSource `json:"failing_sources,omitempty"`
}

// feedStates checks the feeds of the reader's configuration, which may list none, and those of the operators. What
// operators say is not signed, so f of them cannot make a feed of a healthy network look dead, or invent one.
func feedStates(c *feeds.Config, statuses []client.Answer[client.Status], latest map[string]*oracle.Document,
	now time.Time) []feedState {
	f := c.Network.Faults()
	unobserved, down := tally(statuses, func(s *client.Status) []string { return s.Unobserved })
	overdue, _ := tally(statuses, func(s *client.Status) []string { return s.Overdue })
	known := map[string]*feeds.Feed{}
	for name := range latest {
		known[name] = nil
	}
	for name, operators := range overdue {
		if operators > f {
			known[name] = nil
		}
	}
	for i := range c.Feeds {
		known[c.Feeds[i].Name] = &c.Feeds[i]
	}
	all, failing := []feedState{}, failingSources(statuses)
	for _, name := range slices.Sorted(maps.Keys(known)) {
		s, report := feedState{Name: client.Plain(name), Failing: failing[name]}, latest[name]
		if report != nil {
			s.Round, s.AgeMs = report.Round, new(now.Sub(report.Time).Milliseconds())
		}
		switch observers := c.Network.Size() - down - unobserved[name]; {
		case unobserved[name] > 0 && observers < 2*f+1 && known[name] != nil && known[name].Computation != nil:
			s.Trouble = fmt.Sprintf("dead: %d operators can compute it, and a report needs %d; an input may be stale, "+
				"or the window of an average not yet full", observers, 2*f+1)
		case unobserved[name] > 0 && observers < 2*f+1:
			s.Trouble = fmt.Sprintf("dead: %d operators get a value from its sources, and a report needs %d",
				observers, 2*f+1)
		case report == nil:
			s.Trouble = "dead: it has no report"
		case overdue[name] > f || known[name] != nil && client.Overdue(c, known[name], now.Sub(report.Time)):
			s.Trouble = "dead: its last report is older than its heartbeat allows"
		}
		all = append(all, s)
	}
	return all
}

// tally returns how many operators name each feed in a list of their status, and how many do not answer.
func tally(statuses []client.Answer[client.Status], list func(*client.Status) []string) (by map[string]int, down int) {
	by = map[string]int{}
	for i := range statuses {
		if statuses[i].Err != nil {
			down++
			continue
		}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(list(&statuses[i].Value)))) {
			by[name]++
		}
	}
	return by, down
}

// deadFeeds returns an error if any feed is dead.
func deadFeeds(all []feedState) error {
	dead := slices.DeleteFunc(slices.Clone(all), func(f feedState) bool { return f.Trouble == "" })
	if len(dead) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d feeds are dead, such as %s: althing oracle test, on an operator's host, shows what "+
		"the sources answer", len(dead), len(all), dead[0].Name)
}
