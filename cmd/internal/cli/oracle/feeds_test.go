package oracle

import (
	"strings"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/oracle/oracletest"
	"althing/server/oraclenode/client"
)

// TestFeedStates has four operators, of which one may be Byzantine, and a feed with a heartbeat of an hour.
func TestFeedStates(t *testing.T) {
	network := oracletest.New("test").Network
	now, x := time.Unix(1_800_000_000, 0), []string{"x"}
	blind, late := client.Status{Unobserved: x}, client.Status{Overdue: x}
	liar := client.Status{Unobserved: []string{"x", "x"}, Overdue: []string{"x", "x", "y", "y"}}
	for name, c := range map[string]struct {
		listed bool          // in the reader's configuration
		age    time.Duration // of the report; 0: there is none
		said   [4]client.Status
		want   string
	}{
		"alive":                     {listed: true, age: time.Hour},
		"never reported":            {listed: true, want: "no report"},
		"stale":                     {listed: true, age: time.Hour + time.Minute, want: "older"},
		"sources died a moment ago": {age: time.Minute, said: [4]client.Status{blind, blind}, want: "2 operators get"},
		"stale, and not listed":     {age: 2 * time.Hour, said: [4]client.Status{late, late}, want: "older"},
		"unknown to the reader":     {said: [4]client.Status{late, late}, want: "no report"},
		"one operator's word":       {age: time.Minute, said: [4]client.Status{liar}},
	} {
		config, latest := &feeds.Config{Network: network, Period: time.Second}, map[string]*oracle.Document{}
		if c.listed {
			config.Feeds = []feeds.Feed{{Feed: oracle.Feed{Name: "x", Heartbeat: time.Hour}}}
		}
		if c.age > 0 {
			latest["x"] = &oracle.Document{Round: 1, Time: now.Add(-c.age)}
		}
		var statuses []client.Answer[client.Status]
		for _, s := range c.said {
			statuses = append(statuses, client.Answer[client.Status]{Value: s})
		}
		all := feedStates(config, statuses, latest, now)
		if len(all) != 1 || !strings.Contains(all[0].Trouble, c.want) || (deadFeeds(all) == nil) != (c.want == "") {
			t.Errorf("%s: %+v, want %q", name, all, c.want)
		}
	}
}
