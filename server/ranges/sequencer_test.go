package ranges

import (
	"testing"

	"althing/process"
	"althing/server/kv"
)

// A standstill is a host whose replica of the sequencer never changes.
type standstill struct {
	Host
	replica Replica
	status  process.Status
}

func (h *standstill) Replica(uint32) (Replica, bool)   { return h.replica, h.replica.ID != 0 }
func (h *standstill) RaftStatus(uint32) process.Status { return h.status }

func TestWhoIsAWitness(t *testing.T) {
	type scene struct{ leader, sender standstill }
	for _, c := range []struct {
		name   string
		change func(*scene)
		want   bool
	}{
		{"a follower of the same term", func(*scene) {}, true},
		{"one of an earlier term", func(s *scene) { s.sender.status.Epoch-- }, true},
		{"one of a later term", func(s *scene) { s.sender.status.Epoch++ }, false},
		{"one that has stopped", func(s *scene) { s.sender.status = NoStatus }, false},
		{"a member without a replica, or of an earlier release", func(s *scene) { s.sender.replica.ID = 0 }, false},
		{"a replica that does not vote", func(s *scene) { s.sender.replica.ID += incarnationStep }, false},
		{"the leader has stepped down", func(s *scene) { s.leader.status.Leader = 0 }, false},
		{"its log has more than it has applied", func(s *scene) { s.leader.status.Last++ }, false},
		{"another epoch has begun", func(s *scene) { s.leader.replica.LeaderEpoch++ }, false},
		{"two of four", func(s *scene) { s.leader.replica.Members.Voters = []process.ID{1, 2, 3, 4} }, false},
		{"the leader does not vote", func(s *scene) { s.leader.replica.Members.Voters = []process.ID{2, 3} }, false},
		{"two groups decide", func(s *scene) { s.leader.replica.Members.Outgoing = []process.ID{1, 4, 5} }, false},
	} {
		state := kv.RangeState{Index: 9, LeaderEpoch: 7, Members: process.Group{Voters: []process.ID{1, 2, 3}}}
		status := process.Status{Epoch: 5, Leader: 1, Last: 9}
		s := scene{standstill{replica: Replica{RangeState: state, ID: 1}, status: status},
			standstill{replica: Replica{RangeState: state, ID: 2}, status: status}}
		c.change(&s)
		at := &Node{Config: Config{Self: 1}, host: &s.leader}
		l, sender := &leader{n: at, group: SequencerGroup, leaderEpoch: 7}, &Node{host: &s.sender}
		if got := l.witnessed(&job{request: request{command: sender.witnessClaim()}, from: 2}); got != c.want {
			t.Errorf("%s: witnessed is %v", c.name, got)
		}
		if l.witnessed(&job{request: request{command: at.witnessClaim()}, from: 1}) {
			t.Errorf("%s: the leader is its own witness", c.name)
		}
	}
}
