package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
)

// The Byzantine primary lets replica 1 alone execute past a checkpoint, and votes for that. Replica 1 then loses the
// snapshot. If the others had co-signed the checkpoint, no view would propose its slots again.
func TestNoCosignatureForSlotsThatAreStillOffered(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.replicas[2].down = true
	var first *signed.Vote
	c.drop = func(p *packet) bool {
		if v, ok := p.msg.(*signed.Vote); ok && v.Phase == signed.Stable && first == nil {
			first = &signed.Vote{Phase: v.Phase, By: 2, N: v.N, Digest: v.Digest}
		}
		return p.state != nil // Replica 1 crashes before a transfer completes.
	}
	for n := uint64(1); n <= signed.CheckpointEvery+1; n++ {
		b := &signed.Bundle{By: 2, Life: 1, Number: n, Reqs: []process.Request{{Cmd: fmt.Append(nil, "put ", n)}}}
		m := &pbft.PrePrepare{By: 2, View: 1, N: n, Batch: []*signed.Bundle{simsig.Sign(b, 2).(*signed.Bundle)}}
		c.send(2, 1, m)
		c.send(2, 3, m)
		c.send(2, 1, &signed.Vote{Phase: signed.Commit, By: 2, View: 1, N: n, Digest: signed.DigestOf(m.Batch)})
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
	c.mustCommit(1, signed.CheckpointEvery+4)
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
