package objects

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"althing/process"
	"althing/protocol/dynamo"
)

// An outcome is the result of a request, as a label value.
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

// metrics are the store's metrics at one node.
type metrics struct {
	served func(process.Kind, time.Duration) // see OnServed

	reads, writes successes

	requests   *prometheus.CounterVec // kind, outcome
	took       *prometheus.HistogramVec
	offset     *prometheus.GaugeVec
	numbers    []reportMetric
	report     func() (dynamo.Report, error)
	unapplied  prometheus.GaugeFunc
	correction prometheus.GaugeFunc
	draining   prometheus.GaugeFunc
	lost       prometheus.GaugeFunc
	suspended  prometheus.GaugeFunc
	reclaimed  prometheus.Counter
}

// successes caches the series of successful requests of one kind, because a lookup by labels is slow.
type successes struct {
	count prometheus.Counter
	took  prometheus.Observer
}

// A reportMetric is one field of a dynamo.Report.
type reportMetric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*dynamo.Report) float64
}

// metricSources are the functions that a scrape reads the store's state with.
type metricSources struct {
	report                                           func() (dynamo.Report, error)
	unapplied, correction, draining, lost, suspended func() float64
}

func (l *Local) metricSources() metricSources {
	return metricSources{report: l.Report, draining: l.draining, lost: l.lost, suspended: l.reclaimSuspended,
		unapplied:  func() float64 { return float64(l.data.Unapplied()) },
		correction: func() float64 { _, d := l.clock.now(); return d.Seconds() }}
}

func newMetrics(from metricSources) *metrics {
	m := &metrics{
		report: from.report,
		unapplied: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_unapplied_bytes",
			Help: "Bytes in the WAL that are not yet in the database. Growth means that the disk is too slow."},
			from.unapplied),
		correction: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_clock_correction_seconds",
			Help: "Offset added to the system clock to timestamp writes; 0 unless that clock is wrong."},
			from.correction),
		draining: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_draining",
			Help: "1 if this member has left the ring but is not yet removed from the cluster."}, from.draining),
		lost: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_writes_lost",
			Help: "1 if disk damage may have lost writes that no other member had, until data.lost is deleted."},
			from.lost),
		suspended: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "althing_objects_reclaim_suspended",
			Help: "1 if the space of expired keys is not being reclaimed. The log has the reason."}, from.suspended),
		reclaimed: prometheus.NewCounter(prometheus.CounterOpts{Name: "althing_objects_reclaimed_total",
			Help: "Expired keys whose space this member has reclaimed."}),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "althing_objects_requests_total",
			Help: "Requests to the store through this member, by outcome."}, []string{"kind", "outcome"}),
		took: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "althing_objects_request_duration_seconds",
			Help: "Latency of successful requests.", Buckets: prometheus.ExponentialBuckets(.000_25, 2, 15)},
			[]string{"kind"}),
		offset: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "althing_clock_offset_seconds",
			Help: "How far a peer's clock is ahead. Last-write-wins resolution depends on these clocks."},
			[]string{"To"}),
	}
	for kind, s := range map[string]*successes{"read": &m.reads, "write": &m.writes} {
		*s = successes{m.requests.WithLabelValues(kind, string(done)), m.took.WithLabelValues(kind)}
		for _, o := range outcomes {
			m.requests.WithLabelValues(kind, string(o))
		}
	}
	add := func(kind prometheus.ValueType, name, help string, of func(*dynamo.Report) float64) {
		m.numbers = append(m.numbers, reportMetric{prometheus.NewDesc(name, help, nil, nil), kind, of})
	}
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	add(gauge, "althing_objects_parts", "Partition replicas that this member holds.",
		func(r *dynamo.Report) float64 { return float64(r.Places) })
	add(gauge, "althing_objects_parts_leaving", "Partition replicas that this member is handing off to others.",
		func(r *dynamo.Report) float64 { return float64(r.Leaving) })
	add(gauge, "althing_objects_hints", "Keys that this member holds for others, awaiting hinted handoff.",
		func(r *dynamo.Report) float64 { return float64(r.Hints) })
	add(gauge, "althing_objects_members_down", "Peers that this member cannot reach.",
		func(r *dynamo.Report) float64 { return float64(len(r.Down)) })
	add(gauge, "althing_objects_timestamp_ahead_seconds", "How far in the future a recently seen timestamp is, if "+
		"that is more than the store accepts.", func(r *dynamo.Report) float64 { return r.Ahead.Seconds() })
	add(counter, "althing_objects_siblings_total", "Reads that returned siblings (concurrent values).",
		func(r *dynamo.Report) float64 { return float64(r.Siblings) })
	add(counter, "althing_objects_sibling_warnings_total", "Writes that made the siblings of a key grow beyond half "+
		"of a limit. The log names the key.", func(r *dynamo.Report) float64 { return float64(r.SiblingWarnings) })
	add(counter, "althing_objects_read_repairs_total", "Replicas updated by read repair.",
		func(r *dynamo.Report) float64 { return float64(r.Repairs) })
	add(counter, "althing_objects_comparisons_total", "Partitions compared with a peer by Merkle-tree anti-entropy.",
		func(r *dynamo.Report) float64 { return float64(r.Comparisons) })
	add(counter, "althing_objects_keys_exchanged_total", "Keys that anti-entropy found to differ.",
		func(r *dynamo.Report) float64 { return float64(r.Exchanged) })
	add(counter, "althing_objects_hints_handed_over_total", "Keys delivered by hinted handoff.",
		func(r *dynamo.Report) float64 { return float64(r.HandedOver) })
	return m
}

func (l *Local) draining() float64 {
	if h, err := l.holding(); err == nil && h.Role == "removed" {
		return 1
	}
	return 0
}

func (l *Local) lost() float64 {
	if l.WritesLost != nil && l.WritesLost() {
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

// OnServed registers a callback for each successful request. Call it before the first request.
func (l *Local) OnServed(f func(kind process.Kind, took time.Duration)) { l.metrics.served = f }

// Describe implements prometheus.Collector.
func (m *metrics) Describe(c chan<- *prometheus.Desc) {
	m.requests.Describe(c)
	m.took.Describe(c)
	m.offset.Describe(c)
	m.unapplied.Describe(c)
	m.correction.Describe(c)
	m.draining.Describe(c)
	m.lost.Describe(c)
	m.suspended.Describe(c)
	m.reclaimed.Describe(c)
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
	m.lost.Collect(c)
	m.suspended.Collect(c)
	m.reclaimed.Collect(c)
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
