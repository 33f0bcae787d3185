package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"althing/bench/child"
	"althing/internal/signing"
)

// A load has each feed in three of the documents, or in all if they are fewer.
type load struct {
	operators, feeds, documents int
	period                      time.Duration
}

func (l load) has(document, feed int) bool { return (document+feed)%l.documents < 3 }

// ServeHTTP answers with other prices each time.
func (l load) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	document := int(r.URL.Path[1] - '0')
	fmt.Fprint(w, `{"state":"open"`)
	for feed := range l.feeds {
		if l.has(document, feed) {
			fmt.Fprintf(w, `,"F%d":{"last":"2500.%04d"}`, feed, rand.IntN(10000))
		}
	}
	fmt.Fprint(w, "}")
}

// configure writes the keys and the configuration.
func (f *flags) configure(l load, dir, sources string) error {
	var b strings.Builder
	fmt.Fprintf(&b, "network: bench\nperiod: %v\nallow: [127.0.0.1]\noperators:\n", l.period)
	for i := range l.operators {
		key, err := signing.Create(fmt.Sprintf("%s/%d.key", dir, i))
		if err != nil {
			return err
		}
		fmt.Fprintf(&b, "- {name: o%d, key: %q, api: '127.0.0.1:%d', peer: '127.0.0.1:%d'}\n", i, key, f.Port+2*i,
			f.Port+2*i+1)
	}
	b.WriteString("feeds:\n")
	for feed := range l.feeds {
		fmt.Fprintf(&b, "- name: F%d/USD\n  unit: USD\n  heartbeat: %v\n  filters: {spread: 5%%}\n  sources:\n", feed,
			l.period)
		for document := range l.documents {
			if l.has(document, feed) {
				fmt.Fprintf(&b, "  - {url: '%s/%d', path: $.F%d.last}\n", sources, document, feed)
			}
		}
	}
	return os.WriteFile(filepath.Join(dir, "feeds.yaml"), []byte(b.String()), 0o600)
}

// warmUp is enough for all operators to start and connect.
const warmUp = 4 * time.Second

// measure runs a network, and returns what its operators did in so much time after the warm-up.
func (f *flags) measure(ctx context.Context, l load, length time.Duration) (s sample, err error) {
	if err := os.MkdirAll(f.Dir, 0o700); err != nil {
		return s, err
	}
	dir, err := os.MkdirTemp(f.Dir, "oracle-")
	if err != nil {
		return s, err
	}
	defer os.RemoveAll(dir)
	sources := httptest.NewServer(l)
	defer sources.Close()
	if err := f.configure(l, dir, sources.URL); err != nil {
		return s, err
	}
	operators := make([]*child.Child, l.operators)
	for i := range operators {
		own := filepath.Join(dir, fmt.Sprint(i))
		operators[i], err = child.Start(ctx, os.Stderr, f.Althing, "oracle", "serve", "--log-level=error",
			"--config", filepath.Join(dir, "feeds.yaml"), "--data-dir", own, "--signing-key", own+".key")
		if err != nil {
			return s, err
		}
		defer operators[i].Interrupt(5 * time.Second)
	}
	s.delays = map[float64]float64{}
	began := time.Now()
	for i, wait := range []time.Duration{warmUp, length} {
		select {
		case <-ctx.Done():
			return s, ctx.Err()
		case <-time.After(wait):
		}
		sign := float64(2*i - 1)
		for j, o := range operators {
			if err := s.add(sign, o, f.Port+2*j); err != nil {
				return s, err
			}
			s.seconds += sign * time.Since(began).Seconds() / float64(l.operators)
		}
	}
	return s, nil
}

// A sample has sums over all operators, and the time that they are of.
type sample struct {
	seconds, cpuSeconds               float64
	reports, values, signed, verified float64
	delays                            map[float64]float64 // reports that took at most so many seconds
}

// add adds the counters of an operator, or with sign -1 subtracts them.
func (s *sample) add(sign float64, operator *child.Child, port int) error {
	r, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(r.Body)
	if err != nil {
		return err
	}
	for name, sum := range map[string]*float64{"values": &s.values, "signatures_made": &s.signed,
		"signatures_verified": &s.verified} {
		*sum += sign * families["althing_oracle_"+name+"_total"].Metric[0].Counter.GetValue()
	}
	delays := families["althing_oracle_report_delay_seconds"].Metric[0].Histogram
	s.reports += sign * float64(delays.GetSampleCount())
	for _, b := range delays.Bucket {
		s.delays[b.GetUpperBound()] += sign * float64(b.GetCumulativeCount())
	}
	cpu, err := operator.CPU()
	s.cpuSeconds += sign * cpu.Seconds()
	return err
}

// delay returns the upper end of the bucket that has a quantile.
func (s *sample) delay(quantile float64) float64 {
	least := math.Inf(1)
	for seconds, reports := range s.delays {
		if reports >= quantile*s.reports {
			least = min(least, seconds)
		}
	}
	return least
}
