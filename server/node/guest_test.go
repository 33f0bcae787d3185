package node_test

import (
	"testing"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/node"
)

// Followers apply patient requests unasked, and a read at a follower sees them.
func TestPatientRequestsAreApplied(t *testing.T) {
	const guest = 2
	c := newCluster(t, 3, func(o *node.Options) { o.FirstGuest = guest })
	apps := map[process.ID]*appender{}
	for id, n := range c.nodes {
		app, err := openAppender(t.TempDir(), c.founder)
		if err == nil {
			apps[id], err = app, n.Add(guest, node.Guest{Machine: app, Protocol: raft.Protocol,
				Patient: func(*process.Request) bool { return true }}, func() error { return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(text string) {
		if _, err := c.nodes[1].Group(guest).Do(t.Context(), process.Command, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	write("a")
	for id, n := range c.nodes {
		if _, err := n.Group(guest).Barrier(t.Context()); err != nil || apps[id].text() != "a" {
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
