package hlc

import (
	"math"
	"testing"
	"time"

	"althing/clock"
)

const (
	year = 365 * 24 * time.Hour
	now  = 56 * year
)

func at(d time.Duration) clock.Hybrid { return clock.NewHybrid(uint64(d.Milliseconds()), 0) }

func TestNext(t *testing.T) {
	for name, x := range map[string]struct {
		clock       Clock
		after, want clock.Hybrid
	}{
		"past":                   {Clock{}, at(now - time.Hour), at(now)},
		"within the bound":       {Clock{}, at(now + MaxOffset), at(now+MaxOffset) + 1},
		"beyond the bound":       {Clock{}, at(now + year), start(1) | at(now)},
		"of an earlier epoch":    {Resume(1), at(now + year), start(1) | at(now)},
		"of a later epoch":       {Clock{}, start(2) | at(now-year), start(2) | at(now)},
		"own clock set back":     {Clock{Last: at(now + year)}, 0, start(1) | at(now)},
		"soon after a new epoch": {Clock{Entered: now - time.Minute}, at(now + year), at(now+year) + 1},
		"long after a new epoch": {Clock{Entered: now - epochPause}, at(now + year), start(1) | at(now)},
		"in the last epoch":      {Clock{}, start(MaxEpoch) | at(now+year), start(MaxEpoch) | at(now+year) + 1},
		"at the end of time":     {Clock{}, math.MaxUint64, math.MaxUint64},
	} {
		if got := x.clock.Next(x.after, now); got != x.want {
			t.Errorf("%s: got %v, want %v", name, got, x.want)
		}
		if other := x.clock.Next(0, now); Ahead(other, now) {
			t.Errorf("%s: the next write of another key gets %v", name, other)
		}
	}
}
