package protocol_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
	"althing/protocol/tendermint"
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

// spoil gives the stable checkpoints in the records of a replica what release 0.2 saved if replica 2 had voted with a
// view: a certificate with a signature for another statement. It returns how many there are.
func spoil(c *testCluster, id process.ID) (spoiled int) {
	for i, record := range c.replicas[id].records {
		b, _ := record.AppendBinary(nil)
		copied, err := c.protocol.Decode(b) // Other replicas may share the record.
		if err != nil {
			c.t.Fatal(err)
		}
		c.replicas[id].records[i] = copied
		var stable *signed.State
		switch m := copied.(type) {
		case *signed.State:
			stable = m
		case *pbft.Snapshot:
			stable = m.Stable
		case *hotstuff.Snapshot:
			stable = m.Stable
		case *tendermint.Snapshot:
			stable = m.Stable
		}
		if stable == nil {
			continue
		}
		voters := stable.Proof.Votes
		odd := stable.Proof.Vote(2)
		odd.View = 1
		voters[slices.IndexFunc(voters, func(v signed.Voter) bool { return v.By == 2 })].Sig =
			simsig.Sign(odd, 2).(*signed.Vote).Sig
		spoiled++
	}
	return spoiled
}

// Replica 2 has left an unverifiable certificate in the logs of all that voted with it, and is silent from then on.
// Where the last replica was down, it needs a state, and the honest voters alone are no quorum for a new certificate.
func TestUnverifiableCertificateOnDisk(t *testing.T) {
	for _, p := range bftLogs {
		for _, s := range []struct {
			replicas, commands int
			lagging            bool
		}{{4, 16, false}, {4, 20, true}, {4, 32, true}, {5, 20, true}} {
			t.Run(fmt.Sprintf("%s/%+v", p.Name, s), func(t *testing.T) {
				c := newCluster(t, p, s.replicas, process.Config{})
				c.byzantine = 2
				last := c.replicas[process.ID(s.replicas)]
				last.down = s.lagging
				c.mustCommit(1, s.commands)
				c.compact()
				for _, id := range c.ids {
					if !c.replicas[id].down && spoil(c, id) == 0 {
						t.Fatalf("replica %d has no stable checkpoint", id)
					}
					c.restart(id)
				}
				c.replicas[2].down = true
				c.mustCommit(1, 1)
				c.mustCommit(last.config.Self, 1)
				clear(c.unverifiable)
				for _, id := range c.ids[2:] {
					c.restart(id)
				}
				if c.mustCommit(1, 1); len(c.unverifiable) > 0 {
					t.Errorf("the repair did not last: %v", c)
				}
			})
		}
	}
}

// A host loses the snapshots of its checkpoints when it restarts. With f replicas down, a new checkpoint needs the vote
// of the very replica that waits for a snapshot.
func TestStateTransferAfterRestarts(t *testing.T) {
	for _, p := range bftLogs {
		for _, commands := range []int{16, 20} {
			t.Run(fmt.Sprint(p.Name, "/", commands), func(t *testing.T) {
				c := newCluster(t, p, 4, process.Config{})
				c.replicas[4].down = true
				c.mustCommit(1, commands)
				c.compact()
				for _, id := range c.ids {
					c.restart(id)
				}
				c.replicas[3].down = true
				c.mustCommit(1, 1)
				if c.run(time.Second); c.replicas[4].state.Index != c.replicas[1].state.Index {
					t.Errorf("replica 4 got no state: %v", c)
				}
			})
		}
	}
}
