package objects

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"althing/protocol/dynamo"
	"althing/server/telemetry/metricstest"
)

func TestMetricsPage(t *testing.T) {
	zero := func() float64 { return 0 }
	m := newMetrics(metricSources{report: func() (dynamo.Report, error) { return dynamo.Report{}, nil },
		unapplied: zero, correction: zero, draining: zero, lost: zero, suspended: zero})
	m.offset.WithLabelValues("2")
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)
	metricstest.CheckSection(t, "Dynamo-style store", registry, func(string) bool { return true })
}
