package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
)

// checkpointsInView makes replica 2, the first primary of PBFT, sign its Checkpoint votes for view 1.
func checkpointsInView(c *testCluster) {
	c.byzantine = 2
	c.tamper = func(_ process.ID, m process.Msg) process.Msg {
		if v, ok := m.(*signed.Vote); ok && v.Phase == signed.Stable {
			odd := *v
			odd.View = 1
			return &odd
		}
		return m
	}
}

// The signature of a vote covers its view, so a certificate that includes such a vote does not verify.
func TestCheckpointVoteWithView(t *testing.T) {
	for _, n := range []int{4, 5, 7} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c := newCluster(t, pbft.Protocol, n, process.Config{})
			checkpointsInView(c)
			c.mustCommit(1, signed.CheckpointEvery)
			c.replicas[2].down = true
			if !c.commits(1, time.Minute) || len(c.unverifiable) > 0 {
				t.Error(c)
			}
		})
	}
}
