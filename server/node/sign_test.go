package node_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/pbft"
	"althing/server/node"
)

// withKeys has members run PBFT, each with a key of its own. An impostor signs with another key than
// the others know.
func withKeys(t *testing.T, members int, impostor process.ID) func(*node.Options) {
	private := make(map[process.ID]ed25519.PrivateKey)
	public := make(map[process.ID]signing.Public)
	for id := process.ID(1); int(id) <= members; id++ {
		_, k, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		private[id], public[id] = k, signing.Of(k)
		if id == impostor {
			if _, private[id], err = ed25519.GenerateKey(rand.Reader); err != nil {
				t.Fatal(err)
			}
		}
	}
	return func(o *node.Options) {
		k := private[o.Self]
		o.Protocol = pbft.Protocol
		ring, err := signing.NewKeyring(k, public, o.Cluster, o.Protocol.Name, 1)
		if err != nil {
			t.Fatal(err)
		}
		o.Keys = func(uint32) node.Keys { return ring }
	}
}

// Each request takes effect once, whichever member is asked, also while one of them is away.
func TestSignedGroup(t *testing.T) {
	c := newCluster(t, 4, withKeys(t, 4, 0))
	const each = 20
	ask := func(ids ...process.ID) {
		var calls sync.WaitGroup
		for _, id := range ids {
			for range each {
				calls.Go(func() { c.do(id, "x") })
			}
		}
		calls.Wait()
	}
	ask(1, 2, 3, 4)
	c.close(2) // the primary of the first view
	ask(1, 3, 4)
	c.open(2, c.founder)
	ask(2)
	for id := range c.nodes {
		c.barrier(id)
		if n := len(c.apps[id].text()); n != 8*each {
			t.Errorf("member %d applied %d requests, want %d", id, n, 8*each)
		}
	}
}

// A member that was away for long gets the state of the application from another, at a checkpoint that
// a quorum has signed; also when all others were started since.
func TestCertifiedState(t *testing.T) {
	keys := withKeys(t, 4, 0)
	var sent atomic.Int64
	c := newCluster(t, 4, func(o *node.Options) {
		keys(o)
		o.CompactEvery, o.Config.Trailing = 8, 1
		o.Hooks.State = func(_ uint32, to process.ID, _ int64, err error) {
			if to == 4 && err == nil {
				sent.Add(1)
			}
		}
	})
	c.do(4, "x")
	c.close(4)
	const requests = 60
	for range requests {
		c.do(1, "x")
	}
	for id := process.ID(1); id <= 3; id++ {
		c.barrier(id)
	}
	for id := process.ID(1); id <= 3; id++ {
		c.close(id)
	}
	for id := process.ID(1); id <= 4; id++ {
		c.open(id, c.founder)
	}
	c.barrier(4)
	if n := len(c.apps[4].text()); n != requests+1 {
		t.Errorf("member 4 has %d requests, want %d", n, requests+1)
	}
	if sent.Load() == 0 {
		t.Error("no state was sent")
	}
}

// What a member says without its own key counts for nothing.
func TestImpostor(t *testing.T) {
	c := newCluster(t, 4, withKeys(t, 4, 4))
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := c.group(4).Do(ctx, process.Command, []byte("forged")); err == nil {
		t.Error("a request of a member with another key was done")
	}
	c.do(1, "real")
	c.barrier(1)
	if got := c.apps[1].text(); got != "real" {
		t.Errorf("applied %q", got)
	}
}

// A joiner saves nothing until it is sent a state, so its log may be empty when it restarts.
func TestBlankJoinerRestarts(t *testing.T) {
	keys, started := withKeys(t, 5, 0), false
	c := newCluster(t, 0, func(o *node.Options) { keys(o); o.Started = started })
	c.add(5)
	c.open(5, process.Group{})
	c.close(5)
	started = true
	c.open(5, process.Group{})
}
