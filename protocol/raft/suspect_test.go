package raft

import (
	"testing"
	"time"

	"althing/explore"
	explored "althing/explore/group"
	"althing/internal/testsuite"
	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/settings"
	"althing/sim"
)

func (g *group) suspect(leader process.ID, at ...process.ID) {
	for _, id := range at {
		g.step(id, process.Input{Kind: process.Suspect, From: leader})
	}
}

// ledByOne returns three servers that have just heard their leader, server 1.
func ledByOne(t *testing.T, c process.Config) *group {
	g := newGroup(t, c, 1, 2, 3)
	g.elect(1)
	g.fire(1, heartbeatTimer)
	g.settle()
	return g
}

func TestSuspicionElectsEarly(t *testing.T) {
	g := ledByOne(t, process.Config{})
	began := g.now
	g.drop = cut(1)
	g.suspect(1, 2)
	g.fire(2, electionTimer) // Server 3 has not noticed yet.
	g.settle()
	g.suspect(1, 3)
	g.elect(2)
	if took := g.now - began; took >= settings.Election.Min/2 {
		t.Errorf("the election took %v", took)
	}
}

func TestSuspicionElectsTheLongerLog(t *testing.T) {
	g := ledByOne(t, process.Config{})
	began := g.now
	g.drop = cut(2)
	g.submit(1, command("a"))
	g.settle()
	g.drop = cut(1)
	g.suspect(1, 2, 3)
	if two, three := g.servers[2].timers[electionTimer], g.servers[3].timers[electionTimer]; two.Max >= three.Min {
		t.Errorf("the turns overlap: %v and %v", two, three)
	}
	g.fire(2, electionTimer)
	g.settle()
	g.elect(3)
	if took := g.now - began; took >= settings.Election.Min/2 {
		t.Errorf("the election took %v", took)
	}
}

func TestSuspicionOfAMinorityDeposesNobody(t *testing.T) {
	g := ledByOne(t, process.Config{})
	term := g.servers[1].currentTerm
	g.suspect(2, 3) // It is not the leader.
	g.drop = func(d delivery) bool { return d.from == 1 && d.to == 2 }
	g.suspect(1, 2)
	for range maxEarlyPreVotes {
		if g.servers[2].timers[electionTimer] == settings.Election {
			break
		}
		g.fire(2, electionTimer)
		g.settle()
		g.fire(1, heartbeatTimer)
		g.settle()
	}
	if span := g.servers[2].timers[electionTimer]; span != settings.Election {
		t.Errorf("the early pre-votes do not end: %v", span)
	}
	if one := g.servers[1]; one.role != leader || g.servers[2].currentTerm != term {
		t.Errorf("the leader was deposed: %+v", one.Status())
	}
}

func TestSuspicionKeepsTheLease(t *testing.T) {
	g := ledByOne(t, process.Config{Lease: true})
	g.drop = cut(1)
	g.suspect(1, 2, 3)
	g.deliver(delivery{3, 2, &RequestVote{Term: 5, LastIndex: 1, LastTerm: 1}})
	if two := g.servers[2]; two.currentTerm == 5 || two.timers[electionTimer].Min < settings.Election.Min {
		t.Fatalf("it does not wait for the lease: term %d, timer %v", two.currentTerm, two.timers[electionTimer])
	}
	g.elect(2)
}

// A suspicious server has a failure detector that reports its leader at arbitrary times, dead or alive.
type suspicious struct {
	*Raft
	left int // reports in this incarnation
}

const detectorTimer = process.MaxTimer

func (s *suspicious) Step(in process.Input, out *process.Output) {
	fired := in.Kind == process.Timeout && in.Timer == detectorTimer
	if fired {
		in = process.Input{Kind: process.Suspect, From: s.leader, Now: in.Now}
		s.left--
	}
	s.Raft.Step(in, out)
	if (fired || in.Kind == process.Start) && s.left > 0 {
		out.SetTimer(detectorTimer, process.Span{Min: time.Millisecond, Max: 60 * time.Millisecond})
	}
}

func (s *suspicious) Clone() process.Process { return &suspicious{s.Raft.Clone().(*Raft), s.left} }

func (s *suspicious) AppendState(b []byte) []byte {
	return wire.AppendUints(s.Raft.AppendState(b), uint64(s.left))
}

type suspiciousMonitor struct{ *monitor }

func (m suspiciousMonitor) Stepped(id process.ID, p process.Process, in *process.Input, es []process.Effect) error {
	return m.monitor.Stepped(id, p.(*suspicious).Raft, in, es)
}

func (m suspiciousMonitor) Clone() process.Monitor {
	return suspiciousMonitor{m.monitor.Clone().(*monitor)}
}

func withSuspicions(reports int) process.Protocol {
	p := Protocol
	p.New = func(c process.Config) process.Process { return &suspicious{New(c).(*Raft), reports} }
	p.Monitor = func() process.Monitor { return suspiciousMonitor{newMonitor().(*monitor)} }
	return p
}

// TestSuspicionSimulation adds true and false suspicions to all other faults, with and without leases.
func TestSuspicionSimulation(t *testing.T) {
	for _, lease := range []bool{false, true} {
		o := sim.Options{Seed: 1, Faults: sim.All, Duration: 3 * time.Second, Lease: lease, NoLease: !lease}
		sim.Swarm(withSuspicions(100), testsuite.Size(40, 100), o, func(r sim.Result) bool {
			if r.Violation != nil {
				t.Errorf("seed %d, lease %v: %v", r.Seed, lease, r.Violation)
			}
			return true
		})
	}
}

func TestSuspicionExploration(t *testing.T) {
	g, err := explored.New(withSuspicions(1), explored.Bounds{Replicas: 2, Elections: 4, Requests: 1, Ordered: true})
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{})
	if err != nil || r.Broken() != nil || r.Stopped != "" {
		t.Errorf("%+v, %v", r, err)
	}
}
