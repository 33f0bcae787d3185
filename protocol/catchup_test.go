package protocol_test

import (
	"fmt"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/pbft"
)

// A replica that restarts from its records is one of the three that a quorum needs.
func TestRestartedReplicaCompletesQuorum(t *testing.T) {
	for _, p := range bftLogs {
		t.Run(p.Name, func(t *testing.T) {
			c := newCluster(t, p, 4, process.Config{})
			c.mustCommit(1, 20)
			c.compact()
			c.restart(4)
			c.run(time.Second)
			c.replicas[3].down = true
			c.mustCommit(4, 3)
		})
	}
}

// lagBehind lets the last replica miss more slots than PBFT's window holds, and then catch up slot by slot. Then it
// stops f others, so that every quorum needs the last one.
func lagBehind(c *testCluster, caughtUp func(last process.ID)) {
	c.t.Helper()
	last := process.ID(len(c.ids))
	c.mustCommit(1, 20)
	c.replicas[last].down = true
	c.mustCommit(1, 5*signed.CheckpointEvery)
	c.restart(last)
	for c.replicas[last].state.Index < c.replicas[1].state.Index && c.now < time.Hour {
		c.run(50 * time.Millisecond)
	}
	caughtUp(last)
	for i := range process.ID(signed.Group(c.ids).Faults()) {
		c.replicas[3+i].down = true
	}
}

// The others have discarded their votes for the checkpoints that a lagging replica passes.
func TestCaughtUpReplicaCompletesQuorum(t *testing.T) {
	for _, p := range bftLogs {
		for _, n := range []int{4, 5, 7} {
			t.Run(fmt.Sprint(p.Name, "/", n), func(t *testing.T) {
				c := newCluster(t, p, n, process.Config{})
				lagBehind(c, func(process.ID) { c.run(time.Second) })
				view := c.replicas[1].Status().Epoch
				c.mustCommit(1, 2*signed.CheckpointEvery)
				if p.Name == "pbft" && c.replicas[1].Status().Epoch != view {
					t.Errorf("it took a view change: %v", c)
				}
			})
		}
	}
}

// withoutAnswers returns a network that loses the answers to the outdated Checkpoint votes of lagBehind.
func withoutAnswers(c *testCluster, lagging process.ID) func(*packet) bool {
	return func(p *packet) bool {
		_, state := p.msg.(*signed.State)
		v, vote := p.msg.(*signed.Vote)
		return p.to == lagging && p.from != lagging &&
			(state || vote && v.Phase == signed.Stable && v.N < 7*signed.CheckpointEvery && c.now > 0)
	}
}

// Members of release 0.2 do not answer an outdated Checkpoint vote. Their ViewChanges carry the certificate.
func TestViewChangeBringsStableCheckpoint(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.drop = withoutAnswers(c, 4)
	lagBehind(c, func(process.ID) {})
	c.mustCommit(1, 2*signed.CheckpointEvery)
}

// A restart loses the checkpoints that are not stable, and the application is past them.
func TestRestartAfterCatchingUp(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.drop = withoutAnswers(c, 4)
	lagBehind(c, c.restart)
	c.drop = nil
	c.mustCommit(1, 2*signed.CheckpointEvery)
}
