package node

import (
	"testing"
	"time"

	"althing/process"
)

// ledBy is a process that only knows its leader.
type ledBy struct {
	process.Process
	leader process.ID
}

func (p ledBy) Status() process.Status { return process.Status{Leader: p.leader} }

// Only a follower applies late, and only if all entries are patient.
func TestCanDeferApply(t *testing.T) {
	patient, urgent := process.Entry{Req: process.Request{Cmd: []byte("p")}}, process.Entry{}
	for _, c := range []struct {
		leader  process.ID
		entries []process.Entry
		want    bool
	}{
		{2, []process.Entry{patient, patient}, true},
		{2, []process.Entry{patient, urgent}, false},
		{1, []process.Entry{patient}, false},
	} {
		g := &Group{n: &Node{o: Options{Self: 1}}, proc: ledBy{leader: c.leader},
			deferApply: func(r *process.Request) bool { return len(r.Cmd) > 0 }}
		if got := g.canDeferApply(c.entries); got != c.want {
			t.Errorf("led by %d, %v may wait: %v", c.leader, c.entries, got)
		}
	}
}

// Heartbeats of dynamic groups fall on common moments. Other timers keep their length.
func TestHeartbeatsOfDynamicGroupsAreAligned(t *testing.T) {
	const beat, now = 100, 1030
	n := &Node{o: Options{Config: process.Config{Heartbeat: beat}}}
	for _, c := range []struct {
		guest      bool
		span, want time.Duration
	}{{true, beat, 1100}, {true, 2 * beat, now + 2*beat}, {false, beat, now + beat}} {
		g := &Group{n: n, dynamic: c.guest, now: now}
		if got := g.dueAfter(process.Span{Min: c.span, Max: c.span}); got != c.want {
			t.Errorf("%+v: the timer ends at %d", c, got)
		}
	}
}
