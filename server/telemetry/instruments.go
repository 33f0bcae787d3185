package telemetry

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// instruments creates metrics and registers them.
type instruments struct{ *prometheus.Registry }

func (i instruments) counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	i.MustRegister(c)
	return c
}

func (i instruments) gauge(name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	i.MustRegister(g)
	return g
}

func (i instruments) histogram(name, help string, buckets []float64) prometheus.Histogram {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	i.MustRegister(h)
	return h
}

func (i instruments) histograms(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	v := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, labels)
	i.MustRegister(v)
	return v
}

// constant registers an info metric: a gauge of 1 whose label carries the information.
func (i instruments) constant(name, help, label, value string) {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{label})
	g.WithLabelValues(value).Set(1)
	i.MustRegister(g)
}

func (i instruments) counterVec(name, help string, labels ...string) *prometheus.CounterVec {
	v := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	i.MustRegister(v)
	return v
}

// counters makes one counter for each value that the label has.
func (i instruments) counters(name, help, label string, values ...string) *prometheus.CounterVec {
	v := i.counterVec(name, help, label)
	for _, value := range values {
		v.WithLabelValues(value)
	}
	return v
}

func (i instruments) gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels)
	i.MustRegister(v)
	return v
}

// A Tally is a gauge that is served only while its value is known.
type Tally struct {
	desc  *prometheus.Desc
	n     atomic.Int64
	known atomic.Bool
}

func (i instruments) tally(name, help string) *Tally {
	t := &Tally{desc: prometheus.NewDesc(name, help, nil, nil)}
	i.MustRegister(t)
	return t
}

// Add counts what is more, or less, than there was when counting began.
func (t *Tally) Add(n int64) { t.n.Add(n) }

// Begin begins a new count.
func (t *Tally) Begin() {
	t.known.Store(false)
	t.n.Store(0)
}

// Know adds what there was when counting began: now the value is known.
func (t *Tally) Know(before int64) {
	t.n.Add(before)
	t.known.Store(true)
}

// Value returns the value, and whether it is known.
func (t *Tally) Value() (int64, bool) { return t.n.Load(), t.known.Load() }

// Describe implements prometheus.Collector.
func (t *Tally) Describe(c chan<- *prometheus.Desc) { c <- t.desc }

// Collect implements prometheus.Collector.
func (t *Tally) Collect(c chan<- prometheus.Metric) {
	if n, known := t.Value(); known {
		c <- prometheus.MustNewConstMetric(t.desc, prometheus.GaugeValue, float64(n))
	}
}
