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
