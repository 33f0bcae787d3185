package sim

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"althing/internal/terminal"
	"althing/process"
	"althing/protocol/raft"
	"althing/sim"
)

// A liar tells its application other entries than the group has agreed on.
type liar struct{ process.Process }

func (l *liar) Step(in process.Input, out *process.Output) {
	before := len(out.Effects)
	l.Process.Step(in, out)
	for i := before; i < len(out.Effects); i++ {
		e := &out.Effects[i]
		if e.Kind != process.Commit {
			continue
		}
		e.Entries = slices.Clone(e.Entries)
		for j := range e.Entries {
			if e.Entries[j].Req.Kind == process.Command {
				e.Entries[j].Req.Cmd = nil
			}
		}
	}
}

func (l *liar) Clone() process.Process { return &liar{l.Process.Clone()} }

// A run that breaks a promise ends with 1, and with what leads there.
func TestSimBroken(t *testing.T) {
	p := raft.Protocol
	p.Monitor = nil // it looks into processes of its own
	p.New = func(c process.Config) process.Process {
		if c.Self == 2 {
			return &liar{raft.Protocol.New(c)}
		}
		return raft.Protocol.New(c)
	}
	for _, s := range []Command{{Seeds: 1}, {Seeds: 4, KeepOn: true}, {Seeds: 1, NoShrink: true}} {
		s.Rate = 100
		var out, ignored bytes.Buffer
		o := sim.Options{Seed: 1, Nodes: 3, Duration: time.Second, Rate: s.Rate}
		run := s.runSeed
		if s.Seeds > 1 {
			run = s.runSeeds
		}
		if err := run(p, o, &terminal.Output{Out: &out, Err: &ignored}); !errors.Is(err, errViolation) {
			t.Fatalf("%d seeds: %v\n%s", s.Seeds, err, &out)
		}
		want := []string{"BROKEN: ", "repeat: althing sim raft --seed 1 --faults none", "--nodes 3"}
		if !s.NoShrink {
			want = append(want, "Shortest failing run found: ", "Events that cause it: ", "without it: no promise "+
				"is broken")
		}
		if s.KeepOn {
			want = append(want, "Seeds that failed: 1 2 3 4")
		}
		for _, w := range want {
			if !strings.Contains(out.String(), w) {
				t.Errorf("%d seeds: no %q in\n%s", s.Seeds, w, &out)
			}
		}
	}
}

// The warning never advises a group that the simulator refuses.
func TestTooManyByzantine(t *testing.T) {
	for _, c := range []struct {
		requested, nodes int
		want             string
	}{
		{1, 0, ""}, {2, 7, ""}, {2, 4, "2 need --nodes 7."}, {4, 0, "Add --nodes 13."},
		{5, 15, "The most is 4, with --nodes 13."}, {99, 0, "The most is 4, with --nodes 13."},
	} {
		if got := tooManyByzantine(c.requested, c.nodes); !strings.HasSuffix(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%d of %d: %q, want %q", c.requested, c.nodes, got, c.want)
		}
	}
}
