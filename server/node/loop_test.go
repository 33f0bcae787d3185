package node

import (
	"log/slog"
	"testing"
	"time"

	"althing/internal/stuck"
	"althing/process"
)

// clocked is a process that notes the time of the last message.
type clocked struct {
	process.Process
	now time.Duration
}

func (c *clocked) Step(in process.Input, _ *process.Output) {
	if in.Kind == process.Receive {
		c.now = in.Now
	}
}

func (c *clocked) Status() process.Status { return process.Status{} }

func (c *clocked) Progress(b []process.Progress) []process.Progress { return b }

// TestAMessageIsNotOfThePast: rule 7 of package process. A message may arrive while a
// turn waits for its inbox; it is stepped with a time that is not before its arrival,
// or a lease would rest on an answer from before it was asked for.
func TestAMessageIsNotOfThePast(t *testing.T) {
	c := &clocked{}
	origin := time.Now()
	n := &Node{failed: make(chan struct{}), o: Options{Self: 1, Log: slog.New(slog.DiscardHandler),
		Stopwatch: func() time.Duration { return time.Since(origin) },
		Protocol:  process.Protocol{New: func(process.Config) process.Process { return c }}}}
	n.ctx = t.Context()
	g := n.newGroup(0, nil, n.o.Protocol)
	n.groups = map[uint32]*Group{0: g}
	n.newLoops()
	done := make(chan struct{})
	g.mu.Lock()
	go func() {
		defer close(done)
		g.processInbox()
	}()
	stuck.AtLock("(*Group).processInbox")
	arrived := n.clock()
	g.in.msgs = append(g.in.msgs, received{from: 2, msg: note(1)})
	g.mu.Unlock()
	<-done
	if n.Err() != nil || c.now < arrived {
		t.Errorf("a message that came at %v is stepped with Now %v (%v)", arrived, c.now, n.Err())
	}
}
