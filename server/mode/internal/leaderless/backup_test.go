package leaderless

import (
	"testing"

	"althing/process"
)

// TestOversizedFrontier: a Byzantine member's answer never reaches the event loop, and the backup names that member.
func TestOversizedFrontier(t *testing.T) {
	ahead, absent := dropOversized(map[process.ID][]byte{1: make([]byte, maxFrontier), 2: make([]byte, maxFrontier+1)},
		Absences{3: "does not answer"})
	if len(ahead) != 1 || ahead[1] == nil || len(absent) != 2 || absent[2] == "" {
		t.Errorf("%d frontiers are left, and the absent are %v", len(ahead), absent)
	}
}
