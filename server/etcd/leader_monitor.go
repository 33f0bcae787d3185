package etcd

import (
	"sync"
	"time"
)

// A leaderMonitor tracks whether the cluster has a leader, ignoring short breaks.
type leaderMonitor struct {
	*replica

	mu    sync.Mutex
	lost  chan struct{} // is closed after a long time without a leader
	since time.Time     // since when there has been a leader without a long break; zero if there is none
}

func newLeaderMonitor(r *replica) *leaderMonitor {
	return &leaderMonitor{replica: r, lost: make(chan struct{})}
}

// run follows the group's status until the server closes.
func (l *leaderMonitor) run() {
	leaderless := time.NewTimer(3 * l.Election) // It runs while there is no leader.
	defer leaderless.Stop()
	led := false
	for l.life.Err() == nil {
		st, changed := l.Group.Status()
		switch {
		case st.Leader != 0:
			l.set(true)
			leaderless.Stop()
		case led: // Elections that fail do not restart the timer.
			leaderless.Reset(3 * l.Election)
		}
		led = st.Leader != 0
		select {
		case <-changed:
		case <-leaderless.C:
			l.set(false)
		case <-l.life.Done():
		}
	}
}

// watch returns a channel that is closed once there has been no leader for three elections. Clients that require a
// leader are then sent to another member.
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
