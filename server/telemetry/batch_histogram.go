package telemetry

import (
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// shares is a histogram of requests that were applied together. To observe a batch costs the same, however
// many requests it has.
type shares struct {
	desc    *prometheus.Desc
	buckets []float64

	mu     sync.Mutex
	series [ops][2]share
}

// A share is one series.
type share struct {
	count  uint64
	sum    float64
	counts []uint64 // of each bucket alone; nil: there were none
}

func (i instruments) shares(name, help string, buckets []float64) *shares {
	s := &shares{desc: prometheus.NewDesc(name, help, []string{"version", "op", "success"}, nil), buckets: buckets}
	i.MustRegister(s)
	return s
}

// observe adds the requests that took so long together.
func (s *shares) observe(done *[ops][2]uint64, took time.Duration) {
	var all uint64
	for op := range done {
		all += done[op][0] + done[op][1]
	}
	if all == 0 {
		return
	}
	each := took.Seconds() / float64(all)
	bucket := sort.SearchFloat64s(s.buckets, each)
	s.mu.Lock()
	defer s.mu.Unlock()
	for op := range done {
		for ok, n := range done[op] {
			if n > 0 {
				s.series[op][ok].add(n, each, bucket, len(s.buckets))
			}
		}
	}
}

func (s *share) add(n uint64, each float64, bucket, buckets int) {
	if s.counts == nil {
		s.counts = make([]uint64, buckets+1) // the last is without a bound
	}
	s.count += n
	s.sum += float64(n) * each
	s.counts[bucket] += n
}

// Describe implements prometheus.Collector.
func (s *shares) Describe(c chan<- *prometheus.Desc) { c <- s.desc }

// Collect implements prometheus.Collector.
func (s *shares) Collect(c chan<- prometheus.Metric) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for op := range s.series {
		for ok := range s.series[op] {
			of := &s.series[op][ok]
			if of.count == 0 {
				continue
			}
			upTo, sum := make(map[float64]uint64, len(s.buckets)), uint64(0)
			for i, b := range s.buckets {
				sum += of.counts[i]
				upTo[b] = sum
			}
			c <- prometheus.MustNewConstHistogram(s.desc, of.count, of.sum, upTo, "v3", opNames[op],
				strconv.FormatBool(ok == 1))
		}
	}
}
