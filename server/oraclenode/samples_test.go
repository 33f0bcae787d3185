package oraclenode

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/feeds"
	"althing/oracle/oracletest"
)

// TestAverageAfterRestart: the operator was down for the second of three reports. One peer has it, and one forges it.
func TestAverageAfterRestart(t *testing.T) {
	n, now := oracletest.New("net"), uint64(time.Now().Unix())*1000
	reports := []*oracle.Report{n.Report(now-10_000, "x=30"), n.Report(now-40_000, "x=70"),
		n.Report(now-90_000, "x=10"), n.Report(now-99_000, "x=999")}
	forged := n.Report(now-30_000, "x=1")
	forged.Entries[0].Value = "5000"
	peer := func(reports ...*oracle.Report) feeds.Addresses {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			var documents []*oracle.Document
			for _, r := range reports {
				documents = append(documents, n.Document(r))
			}
			json.NewEncoder(w).Encode(documents)
		}))
		t.Cleanup(s.Close)
		return feeds.Addresses{API: s.URL}
	}
	c := must(feeds.Parse([]byte(`{period: 1s, feeds: [
  {name: x, decimals: 0, sources: [{url: "https://a.example", path: x}]},
  {name: mean, decimals: 3, twap: {feed: x, window: 1m}}]}`)))
	c.Network, c.Addresses = n.Network, map[string]feeds.Addresses{"o2": peer(reports...), "o3": peer(forged)}
	o := &operator{Options: Options{Config: c}, samples: newSampleStore(c, now),
		history: must(openHistory(filepath.Join(t.TempDir(), "history.db"), 1<<20, discard))}
	defer o.history.close()
	o.current.Store(c)
	o.history.add(reports[2])
	o.history.add(reports[0])
	expect := func(want string) {
		t.Helper()
		results := make([]feeds.Result, 2)
		c.Compute(results, now, func(feed string) ([]feeds.Sample, bool) { return o.samples.past(feed, now) })
		if got := fmt.Sprint(results[1].Value, results[1].Err); got != want {
			t.Errorf("%s, expected %s", got, want)
		}
	}
	expect("0 " + feeds.ErrNoHistory.Error())
	o.samples.fill(func(feed string, since uint64) { must(0, o.loadOwn(feed, since)) })
	expect("0 " + feeds.ErrNoHistory.Error()) // it misses reports until it takes part in a round
	if samples := o.samples.inputs["x"].samples; len(samples) != 2 {
		t.Errorf("from its own history: %v", samples)
	}
	o.samples.settle(now - 1000)
	expect("0 " + feeds.ErrNoHistory.Error())
	o.samples.fill(func(feed string, since uint64) { must(0, o.loadOthers(t.Context(), feed, since)) })
	expect("43.333 <nil>") // (20·10 + 30·70 + 10·30) / 60
	if samples, _ := o.samples.past("x", now); len(samples) != 3 {
		t.Errorf("it keeps more than the window needs: %v", samples)
	}
	if o.samples.settle(now + 1000); !ready(o.samples, now+2000) {
		t.Error("one spoiled round stops the average")
	}
	if ready(o.samples, now+4000) {
		t.Error("an operator that is cut off has an average")
	}
	proposed := []oracle.Entry{{Feed: "x", Value: "1"}}
	o.samples.expect(now, proposed)
	if o.samples.add(now, proposed...); !ready(o.samples, now+1000) {
		t.Error("a report that has arrived stops the average")
	}
	o.samples.fill(func(string, uint64) {})
	if o.samples.expect(now+1000, proposed); ready(o.samples, now+2000) {
		t.Error("there is an average, although the leader has withheld a report")
	}
	var asked uint64
	o.samples.fill(func(_ string, since uint64) { asked = since })
	if asked != now+1000 || !ready(o.samples, now+2000) {
		t.Errorf("the reports are loaded from %d on, and the average must continue", asked)
	}
}

func ready(s *sampleStore, round uint64) bool {
	_, ok := s.past("x", round)
	return ok
}
