package node_test

import (
	"sync/atomic"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/node"
)

// Followers apply patient requests unasked, and a read at a follower sees them.
func TestDeferredRequestsAreApplied(t *testing.T) {
	const config = 2
	c := newCluster(t, 3, func(o *node.Options) { o.FirstDynamicGroup = config })
	apps := map[process.ID]*appender{}
	for id, n := range c.nodes {
		app, err := openAppender(t.TempDir(), c.founder)
		if err == nil {
			apps[id], err = app, n.Add(config, node.DynamicGroup{Machine: app, Protocol: raft.Protocol,
				DeferApply: func(*process.Request) bool { return true }}, func() error { return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(text string) {
		if _, err := c.nodes[1].Group(config).Do(t.Context(), process.Command, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	write("a")
	for id, n := range c.nodes {
		if _, err := n.Group(config).Barrier(t.Context()); err != nil || apps[id].text() != "a" {
			t.Errorf("member %d reads %q: %v", id, apps[id].text(), err)
		}
	}
	write("b")
	look, deadline := time.Tick(10*time.Millisecond), time.After(time.Minute)
	for id, app := range apps {
		for app.text() != "ab" {
			select {
			case <-look:
			case <-deadline:
				t.Fatalf("member %d stays at %q", id, app.text())
			}
		}
	}
}

// A watched process has each message that it sends checked against the status that the node shows at that moment.
type watched struct {
	process.Process
	check func(process.Status)
}

type watchedMsg struct {
	process.Msg
	leaving func()
}

func (m *watchedMsg) AppendBinary(b []byte) ([]byte, error) {
	m.leaving()
	return m.Msg.AppendBinary(b)
}

func (w *watched) Step(in process.Input, out *process.Output) {
	w.Process.Step(in, out)
	for i, e := range out.Effects {
		if _, ok := e.Msg.(*raft.AppendEntries); ok {
			status := w.Status()
			out.Effects[i].Msg = &watchedMsg{e.Msg, func() { w.check(status) }}
		}
	}
}

func TestRaftStatusIsAheadOfMessages(t *testing.T) {
	const config = 2
	c := newCluster(t, 3, func(o *node.Options) { o.FirstDynamicGroup = config })
	var checked atomic.Int64
	for _, n := range c.nodes {
		p := raft.Protocol
		p.New = func(c process.Config) process.Process {
			return &watched{raft.Protocol.New(c), func(was process.Status) {
				if is := n.Group(config).RaftStatus(); is.Epoch < was.Epoch || is.Last < was.Last {
					t.Errorf("a message of %+v leaves while the node shows %+v", was, is)
				}
				checked.Add(1)
			}}
		}
		app, err := openAppender(t.TempDir(), c.founder)
		if err == nil {
			err = n.Add(config, node.DynamicGroup{Machine: app, Protocol: p}, func() error { return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := c.nodes[1].Group(config).Do(t.Context(), process.Command, []byte("a"))
	if err != nil || checked.Load() == 0 {
		t.Errorf("%d messages were checked: %v", checked.Load(), err)
	}
}
