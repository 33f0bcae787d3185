package cluster

import (
	"testing"

	"althing/cmd/internal/usable"
)

// TestTolerated: the doctor knows of each protocol how many members may fail.
func TestTolerated(t *testing.T) {
	for _, p := range usable.Sim.Names() {
		if f := tolerated(p, 5); f < 0 || f > 4 {
			t.Errorf("%s: of 5 members, %d may fail", p, f)
		}
	}
	if tolerated("raft", 5) != 2 || tolerated("pbft", 5) != 1 || tolerated("dynamo", 3) != 2 ||
		tolerated("none", 3) != 0 {
		t.Error("raft, pbft, dynamo or an unknown protocol has another number")
	}
}
