package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A disk that has corrupted data is likely to do so again. RepeatedRepairs within RepairWindow are a reason to replace
// it; the log, the doctor and the alert rule agree on that.
const (
	RepeatedRepairs = 3
	RepairWindow    = 30 * 24 * time.Hour
)

// A RepairSample counts a member's repairs of corrupted data.
type RepairSample struct {
	Total              map[string]uint64 // by part, since the data directory was created
	Recent, Unfinished int
}

// WatchRepairs exports the result of sample at each scrape.
func (m *Metrics) WatchRepairs(sample func() RepairSample) {
	for _, part := range []string{"identity", "partition", "store", "wal"} {
		m.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "althing_repairs_total",
			Help:        "Completed repairs of corrupted data, by part. A restart does not reset it.",
			ConstLabels: prometheus.Labels{"part": part},
		}, func() float64 { return float64(sample().Total[part]) }))
	}
	m.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_repairs_recent",
		Help: "Repairs in the last 30 days, up to 20. With three or more, replace the disk.",
	}, func() float64 { return float64(sample().Recent) }))
	m.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_repairs_unfinished",
		Help: "Repairs that are in progress, or wait for another member.",
	}, func() float64 { return float64(sample().Unfinished) }))
}
