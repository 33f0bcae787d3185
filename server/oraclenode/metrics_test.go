package oraclenode

import (
	"testing"

	"althing/oracle/feeds"
	"althing/server/telemetry/metricstest"
)

func TestMetricsPage(t *testing.T) {
	var feed feeds.Feed
	feed.Name = "price"
	m := newMetrics(newReportCache(&feeds.Config{Feeds: []feeds.Feed{feed}}))
	m.sources.WithLabelValues("exchange", "timeout")
	m.deviations.WithLabelValues("o2", "silent")
	metricstest.CheckSection(t, "Oracle node", m.registry, func(string) bool { return true })
}
