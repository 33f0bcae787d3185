package zones

import (
	"time"

	"althing/process"
)

const (
	// holdDown is how many election timeouts a member must have been ready before it gets the leadership for its
	// priority. It outlasts an orderly shutdown, which starts by giving the leadership away.
	holdDown = 3
	// maxDoublings bounds the growth of the hold-down time.
	maxDoublings = 4
	// forgetAfter is after how many election timeouts a transfer no longer prolongs the hold-down time.
	forgetAfter = 300
)

// A Damper keeps leadership from flapping. A preferred member gets it only after it has been ready without a break for
// a hold-down time. That time doubles whenever the member needs another transfer soon after the last one, because it
// has failed again or could not take over.
type Damper struct {
	timeout time.Duration
	members map[process.ID]*readiness
}

type readiness struct {
	ready     bool
	since     time.Duration // of ready, or of the last transfer
	doublings int
	forgetAt  time.Duration
}

// NewDamper returns a damper for a longest election timeout.
func NewDamper(electionTimeout time.Duration) *Damper {
	return &Damper{timeout: electionTimeout}
}

// Observe records which of the current members are ready to lead. Other members are forgotten.
func (d *Damper) Observe(now time.Duration, members []process.ID, ready func(process.ID) bool) {
	next := make(map[process.ID]*readiness, len(members))
	for _, id := range members {
		r := d.members[id]
		if r == nil {
			r = new(readiness)
		}
		if is := ready(id); is != r.ready {
			r.ready, r.since = is, now
		}
		if now >= r.forgetAt {
			r.doublings = 0
		}
		next[id] = r
	}
	d.members = next
}

// Steady reports whether a member has been ready for its hold-down time.
func (d *Damper) Steady(now time.Duration, id process.ID) bool {
	r := d.members[id]
	return r != nil && r.ready && now-r.since >= holdDown*d.timeout<<r.doublings
}

// Transferred records an attempt to give a member the leadership.
func (d *Damper) Transferred(now time.Duration, id process.ID) {
	if r := d.members[id]; r != nil {
		r.since, r.doublings, r.forgetAt = now, min(r.doublings+1, maxDoublings), now+forgetAfter*d.timeout
	}
}

// Priorities has the leader priorities of the members that do not have the default.
type Priorities map[process.ID]Priority

// Successor returns the first candidate with the highest priority, if that is higher than the leader's; otherwise 0.
func (p Priorities) Successor(leader process.ID, candidates []process.ID) process.ID {
	best := leader
	for _, id := range candidates {
		if p[id] > p[best] {
			best = id
		}
	}
	if best == leader {
		return 0
	}
	return best
}
