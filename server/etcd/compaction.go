package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"althing/server/kv"
)

// Compaction is the retention policy of automatic compaction. The zero value keeps all revisions.
type Compaction struct {
	Period    time.Duration // keep the revisions of this period
	Revisions int64         // keep this many revisions
}

// The modes of compaction, as etcd's --auto-compaction-mode names them.
const (
	compactionPeriodic = "periodic"
	compactionRevision = "revision"
)

const (
	// revisionInterval is how often the revision mode checks.
	revisionInterval = 5 * time.Minute
	// maxPeriodicInterval is the longest time between two periodic compactions.
	maxPeriodicInterval = time.Hour
	// periodicSamples is how many times the revision is sampled between two compactions.
	periodicSamples = 10
	// minPeriod keeps a mistyped unit from compacting all the time.
	minPeriod = 100 * time.Millisecond
)

// ErrCompactionMode says that the mode, and not the retention, is wrong.
var ErrCompactionMode = errors.New("expected periodic or revision")

// ParseCompaction reads the values of etcd's flags --auto-compaction-mode and
// --auto-compaction-retention: a period is a duration such as 30m, or a number of
// hours; 0 keeps all revisions.
func ParseCompaction(mode, retention string) (Compaction, error) {
	if mode != compactionPeriodic && mode != compactionRevision {
		return Compaction{}, ErrCompactionMode
	}
	retention = strings.TrimSpace(retention)
	if retention == "" {
		return Compaction{}, nil
	}
	n, err := strconv.ParseInt(retention, 10, 64)
	plain := err == nil && n >= 0
	if mode == compactionRevision {
		if !plain {
			return Compaction{}, errors.New("expected the number of revisions to keep, such as 1000; 0 keeps all")
		}
		return Compaction{Revisions: n}, nil
	}
	period := time.Duration(n) * time.Hour
	if !plain {
		period, err = time.ParseDuration(retention)
	}
	switch {
	case err != nil, period < 0, plain && int64(period/time.Hour) != n:
		return Compaction{}, errors.New("expected hours, such as 8, or a duration, such as 30m; 0 keeps all")
	case period > 0 && period < minPeriod:
		return Compaction{}, fmt.Errorf("expected at least %v; 0 keeps all revisions", minPeriod)
	}
	return Compaction{Period: period}, nil
}

// A compactionSchedule decides when to compact, and at which revision, as etcd does. Its caller calls sample at the
// start of each interval, and due at the end.
type compactionSchedule struct {
	Compaction
	interval time.Duration // between two samples
	every    time.Duration // between two compactions, at least
	wait     time.Duration // from the last compaction to the next, at least

	samples []int64       // the latest samples of the revision; the first is one period old
	last    int64         // revision of the last compaction
	done    time.Duration // time of the last compaction, or 0 for the start
}

func newCompactionSchedule(c Compaction) *compactionSchedule {
	p := &compactionSchedule{Compaction: c, interval: revisionInterval}
	if c.Period > 0 {
		p.every = min(c.Period, maxPeriodicInterval)
		p.interval = p.every / periodicSamples
		p.wait = c.Period // The first compaction needs a sample that is a whole period old.
	}
	return p
}

// sample remembers the revision at the beginning of an interval.
func (p *compactionSchedule) sample(revision int64) {
	p.samples = append(p.samples, revision)
	if most := int(p.Period/p.interval) + 1; len(p.samples) > most {
		p.samples = p.samples[1:]
	}
}

// due returns the revision to compact at, or 0 if no compaction is due.
func (p *compactionSchedule) due(now time.Duration, revision int64) int64 {
	if p.Period == 0 {
		revision -= p.Revisions
	} else {
		if now-p.done < p.wait {
			return 0
		}
		revision = p.samples[0]
	}
	if revision <= 0 || revision == p.last {
		return 0
	}
	p.wait = p.every
	return revision
}

// compacted records a successful compaction.
func (p *compactionSchedule) compacted(now time.Duration, revision int64) {
	p.done, p.last = now, revision
}

// A compactor compacts the keyspace automatically while this member leads.
type compactor struct {
	*replica
	keys    Keyspace
	propose proposeFunc
}

// run samples revisions on every member, so that a new leader continues without a gap.
func (c *compactor) run() {
	if c.Compaction == (Compaction{}) {
		return
	}
	p, start := newCompactionSchedule(c.Compaction), time.Now()
	for {
		p.sample(c.keys.Revision())
		if !pause(c.life, p.interval) {
			return
		}
		if _, leads := c.leading(); !leads {
			continue
		}
		at := p.due(time.Since(start), c.keys.Revision())
		if at == 0 {
			continue
		}
		if err := c.compactAt(c.life, at); err != nil {
			if c.life.Err() == nil {
				c.Log.Warn("automatic compaction failed", "revision", at, "again in", p.interval, "error", err)
			}
			continue
		}
		p.compacted(time.Since(start), at)
		c.Log.Info("compacted automatically", "revision", at)
	}
}

// compactAt compacts at a revision, unless that has already happened.
func (c *compactor) compactAt(ctx context.Context, revision int64) error {
	if _, compacted := c.Store.Revisions(); compacted >= revision {
		return nil
	}
	_, err := c.propose(ctx, &kv.Compact{Revision: revision})
	return err
}
