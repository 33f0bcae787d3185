package oraclenode

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	registry                         *prometheus.Registry
	rounds, values, signed, verified prometheus.Counter
	sources, deviations              *prometheus.CounterVec
	blind                            prometheus.Gauge
	delay                            prometheus.Histogram
}

func newMetrics(b *reportCache) *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), reportTimes{b})
	add := promauto.With(prometheus.WrapRegistererWithPrefix("althing_oracle_", m.registry))
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return add.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	m.rounds = counter("rounds_total", "Rounds with a valid proposal.").WithLabelValues()
	m.values = counter("values_total", "Values in the reports that this operator received.").WithLabelValues()
	m.signed = counter("signatures_made_total", "Signatures that this operator made.").WithLabelValues()
	m.verified = counter("signatures_verified_total", "Signatures that this operator verified.").WithLabelValues()
	m.sources = counter("source_problems_total", "Values that a source failed to provide or a filter rejected.",
		"source", "problem")
	m.deviations = counter("deviations_total", "Observed deviations from the protocol.", "operator", "kind")
	m.blind = add.NewGauge(prometheus.GaugeOpts{Name: "feeds_without_value",
		Help: "Feeds for which this operator had no value in its last round."})
	m.delay = add.NewHistogram(prometheus.HistogramOpts{Name: "report_delay_seconds",
		Help:    "Time from the start of a round, when the sources are queried, until its report arrives.",
		Buckets: prometheus.ExponentialBucketsRange(0.002, 60, 56)})
	return m
}

// reportTimes collects the time of each feed's latest report: what an alert on a stale feed needs.
type reportTimes struct{ reports *reportCache }

var reportTime = prometheus.NewDesc("althing_oracle_feed_timestamp_seconds",
	"Time of the latest report that contains the feed; 0 if there is none.", []string{"feed"}, nil)

func (reportTimes) Describe(to chan<- *prometheus.Desc) { to <- reportTime }

func (t reportTimes) Collect(to chan<- prometheus.Metric) {
	for feed, r := range t.reports.all() {
		seconds := 0.0
		if r != nil {
			seconds = float64(r.Round) / 1000
		}
		to <- prometheus.MustNewConstMetric(reportTime, prometheus.GaugeValue, seconds, feed)
	}
}
