package etcd

import (
	"context"
	"sync"
	"time"

	"althing/process"
	"althing/server/kv"
)

// leaderMonitor tells streams whether the cluster has a leader.
type leaderMonitor struct {
	mu    sync.Mutex
	lost  chan struct{} // closed after a long time without a leader
	since time.Time     // a leader has been known without a long break; zero: there is none
}

func newLeadership() *leaderMonitor { return &leaderMonitor{lost: make(chan struct{})} }

// watch returns a channel that is closed once there has been no leader for
// three elections: clients that require one are then sent elsewhere.
func (l *leaderMonitor) watch() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// stableFor returns how long there has been a leader without a long break.
func (l *leaderMonitor) stableFor() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() {
		return 0
	}
	return time.Since(l.since)
}

func (l *leaderMonitor) set(led bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !led {
		l.since = time.Time{}
	} else if l.since.IsZero() {
		l.since = time.Now()
	}
	closed := false
	select {
	case <-l.lost:
		closed = true
	default:
	}
	switch {
	case led && closed:
		l.lost = make(chan struct{})
	case !led && !closed:
		close(l.lost)
	}
}

// leading returns the epoch in which this member leads.
func (s *Server) leading() (epoch uint64, ok bool) {
	st, _ := s.Group.Status()
	return st.Epoch, st.Leader == s.Self
}

// confirm returns an error unless this member still led, in the same epoch,
// when confirm was called.
//
// A barrier takes a round of the current leader. If another leader had been elected by
// now, this member would learn its epoch from the barrier.
func (s *Server) confirm(ctx context.Context, epoch uint64) error {
	if err := s.barrier(ctx); err != nil || s.Byzantine {
		return err
	}
	if now, ok := s.leading(); !ok || now != epoch {
		return clientError(ctx, kv.ErrNotLessor)
	}
	return nil
}

// followLeader lets this member reign over leases while it leads, and tells of
// the loss of a leader.
func (s *Server) followLeader() {
	patience := time.NewTimer(3 * s.Election) // runs while there is no leader
	defer patience.Stop()
	led := false
	for s.life.Err() == nil {
		st, changed := s.Group.Status()
		switch {
		case st.Leader != 0:
			s.lead.set(true)
			patience.Stop()
		case led: // elections that elect nobody do not begin it anew
			patience.Reset(3 * s.Election)
		}
		led = st.Leader != 0
		if st.Leader == s.Self && !s.Byzantine {
			s.runEpoch(changed)
			continue
		}
		select {
		case <-changed:
		case <-patience.C:
			s.lead.set(false)
		case <-s.life.Done():
		}
	}
}

// runEpoch keeps the deadlines of leases until changed is closed. That a lease has
// run out takes effect through the log alone, and only in the reign that
// decided it: so it does no harm if two believe that they reign.
func (s *Server) runEpoch(changed <-chan struct{}) {
	ctx, cancel := context.WithCancel(s.life)
	defer cancel()
	go func() {
		select {
		case <-changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	lessor := s.Store.Lessor()
	defer lessor.Demote()
	for ctx.Err() == nil {
		result, err := s.propose(ctx, &kv.LeasePromote{})
		if err != nil {
			if ctx.Err() == nil {
				s.Log.Warn("could not take over the leases", "error", err)
			}
			pause(ctx, upkeepInterval)
			continue
		}
		// An election's time on top, for clients whose renewals failed while
		// there was no leader.
		if lessor.Promote(result.Index, s.Election) {
			s.keepLeases(ctx, lessor)
		}
	}
}

// judgeLeases has this member say which leases have run out, whoever leads: members may lie, and more of
// them than that have to say so.
func (s *Server) judgeLeases() {
	lessor := s.Store.Lessor()
	defer lessor.Demote()
	for s.Byzantine && s.life.Err() == nil {
		lessor.Judge()
		s.keepLeases(s.life, lessor) // until the store loads another state
		pause(s.life, upkeepInterval)
	}
}

// keepLeases proposes what the lessor decides, until ctx ends or another reign
// has begun in the log: then ours is over, and begins anew if we still lead.
func (s *Server) keepLeases(ctx context.Context, lessor *kv.Lessor) {
	for lessor.Reigns() && pause(ctx, upkeepInterval) {
		if c := lessor.Expired(); c != nil {
			if s.decide(ctx, c) { // or the lessor decides anew
				s.Metrics.Clients.Expired.Add(float64(len(c.Leases)))
			}
		}
		s.checkpoint(ctx)
	}
}

// checkpoint records what leases have left, of those for which it is due.
func (s *Server) checkpoint(ctx context.Context) {
	if s.Byzantine {
		return
	}
	s.recording.Lock() // one after the other: an earlier checkpoint voids no later one
	defer s.recording.Unlock()
	lessor := s.Store.Lessor()
	for c := lessor.Checkpoint(); c != nil; c = lessor.Checkpoint() {
		if !s.decide(ctx, c) {
			lessor.RecordAgain(c)
			return
		}
	}
}

// checkpointTimeout bounds how long leases are recorded before another member leads.
const checkpointTimeout = time.Second

// BeforeHandOver records what all leases have left. Whoever has another member lead calls
// it first: a lease whose client is gone would have its whole time again.
func (s *Server) BeforeHandOver(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, checkpointTimeout)
	defer cancel()
	s.Store.Lessor().RecordAll()
	s.checkpoint(bounded)
}

// decide proposes a decision of this reign, and returns whether it has taken effect.
func (s *Server) decide(ctx context.Context, c kv.Command) bool {
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	v, err := s.Group.Do(bounded, process.Command, kv.Encode(c))
	if err != nil {
		if ctx.Err() == nil {
			s.Log.Warn("could not propose the expiry of leases", "error", err)
		}
		return false
	}
	r, ok := v.(*kv.Result)
	return ok && r.Err == nil
}
