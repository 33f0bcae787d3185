package ranges

import (
	"testing"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
)

func TestBatchScheduler(t *testing.T) {
	for _, c := range []struct {
		name              string
		underWay, waiting int
		after             time.Duration
		want              bool
	}{
		{"nothing waits", 0, 0, 0, false},
		{"nothing is under way", 0, 1, 0, true},
		{"few are under way", fewJobs, 1, 0, true},
		{"many are under way", 50, 99, maxBatchDelay - 1, false},
		{"twice as many wait", 50, 100, 0, true},
		{"the wave before takes long", 50, 1, maxBatchDelay, true},
	} {
		n := &Node{leading: []*leader{{queue: make([]job, c.waiting/2)}, {queue: make([]job, c.waiting-c.waiting/2)}}}
		if c.underWay > 0 {
			n.scheduler.begin(n, &batch{jobs: make([]job, c.underWay)})
		}
		n.now += c.after
		if got := n.scheduler.ready(n); got != c.want {
			t.Errorf("%s: ready is %v", c.name, got)
		}
		if held := c.waiting > 0 && !c.want; held && (len(n.timers) != 1 || n.timers[0].at != maxBatchDelay) {
			t.Errorf("%s: the node has the timers %v", c.name, n.timers)
		}
	}
}

// Followers are told of a split immediately, and of steps with whatever comes next.
func TestNoticesOfCommits(t *testing.T) {
	var r replica
	for _, c := range []struct {
		committed kv.Command
		want      int // messages
	}{{&kv.Steps{}, 1}, {&kv.Split{}, 3}, {&kv.Steps{}, 1}} {
		var out process.Output
		out.Commit([]process.Entry{{Req: process.Request{Kind: process.Command, Cmd: kv.Encode(c.committed)}}})
		out.SendNow(2, &raft.Heartbeat{Commit: 5})
		out.SendNow(3, &raft.Heartbeat{Commit: 5})
		out.SendNow(2, &raft.Heartbeat{Commit: 5, Round: 1})
		if r.dropNotices(&out, 0); len(out.Effects) != 1+c.want {
			t.Errorf("after a %T: %v", c.committed, out.Effects)
		}
	}
}
