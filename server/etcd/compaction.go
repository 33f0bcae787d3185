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

// Compaction says which old revisions the leader compacts away by itself. The
// zero value keeps all.
type Compaction struct {
	Period    time.Duration // keep the revisions of this time
	Revisions int64         // keep so many revisions
}

// The modes of compaction, as etcd's --auto-compaction-mode names them.
const (
	compactionPeriodic = "periodic"
	compactionRevision = "revision"
)

const (
	// revisionInterval is how often revisions are counted.
	revisionInterval = 5 * time.Minute
	// maxPeriodicInterval is the longest time between two compactions of a period.
	maxPeriodicInterval = time.Hour
	// periodicSamples is how many times the revision is noted between two compactions.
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

// A compactionSchedule decides when to compact, and at which revision, as etcd does: look is
// called at each interval.
type compactionSchedule struct {
	Compaction
	interval time.Duration // between two looks
	every    time.Duration // between two compactions, at least
	wait     time.Duration // from the last compaction to the next, at least

	samples []int64       // the revisions at the last looks; the first is a period old
	last    int64         // revision of the last compaction
	done    time.Duration // when the last compaction was, or the start
}

func newCompactionSchedule(c Compaction) *compactionSchedule {
	p := &compactionSchedule{Compaction: c, interval: revisionInterval}
	if c.Period > 0 {
		p.every = min(c.Period, maxPeriodicInterval)
		p.interval = p.every / periodicSamples
		p.wait = c.Period // the first needs the revision of a whole period ago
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

// due returns the revision to compact at now, the end of an interval; 0: none.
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

// compacted remembers a compaction that was done.
func (p *compactionSchedule) compacted(now time.Duration, revision int64) {
	p.done, p.last = now, revision
}

// compact keeps the store compacted while this member leads. The others note
// revisions too, so that whoever leads next goes on without a gap.
func (s *Server) compact() {
	if s.Compaction == (Compaction{}) {
		return
	}
	p, start := newCompactionSchedule(s.Compaction), time.Now()
	for {
		revision, _ := s.revisions()
		p.sample(revision)
		if !pause(s.life, p.interval) {
			return
		}
		if _, leads := s.leading(); !leads {
			continue
		}
		revision, _ = s.revisions()
		at := p.due(time.Since(start), revision)
		if at == 0 {
			continue
		}
		if err := s.compactAt(s.life, at); err != nil {
			if s.life.Err() == nil {
				s.Log.Warn("automatic compaction failed", "revision", at, "again in", p.interval, "error", err)
			}
			continue
		}
		p.compacted(time.Since(start), at)
		s.Log.Info("compacted automatically", "revision", at)
	}
}

// compactAt compacts at a revision, or finds that it was done before.
func (s *Server) compactAt(ctx context.Context, revision int64) error {
	if _, compacted := s.Store.Revisions(); compacted >= revision {
		return nil
	}
	_, err := s.propose(ctx, &kv.Compact{Revision: revision})
	return err
}
