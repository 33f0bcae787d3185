package sim

import (
	"testing"
	"time"

	"althing/protocol/primarybackup"
)

// A run whose history was checked only in part must not look like one that passed the whole check.
func TestUncheckedHistoryIsReported(t *testing.T) {
	partial, whole := 0, 0
	o := Options{Seed: 1, Nodes: 3, Whole: true, Faults: Partition | Crash, Duration: 3 * time.Second}
	Swarm(primarybackup.Async, 200, o, func(r Result) bool {
		if r.Unchecked {
			partial++
		} else {
			whole++
		}
		if r.Unchecked && r.Undone == 0 {
			t.Errorf("seed %d: unchecked, although no commit was undone", r.Seed)
		}
		return partial == 0 || whole == 0
	})
	if partial == 0 || whole == 0 {
		t.Errorf("%d runs were checked in part and %d in full; want some of each", partial, whole)
	}
}
