package processtest

import (
	"strings"
	"testing"

	"althing/process"
	"althing/process/memrecords/tally"
)

// TestKeepers: what a Keeper must not do is found.
func TestKeepers(t *testing.T) {
	for bug, want := range map[tally.Bug]string{
		tally.NoBug:        "",
		tally.WritesOther:  "is written, but the input did not need it",
		tally.NeedsByState: "when it arrived",
		tally.NeedsTwice:   "needs a record twice",
	} {
		p := tally.Protocol(bug)
		p.New = func(c process.Config) process.Process { return &counted{tally.Protocol(bug).New(c).(*tally.Tally)} }
		err := Check(p)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("bug %d: %v", bug, err)
		}
	}
}

// counted is a Tally that understands the commands of the suite: each adds one.
type counted struct{ *tally.Tally }

func translated(in process.Input) process.Input {
	reqs := make([]process.Request, len(in.Reqs))
	for i, q := range in.Reqs {
		if reqs[i] = q; q.Kind == process.Read {
			reqs[i].Cmd = []byte("sum")
		} else {
			reqs[i].Cmd = []byte("inc k" + string(q.Cmd[len(q.Cmd)-1:]))
		}
	}
	in.Reqs = reqs
	return in
}

func (c *counted) Needs(in *process.Input, keys []string) []string {
	other := translated(*in)
	return c.Tally.Needs(&other, keys)
}

func (c *counted) Step(in process.Input, out *process.Output) { c.Tally.Step(translated(in), out) }
func (c *counted) Clone() process.Process                     { return &counted{c.Tally.Clone().(*tally.Tally)} }
