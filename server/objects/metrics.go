package objects

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"althing/process"
	"althing/protocol/dynamo"
)

// An outcome is what became of a request, as the label of a metric names it.
type outcome string

const (
	done   outcome = "done"
	tooFew outcome = "too_few_nodes"
	behind outcome = "behind"
	busy   outcome = "busy"
	unsure outcome = "unknown"
	failed outcome = "invalid"
)

var outcomes = []outcome{done, tooFew, behind, busy, unsure, failed}

// outcomeOf classifies the error of a request.
func outcomeOf(err error) outcome {
	var r *Refusal
	switch {
	case err == nil:
		return done
	case errors.Is(err, ErrUnsure):
		return unsure
	case !errors.As(err, &r):
		return failed
	}
	switch r.Why {
	case TooFew:
		return tooFew
	case Behind:
		return behind
	case Busy:
		return busy
	}
	return failed
}

// metrics are the numbers of the store at one node.
type metrics struct {
	served func(process.Kind, time.Duration) // see OnServed

	reads, writes successes

	requests   *prometheus.CounterVec // kind, outcome
	took       *prometheus.HistogramVec
	offset     *prometheus.GaugeVec
	numbers    []number
	report     func() (dynamo.Report, error)
	unapplied  prometheus.GaugeFunc
	correction prometheus.GaugeFunc
	draining   prometheus.GaugeFunc
}

// successes are the metrics of requests of one kind that were done: to find them by their labels takes long.
type successes struct {
	count prometheus.Counter
	took  prometheus.Observer
}

// A number is one of a report.
type number struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*dynamo.Report) float64
}

func newMetrics(l *Local) *metrics {
	m := &metrics{
		report: l.Report,
		unapplied: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_unapplied_bytes",
			Help: "Data that are in the log and not yet in the database. If they grow, the disk is too slow."},
			func() float64 { return float64(l.data.Unapplied()) }),
		correction: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_clock_correction_seconds",
			Help: "What this member adds to its system clock to timestamp writes. It is 0 unless that clock is wrong."},
			func() float64 { _, d := l.clock.now(); return d.Seconds() }),
		draining: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_draining",
			Help: "1 if this member has left the ring, and its removal from the cluster is not finished."}, l.draining),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "althing_objects_requests_total",
			Help: "Requests to the store of this member, by what became of them."}, []string{"kind", "outcome"}),
		took: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "althing_objects_request_duration_seconds",
			Help: "Duration of requests that were done.", Buckets: prometheus.ExponentialBuckets(.000_25, 2, 15)},
			[]string{"kind"}),
		offset: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "althing_clock_offset_seconds",
			Help: "How far the clock of another member is ahead. The last writer is found by these clocks."},
			[]string{"To"}),
	}
	for kind, s := range map[string]*successes{"read": &m.reads, "write": &m.writes} {
		*s = successes{m.requests.WithLabelValues(kind, string(done)), m.took.WithLabelValues(kind)}
		for _, o := range outcomes {
			m.requests.WithLabelValues(kind, string(o))
		}
	}
	add := func(kind prometheus.ValueType, name, help string, of func(*dynamo.Report) float64) {
		m.numbers = append(m.numbers, number{prometheus.NewDesc(name, help, nil, nil), kind, of})
	}
	const level, count = prometheus.GaugeValue, prometheus.CounterValue
	add(level, "althing_objects_parts", "Parts of the data that this member holds.",
		func(r *dynamo.Report) float64 { return float64(r.Places) })
	add(level, "althing_objects_parts_leaving", "Parts of the data that this member hands over to others.",
		func(r *dynamo.Report) float64 { return float64(r.Leaving) })
	add(level, "althing_objects_hints", "Keys that this member keeps for others.",
		func(r *dynamo.Report) float64 { return float64(r.Hints) })
	add(level, "althing_objects_members_down", "Members that do not answer this one.",
		func(r *dynamo.Report) float64 { return float64(len(r.Down)) })
	add(level, "althing_objects_timestamp_ahead_seconds", "How far in the future a recently seen timestamp is, if "+
		"that is more than the store accepts.", func(r *dynamo.Report) float64 { return r.Ahead.Seconds() })
	add(count, "althing_objects_siblings_total", "Reads that showed several values.",
		func(r *dynamo.Report) float64 { return float64(r.Siblings) })
	add(count, "althing_objects_read_repairs_total", "Copies that a read brought up to date.",
		func(r *dynamo.Report) float64 { return float64(r.Repairs) })
	add(count, "althing_objects_comparisons_total", "Parts of the data that were compared with another member by "+
		"their hash trees.", func(r *dynamo.Report) float64 { return float64(r.Comparisons) })
	add(count, "althing_objects_keys_exchanged_total", "Keys that differed in comparisons.",
		func(r *dynamo.Report) float64 { return float64(r.Exchanged) })
	add(count, "althing_objects_hints_handed_over_total", "Keys that this member kept for others, and that they took.",
		func(r *dynamo.Report) float64 { return float64(r.HandedOver) })
	return m
}

func (l *Local) draining() float64 {
	if h, err := l.holding(); err == nil && h.Role == "removed" {
		return 1
	}
	return 0
}

// observe counts a request.
func (m *metrics) observe(verb string, took time.Duration, err error) {
	kind, as, s := "write", process.Command, &m.writes
	if verb == "get" || verb == "who" {
		kind, as, s = "read", process.Read, &m.reads
	}
	if err != nil {
		m.requests.WithLabelValues(kind, string(outcomeOf(err))).Inc()
		return
	}
	s.count.Inc()
	if s.took.Observe(took.Seconds()); m.served != nil {
		m.served(as, took)
	}
}

// OnServed has f told of each request that succeeded. Call it before the first one.
func (l *Local) OnServed(f func(kind process.Kind, took time.Duration)) { l.metrics.served = f }

// Describe implements prometheus.Collector.
func (m *metrics) Describe(c chan<- *prometheus.Desc) {
	m.requests.Describe(c)
	m.took.Describe(c)
	m.offset.Describe(c)
	m.unapplied.Describe(c)
	m.correction.Describe(c)
	m.draining.Describe(c)
	for i := range m.numbers {
		c <- m.numbers[i].desc
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(c chan<- prometheus.Metric) {
	m.requests.Collect(c)
	m.took.Collect(c)
	m.offset.Collect(c)
	m.unapplied.Collect(c)
	m.correction.Collect(c)
	m.draining.Collect(c)
	r, err := m.report()
	if err != nil {
		return // the node stops
	}
	for i := range m.numbers {
		n := &m.numbers[i]
		c <- prometheus.MustNewConstMetric(n.desc, n.kind, n.of(&r))
	}
}

// Collector returns the metrics of the store.
func (l *Local) Collector() prometheus.Collector { return l.metrics }
