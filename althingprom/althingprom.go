// Package althingprom exports the metrics of an [althing.Replica] to Prometheus.
//
//	metrics := althingprom.New()
//	prometheus.MustRegister(metrics)
//	config.Metrics = metrics
//
// For several replicas in one process, register each collector with prometheus.WrapRegistererWith.
package althingprom

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"althing"
)

const prefix = "althing_replica_"

// A Collector is both an althing.Metrics and a prometheus.Collector. It follows the replica that was opened last.
type Collector struct {
	requests *prometheus.HistogramVec
	status   atomic.Pointer[func() althing.Status]
}

// New returns a collector that has no replica yet.
func New() *Collector {
	return &Collector{requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: prefix + "request_duration_seconds", Help: "Duration of requests, by operation and error code.",
		Buckets: prometheus.ExponentialBuckets(0.000_125, 2, 18),
	}, []string{"op", "code"})}
}

// Watch implements althing.Metrics.
func (c *Collector) Watch(status func() althing.Status) { c.status.Store(&status) }

// Request implements althing.Metrics.
func (c *Collector) Request(op string, took time.Duration, code althing.Code) {
	c.requests.WithLabelValues(op, cmp.Or(string(code), "OK")).Observe(took.Seconds())
}

// A series is one number of a status.
type series struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*althing.Status) float64
}

func gauge[T int | uint64](name, help string, value func(*althing.Status) T) series {
	return series{prometheus.NewDesc(prefix+name, help, nil, nil), prometheus.GaugeValue,
		func(s *althing.Status) float64 { return float64(value(s)) }}
}

func flag(name, help string, value func(*althing.Status) bool) series {
	return gauge(name, help, func(s *althing.Status) int {
		if value(s) {
			return 1
		}
		return 0
	})
}

var all = []series{
	flag("has_leader", "1 if a leader is known.", func(s *althing.Status) bool { return s.Leader != "" }),
	flag("is_leader", "1 if this member leads.", func(s *althing.Status) bool { return s.Self }),
	flag("has_quorum", "1 if this member hears from a quorum.", func(s *althing.Status) bool { return s.Quorum }),
	flag("catching_up", "1 while this member catches up.", func(s *althing.Status) bool { return s.CatchingUp }),
	flag("stalled", "1 while the disk or Apply hangs.", func(s *althing.Status) bool { return s.Stalled }),
	flag("degraded", "1 while it is much slower than others.", func(s *althing.Status) bool { return s.Degraded }),
	gauge("term", "The leadership term.", func(s *althing.Status) uint64 { return s.Term }),
	gauge("committed_index", "The last committed entry.", func(s *althing.Status) uint64 { return s.Committed }),
	gauge("applied_index", "The last applied entry.", func(s *althing.Status) uint64 { return s.Applied }),
	gauge("members", "Members, including learners.", func(s *althing.Status) int { return len(s.Members) }),
	gauge("diverged_members", "Members with another digest.", func(s *althing.Status) int { return len(s.Diverged) }),
	gauge("keys", "Remembered idempotency keys.", func(s *althing.Status) int { return s.Keys }),
	gauge("key_bytes", "Size of the table of keys.", func(s *althing.Status) uint64 { return s.KeyBytes }),
	gauge("unfinished_repairs", "Repairs that wait.", func(s *althing.Status) int { return len(s.Unrepaired) }),
	{prometheus.NewDesc(prefix+"repairs_total", "Repairs of corrupted data.", nil, nil), prometheus.CounterValue,
		func(s *althing.Status) float64 { return float64(s.Repairs) }},
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(to chan<- *prometheus.Desc) {
	c.requests.Describe(to)
	for _, s := range all {
		to <- s.desc
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(to chan<- prometheus.Metric) {
	c.requests.Collect(to)
	if watch := c.status.Load(); watch != nil {
		status := (*watch)()
		for _, s := range all {
			to <- prometheus.MustNewConstMetric(s.desc, s.kind, s.value(&status))
		}
	}
}
