package adversary_test

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/pnyx"
	"althing/protocol/tendermint"
	"althing/sim"
	"althing/trace"
	"althing/trace/replay"
	"althing/trace/shiviz"
)

// flawed is a process with a planted bug, which sees each message that arrives.
type flawed struct {
	process.Process
	bug     func(*flawed, process.Msg)
	hoarded []process.Msg
}

func (f *flawed) Step(in process.Input, out *process.Output) {
	if in.Kind == process.Receive {
		f.bug(f, in.Msg)
	}
	f.Process.Step(in, out)
}

func (f *flawed) Clone() process.Process {
	return &flawed{f.Process.Clone(), f.bug, slices.Clone(f.hoarded)}
}

// None of these bugs shows with twins, which send only what the honest code sends.
func TestFindsPlantedBugs(t *testing.T) {
	for name, c := range map[string]struct {
		violation string
		bug       func(*flawed, process.Msg)
	}{
		"an odd field": {"Panic", func(_ *flawed, m process.Msg) {
			if v, ok := m.(*tendermint.Vote); ok && v.Kind() == "Checkpoint" && v.View != 0 {
				panic("a checkpoint has a view")
			}
		}},
		"a repeated voter": {"Panic", func(_ *flawed, m process.Msg) {
			if c, ok := m.(*tendermint.Certified); ok && len(c.Proof.Votes) > 1 &&
				c.Proof.Votes[0].By == c.Proof.Votes[1].By {
				panic("a voter is there twice")
			}
		}},
		"an oversized message": {"Panic", func(_ *flawed, m process.Msg) {
			if b, _ := m.AppendBinary(nil); len(b) > 250<<10 {
				panic("the message is too large")
			}
		}},
		"no bound on memory": {"Memory", func(f *flawed, m process.Msg) { f.hoarded = append(f.hoarded, m) }},
	} {
		p := tendermint.Protocol
		p.Monitor = nil
		p.New = func(config process.Config) process.Process {
			return &flawed{Process: tendermint.Protocol.New(config), bug: c.bug}
		}
		var found sim.Result
		sim.Swarm(p, 100, sim.Options{Seed: 1, Liars: 1, Duration: 2 * time.Second}, func(r sim.Result) bool {
			found = r
			return r.Violation == nil
		})
		if found.Violation == nil || found.Violation.Name != c.violation {
			t.Errorf("%s: %v, want %s", name, found.Violation, c.violation)
		}
	}
}

// A seed decides the whole attack, and its trace replays and exports without the adversary. The messages of pnyx have
// text, which a mutation can turn into invalid UTF-8.
func TestRunsRepeatAndReplay(t *testing.T) {
	var file bytes.Buffer
	p, o := pnyx.Protocol, sim.Options{Seed: 3, Liars: 1, Faults: sim.All, Duration: 3 * time.Second}
	again, _ := sim.Run(p, o)
	o.Trace = &file
	r, err := sim.Run(p, o)
	if err != nil || r.Violation != nil || r.Faults["forgery"] == 0 || r.Digest != again.Digest {
		t.Fatalf("%v, %v, %v; digests %x and %x", err, r.Violation, r.Faults, r.Digest, again.Digest)
	}
	recorded, err := replay.Read(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	if v, err := replay.Run(p, recorded); v != nil || err != nil {
		t.Errorf("replay: %v, %v", v, err)
	}
	events, err := trace.NewReader(&file)
	if err == nil {
		err = shiviz.Export(io.Discard, events)
	}
	if err != nil {
		t.Errorf("export: %v", err)
	}
}
