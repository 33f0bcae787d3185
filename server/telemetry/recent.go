package telemetry

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

const (
	// PointEvery is the time between two points of a RecentSeries.
	PointEvery = 10 * time.Second
	// maxPoints is an hour of them: some 30 KB.
	maxPoints = int(time.Hour / PointEvery)
	// maxNotes bounds the notes: a healthy cluster has a few in a month.
	maxNotes = 200
)

// A RecentSeries holds the last hour of rates, latencies and events in memory, for the dashboard.
type RecentSeries struct {
	mu      sync.Mutex
	points  []Point // the oldest first
	notes   []Note  // likewise
	behind  map[string]Lag
	sources map[string]prometheus.Metric // histograms, by what they measure
	before  map[string]*dto.Histogram    // as they were at the last point
}

// A Point summarizes a member's activity since the previous point.
type Point struct {
	Time  int64 `json:"time"` // Unix, in seconds
	Write Rate  `json:"write"`
	Read  Rate  `json:"read"`
	Flush Rate  `json:"flush"` // WAL fsyncs
}

// A Rate is the throughput and latency of one kind of operation.
type Rate struct {
	PerSecond float64 `json:"perSecond"`
	Mean      float64 `json:"mean"` // milliseconds
	Slow      float64 `json:"slow"` // 99th percentile in milliseconds, rounded up to a histogram bucket
}

// A Note is a change of leadership, connectivity or membership.
type Note struct {
	Time time.Time `json:"time"`
	Kind string    `json:"kind"` // election, leader, lost, back, joined or left
	Text string    `json:"text"`
}

// A Lag is a follower's replication lag, as its leader sees it.
type Lag struct {
	Entries uint64  `json:"entries"`
	Seconds float64 `json:"seconds"`
}

func newRecentSeries(write, read prometheus.Observer, flush prometheus.Metric) *RecentSeries {
	return &RecentSeries{behind: make(map[string]Lag), before: make(map[string]*dto.Histogram),
		sources: map[string]prometheus.Metric{
			"write": write.(prometheus.Metric), "read": read.(prometheus.Metric), "flush": flush, // all are histograms
		}}
}

// Add adds the point of now. Call it each PointEvery.
func (p *RecentSeries) Add(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := Point{now.Unix(), p.rate("write"), p.rate("read"), p.rate("flush")}
	if p.points = append(p.points, next); len(p.points) > maxPoints {
		p.points = slices.Delete(p.points, 0, len(p.points)-maxPoints)
	}
}

// rate returns what was measured since the last call.
func (p *RecentSeries) rate(of string) (r Rate) {
	var m dto.Metric
	if p.sources[of].Write(&m) != nil {
		return r
	}
	is, was := m.GetHistogram(), p.before[of]
	p.before[of] = is
	n := float64(is.GetSampleCount() - was.GetSampleCount())
	if n == 0 {
		return r
	}
	r.PerSecond = n / PointEvery.Seconds()
	r.Mean = 1000 * (is.GetSampleSum() - was.GetSampleSum()) / n
	for i, b := range is.GetBucket() {
		upTo := b.GetCumulativeCount()
		if was != nil {
			upTo -= was.GetBucket()[i].GetCumulativeCount()
		}
		if r.Slow = 1000 * b.GetUpperBound(); float64(upTo) >= 0.99*n {
			break
		}
	}
	return r
}

// Note adds a note.
func (p *RecentSeries) Note(kind, text string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notes = append(p.notes, Note{time.Now(), kind, fmt.Sprintf(text, args...)})
	if len(p.notes) > maxNotes {
		p.notes = slices.Delete(p.notes, 0, len(p.notes)-maxNotes)
	}
}

// lags replaces what is known of the followers; nil: this member does not lead.
func (p *RecentSeries) lags(of map[string]Lag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.behind = of
}

// Recall returns copies of all that is remembered.
func (p *RecentSeries) Recall() ([]Point, []Note, map[string]Lag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.points), slices.Clone(p.notes), p.behind // which is replaced, never changed
}
