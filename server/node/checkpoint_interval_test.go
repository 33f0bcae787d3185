package node

import (
	"testing"
	"time"

	"althing/process"
)

type sizedMachine struct {
	process.Machine
	bytes int64
}

func (m sizedMachine) InUse() int64 { return m.bytes }

func TestSmallStatesHaveEarlyCheckpoints(t *testing.T) {
	for _, c := range []struct {
		name             string
		stateMiB, newMiB int
		entries          uint64
		elapsed          time.Duration
		want             bool
	}{
		{"large entries", 10, 4, 1000, time.Millisecond, true},
		{"too few bytes", 10, 2, 1000, time.Hour, false},
		{"very large entries", 10, 8, 8, time.Hour, false},
		{"a large state", 200, 4, 1000, time.Hour, false},
		{"small entries at a low rate", 10, 4, 20_000, time.Minute, true},
		{"small entries at a high rate", 10, 4, 20_000, time.Second, false},
	} {
		g := &Group{machine: sizedMachine{bytes: int64(c.stateMiB) << 20},
			n: &Node{o: Options{Stopwatch: func() time.Duration { return c.elapsed }}}}
		if a := (&applier{g: g, sinceSize: c.newMiB << 20, sinceSync: c.entries}); a.earlyCheckpointDue() != c.want {
			t.Errorf("%s: want %v", c.name, c.want)
		}
	}
}

func TestLaggingFollowerPreventsEarlyCheckpoints(t *testing.T) {
	g := &Group{machine: sizedMachine{}, n: &Node{o: Options{Config: process.Config{Trailing: 5000}}}}
	g.applied.Store(10_000)
	for match, want := range map[uint64]bool{9900: true, 8000: false, 0: false} {
		g.published.progress = []process.Progress{{Match: 10_000}, {Match: match}}
		if a := (&applier{g: g, sinceSize: 4 << 20, sinceSync: 1000}); a.earlyCheckpointDue() != want {
			t.Errorf("a follower at %d: want %v", match, want)
		}
	}
}
