package objects

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/protocol/dynamo"
)

const (
	// ReclaimGrace is how long an expired key keeps its space. It exceeds the skew between two clocks that are in
	// bounds, so by then no member accepts an extension.
	ReclaimGrace = time.Minute
	// rescanAfter is how long a range that is being written is left alone after a sweep.
	rescanAfter = ReclaimGrace / 2
	// sweepBytes is how much is read at a time.
	sweepBytes = 2 << 20
	// The sweep pauses for each record that it leaves, and for each KiB of these. That keeps the search to about a
	// tenth of a core. Expired records cause no pause, so that reclaiming keeps up with the writers.
	recordPause, kibPause = 30 * time.Microsecond, 10 * time.Microsecond
	// reclaimers is how many keys are reclaimed concurrently. Their writes share disk syncs, so that reclaiming keeps
	// up with many clients.
	reclaimers = 64
)

// A horizon tracks up to when deadlines can be reclaimed. It advances only with the slowest member: one that is
// unreachable, or holds writes that their owners lack, may have an extension.
type horizon struct {
	mu      sync.Mutex
	settled map[process.ID]time.Time // when each member was last seen without such writes
	cutoff  dynamo.Instant           // 0: nothing can be reclaimed
	held    string                   // why the cutoff does not advance; "" if it does
}

// observe takes in a survey of all members that started at a time. confirmed says that this member's clock is right.
func (h *horizon) observe(members []sighting, began time.Time, confirmed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	skewed := ""
	if !confirmed {
		skewed = "the clock of this member has not been confirmed by a majority"
	}
	for _, m := range members {
		if confirmed && m.reached && m.offset.Abs() > maxDeviation {
			skewed = fmt.Sprintf("the clock of member %s is off by %v", m.name, m.offset.Round(time.Second))
		}
	}
	if h.held = skewed; skewed != "" {
		h.settled, h.cutoff = nil, 0
		return
	}
	settled, oldest := map[process.ID]time.Time{}, began
	for _, m := range members {
		why := m.unsettled()
		if settled[m.id] = began; why != "" {
			settled[m.id] = h.settled[m.id]
		}
		if settled[m.id].Before(oldest) {
			oldest = settled[m.id]
		}
		if began.Sub(settled[m.id]) > ReclaimGrace {
			h.held = fmt.Sprintf("member %s %s", m.name, why)
		}
	}
	if h.settled, h.cutoff = settled, 0; !oldest.IsZero() {
		h.cutoff = dynamo.InstantOf(oldest.Add(-ReclaimGrace))
	}
}

// unsettled returns why a member may have writes that their owners lack, or "".
func (m *sighting) unsettled() string {
	switch {
	case !m.reached:
		return "is unreachable"
	case m.Hints > 0 || m.Leaving > 0:
		return "is still handing off keys"
	}
	return ""
}

func (h *horizon) state() (cutoff dynamo.Instant, held string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cutoff, h.held
}

// A Sweeper reclaims the space of expired keys whose first owner is this member. It reads a range of records only if
// deadlines were written there, or one is due.
type Sweeper struct {
	local  *Local
	log    *slog.Logger
	ranges map[process.Range]swept
	held   string // as last logged
}

// swept is the result of sweeping a range.
type swept struct {
	writes uint64         // see dynamo.Sweep
	cutoff dynamo.Instant // of that sweep
	due    dynamo.Instant // the earliest deadline that was left; 0: none
}

// stale reports whether the range must be swept again.
func (s swept) stale(writes uint64, cutoff dynamo.Instant) bool {
	return (writes != s.writes || s.due != 0 && s.due < cutoff) && cutoff.Time().Sub(s.cutoff.Time()) >= rescanAfter
}

// NewSweeper returns the sweeper of a member.
func NewSweeper(l *Local, log *slog.Logger) *Sweeper { return &Sweeper{local: l, log: log} }

// Sweep makes one pass over the ranges that need it. The member calls it periodically.
func (s *Sweeper) Sweep(ctx context.Context) error {
	var sweeps []dynamo.Sweep
	if err := s.local.data.Inspect(func(p process.Process) {
		if r, ok := p.(*dynamo.Replica); ok {
			if sweeps = r.Sweeps(); r.StoredDeadline() {
				s.local.upgrade.used.Store(true)
			}
		}
	}); err != nil {
		return err
	}
	known := make(map[process.Range]swept, len(sweeps)) // A range that leaves and returns is swept anew.
	for _, x := range sweeps {
		if last, ok := s.ranges[x.Records]; ok {
			known[x.Records] = last
		}
	}
	if s.ranges = known; !s.local.upgrade.used.Load() {
		return nil
	}
	s.report()
	for _, x := range sweeps {
		cutoff, _ := s.local.horizon.state()
		if last, ok := known[x.Records]; cutoff == 0 || ok && !last.stale(x.Writes, cutoff) {
			continue
		}
		due, err := s.sweep(ctx, x.Records, cutoff)
		if err != nil {
			return err
		}
		known[x.Records] = swept{x.Writes, cutoff, due}
	}
	return nil
}

// report logs when reclaiming is suspended or resumed.
func (s *Sweeper) report() {
	_, held := s.local.horizon.state()
	switch {
	case held != "" && s.held == "":
		s.log.Warn("expired keys stay hidden, but their space is not being reclaimed", "reason", held)
	case held == "" && s.held != "":
		s.log.Info("the space of expired keys is being reclaimed again")
	}
	s.held = held
}

// sweep reclaims the keys of a range that had expired at the cutoff, and returns the earliest deadline that is left.
func (s *Sweeper) sweep(ctx context.Context, r process.Range, cutoff dynamo.Instant) (next dynamo.Instant, err error) {
	for r.From < r.To {
		r.Bytes = sweepBytes
		var records []process.Record
		if records, r, err = s.local.data.Scan(ctx, r); err != nil {
			return 0, err
		}
		var expired []string
		var rest time.Duration
		for i := range records {
			name, due := dynamo.Due(&records[i], cutoff)
			if due != 0 && due < cutoff {
				expired = append(expired, name)
				continue
			}
			if due != 0 && (next == 0 || due < next) {
				next = due
			}
			rest += recordPause + kibPause*time.Duration(len(records[i].Value)>>10)
		}
		pause := time.NewTimer(rest)
		if !s.reclaim(ctx, expired, cutoff) {
			next = cutoff
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			return 0, ctx.Err()
		}
	}
	return next, nil
}

// reclaim deletes expired keys, and reports whether none needs another attempt.
func (s *Sweeper) reclaim(ctx context.Context, names []string, cutoff dynamo.Instant) bool {
	var work sync.WaitGroup
	var failed atomic.Bool
	for worker := range min(reclaimers, len(names)) {
		work.Go(func() {
			for i := worker; i < len(names); i += reclaimers {
				if current, _ := s.local.horizon.state(); current < cutoff { // A clock has gone out of bounds.
					failed.Store(true)
					return
				}
				a, err := s.local.do(ctx, &dynamo.Command{Verb: "reclaim", Key: names[i], Now: cutoff})
				if err != nil || a.Changed == 0 {
					failed.Store(true)
					continue
				}
				s.local.metrics.reclaimed.Inc()
			}
		})
	}
	work.Wait()
	return !failed.Load()
}

// reclaimSuspended returns 1 if the cluster uses expiry, and the space of expired keys is not being reclaimed.
func (l *Local) reclaimSuspended() float64 {
	if _, held := l.horizon.state(); held != "" && l.upgrade.used.Load() {
		return 1
	}
	return 0
}
