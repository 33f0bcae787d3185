package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/bft"
	"althing/protocol/pbft"
)

// The Byzantine primary lets replica 1 alone execute past a checkpoint, and votes for that. Replica 1 then loses the
// snapshot. If the others had co-signed the checkpoint, no view would propose its slots again.
func TestNoCosignatureForSlotsThatAreStillOffered(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.replicas[2].down = true
	var first *bft.Vote
	c.drop = func(p *packet) bool {
		if v, ok := p.msg.(*bft.Vote); ok && v.Phase == bft.Stable && first == nil {
			first = &bft.Vote{Phase: v.Phase, By: 2, N: v.N, Digest: v.Digest}
		}
		return p.state != nil // Replica 1 crashes before a transfer completes.
	}
	for n := uint64(1); n <= bft.CheckpointEvery+1; n++ {
		b := &bft.Bundle{By: 2, Life: 1, Number: n, Reqs: []process.Request{{Cmd: fmt.Append(nil, "put ", n)}}}
		m := &pbft.PrePrepare{By: 2, View: 1, N: n, Batch: []*bft.Bundle{simsig.Sign(b, 2).(*bft.Bundle)}}
		c.send(2, 1, m)
		c.send(2, 3, m)
		c.send(2, 1, &bft.Vote{Phase: bft.Commit, By: 2, View: 1, N: n, Digest: bft.DigestOf(m.Batch)})
		c.settle()
	}
	if first == nil || c.replicas[3].state.Index > 0 {
		t.Fatalf("replica 1 is not alone at a checkpoint: %v", c)
	}
	for range 20 {
		for _, id := range []process.ID{1, 3, 4} {
			c.send(2, id, first)
		}
		c.run(100 * time.Millisecond)
	}
	c.restart(1)
	c.drop = nil
	c.mustCommit(3, 1)
	c.mustCommit(1, 1)
}

// Replica 1 has truncated its log and replica 3 has not, so replica 4 is offered the slots by too few.
func TestCosignatureIfOnlySomeOfferTheSlots(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.replicas[4].down = true
	c.mustCommit(1, bft.CheckpointEvery+4)
	s := c.replicas[1].state
	c.step(1, process.Input{Kind: process.Compact, State: &s})
	for _, id := range []process.ID{1, 3, 4} {
		c.restart(id)
	}
	c.replicas[2].down = true
	if c.run(10 * time.Second); c.replicas[4].state.Index != s.Index {
		t.Errorf("replica 4 got no state: %v", c)
	}
}
