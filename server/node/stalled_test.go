package node_test

import (
	"context"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/node"
)

// A stalled machine applies nothing until it is released, like a store on a full disk.
type stalled struct {
	*appender
	release <-chan struct{}
}

func (s stalled) Apply(es []process.Entry, result func(int, any)) {
	<-s.release
	s.appender.Apply(es, result)
}

// The leader cannot open a session, which other requests wait for.
func TestStalledLeaderHandsOver(t *testing.T) {
	const config = 2
	c := newCluster(t, 3, func(o *node.Options) { o.FirstDynamicGroup = config })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, n := range c.nodes {
		app, err := openAppender(t.TempDir(), c.founder)
		if err == nil {
			g := node.DynamicGroup{Machine: stalled{app, ctx.Done()}, Protocol: raft.Protocol}
			err = n.Add(config, g, func() error { return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for look := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-look {
		for id, n := range c.nodes {
			if s, _ := n.Group(config).Status(); s.Leader != id {
				continue
			}
			if _, err := n.Group(config).Do(ctx, process.Transfer, []byte{byte(id%3 + 1)}); err == nil {
				return
			}
		}
	}
	t.Error("no leader has taken on a transfer")
}
