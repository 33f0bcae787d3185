package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"althing/bench/child"
	"althing/bench/result"
	"althing/internal/load"
)

// withClusters runs measure on a fresh cluster of each server, and then removes the clusters. It keeps the rows that
// were measured before an error.
func withClusters(ctx context.Context, servers []Server, o Options,
	measure func([]*Cluster) ([]result.Row, error)) (rows []result.Row, err error) {
	dir, err := os.MkdirTemp(o.Dir, "clusters-")
	if err != nil {
		return nil, fmt.Errorf("make a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	var clusters []*Cluster
	defer func() {
		for _, c := range clusters {
			err = errors.Join(err, c.Stop())
		}
	}()
	for i, s := range servers {
		s.Profiled = s.Profiled && o.Profile != ""
		c, err := Start(ctx, s, filepath.Join(dir, strconv.Itoa(i)))
		if err != nil {
			return nil, err
		}
		clusters = append(clusters, c)
	}
	return measure(clusters)
}

// A sample is what one cluster did in all its turns of one load.
type sample struct {
	latency load.Histogram // of the requests that were timed
	seconds float64        // in which those ran
	done    uint64         // successful operations, warm-up included
	errors  uint64
}

// inTurns gives a load to the clusters in alternating turns, so that a change of the machine's speed affects all alike,
// and returns a row for each. The quantiles are over all turns together. A cluster's CPU time includes the other
// clusters' turns, so that work which it defers, such as a compaction, still counts.
func inTurns(clusters []*Cluster, part, name string, turns int,
	give func(cluster, turn int, s *sample) error) (rows []result.Row, err error) {
	progress("%s, in %d turns", name, turns)
	samples, before := make([]sample, len(clusters)), make([]time.Duration, len(clusters))
	for i, c := range clusters {
		before[i] = c.spent()
	}
	for turn := range turns {
		for i, c := range clusters {
			if err := give(i, turn, &samples[i]); err != nil {
				return nil, fmt.Errorf("%s, %s: %w", c.name, name, c.told(err))
			}
		}
	}
	micros := func(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
	for i, c := range clusters {
		s := &samples[i]
		if s.done == 0 {
			return nil, fmt.Errorf("%s, %s: %w", c.name, name, c.told(errors.New("no operation succeeded")))
		}
		rows = append(rows, result.Row{Part: part, System: c.name, Load: name, Errors: s.errors,
			PerSecond: float64(s.latency.Count()) / s.seconds, CPU: micros(c.spent()-before[i]) / float64(s.done),
			P50: micros(s.latency.Quantile(.5)), P99: micros(s.latency.Quantile(.99))})
	}
	return rows, nil
}

// peakMemory returns a row for each cluster, with the largest resident set that any of its members has had.
func peakMemory(clusters []*Cluster, part, name string) ([]result.Row, error) {
	return mostMemory(clusters, part, name, (*child.Child).PeakMemory)
}

// mostMemory returns a row for each cluster, with the largest figure of any of its members.
func mostMemory(clusters []*Cluster, part, name string, bytes func(*child.Child) (int64, error)) (
	rows []result.Row, err error) {
	for _, c := range clusters {
		row := result.Row{Part: part, System: c.name, Load: name}
		for _, m := range c.members {
			peak, err := bytes(m)
			if err != nil {
				return nil, fmt.Errorf("%s, %s: %w", c.name, name, c.told(err))
			}
			row.Memory = max(row.Memory, float64(peak)/1e6)
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// progress says what a long part is doing.
func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "  %s %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// inParallel calls do for 0 to n-1 from so many goroutines. It stops at the first error, and returns it.
func inParallel(workers, n int, do func(int) error) error {
	var next atomic.Int64
	var failed atomic.Pointer[error]
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && failed.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					failed.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	if group.Wait(); failed.Load() != nil {
		return *failed.Load()
	}
	return nil
}
