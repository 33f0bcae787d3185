package redis

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"althing/server/objects"
)

// No member knows the number of distinct keys in the cluster. Keys are listed in the order of their hashes, so the
// first page of a scan is a random sample, and its cursor tells the sampling rate.

const (
	// sampleSize is the number of keys up to which the count is exact. Beyond it, the standard error is about 3 %.
	sampleSize = 1000
	// Some clients send INFO on each new connection, and wait for the reply. Unless INFO names the keyspace section, it
	// therefore reuses a sample for sampleLifetime, and waits at most sampleWait for a new one.
	sampleLifetime, sampleWait = 10 * time.Second, 250 * time.Millisecond
)

// A sample is the keys in a part of the hash space. The zero sample has none.
type sample struct {
	begin   string // of the names
	names   []string
	covered float64 // the size of that part, up to 1
}

func (s *Server) takeSample(ctx context.Context) (sample, error) {
	p := s.plan()
	names, next, err := s.store.Keys(ctx, p.begin, 0, sampleSize)
	if err != nil {
		return sample{}, err
	}
	return sample{p.begin, names, objects.RedisKeys(p.of.Bucket).Scanned(next)}, nil
}

// A sampleCache holds the latest sample for INFO.
type sampleCache struct {
	mu     sync.Mutex
	taken  time.Time
	latest sample
}

// recentSample returns the cached sample. If it is old, one caller renews it, and the others do not wait for that.
func (s *Server) recentSample() sample {
	c := &s.samples
	c.mu.Lock()
	latest, old := c.latest, time.Since(c.taken) > sampleLifetime
	if old {
		c.taken = time.Now()
	}
	c.mu.Unlock()
	if !old {
		return latest
	}
	ctx, cancel := context.WithTimeout(s.ctx, sampleWait)
	defer cancel()
	fresh, err := s.takeSample(ctx)
	if err != nil {
		return latest
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest = fresh
	return fresh
}

// estimate extrapolates the number of keys that the user may read.
func (r *request) estimate(x sample) int64 {
	n := len(r.readable(x.names, x.begin))
	if n == 0 || x.covered == 0 {
		return int64(n)
	}
	return int64(math.Round(float64(n) / x.covered))
}

func dbsize(r *request) {
	x, err := r.c.s.takeSample(r.c.s.ctx)
	if err != nil {
		r.fail(explain(err))
		return
	}
	r.number(r.estimate(x))
}

// keyspaceSection returns that section of INFO. As in Redis, an empty database has no line.
func (r *request) keyspaceSection(fresh bool) (_ string, err error) {
	var x sample
	if !fresh {
		x = r.c.s.recentSample()
	} else if x, err = r.c.s.takeSample(r.c.s.ctx); err != nil {
		return "", err
	}
	if n := r.estimate(x); n > 0 {
		return fmt.Sprintf("db0:keys=%d,expires=0,avg_ttl=0\r\n", n), nil // Parsers need all three fields.
	}
	return "", nil
}
