package protocol_test

import (
	"testing"
	"time"

	"althing/process"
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
