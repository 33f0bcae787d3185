package protocol_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
	"althing/sim"
)

// checked is a process that, with each checkpoint it saves, asks whether a replica
// that starts from the checkpoint alone is the one that starts from all records before.
type checked struct {
	process.Process
	row    process.Protocol
	config process.Config
	saved  [][]byte // records since the last checkpoint, and that
	found  *findings
}

// promised names the fields that must be the same, where a checkpoint also knows of more
// entries that they are decided, or have reached all, than the records before it do, or has
// digests that the host made of the application's state. All of a replica must be the same
// where a row has no names here.
var promised = map[string][]string{
	"causal":                  {"counts", "delivered", "index"},
	"fastpaxos":               {"promised", "any"},
	"fastpaxos-uncoordinated": {"promised", "any"},
	"fifo":                    {"counts", "delivered", "index"},
	"hotstuff": {"voted", "timedOut", "high", "timeouts", "low", "decided", "open", "led.Base",
		"led.Stable"},
	"multipaxos":             {"promised"},
	"nakamoto":               {"life", "adrift", "base", "settled", "chain"},
	"paxos":                  {"group"}, // what is decided stands for all promises
	"pbft":                   {"view", "active", "newView", "low", "slots", "led.Base", "led.Stable"},
	"primarybackup":          {"epoch", "votedFor"},
	"primarybackup-async":    {"epoch", "votedFor"},
	"primarybackup-semisync": {"epoch", "votedFor"},
	"reliable":               {"counts", "index"},
	"tendermint":             {"low", "log", "cast", "valid", "led.Base", "led.Stable"},
	"total":                  {"counts", "delivered", "index", "time"},
	"vsync-causal":           {"view", "promised", "vote"},
	"vsync-fifo":             {"view", "promised", "vote"},
}

// remembers is what of p must outlive a checkpoint.
func (c *checked) remembers(p process.Process) string {
	names := promised[c.row.Name]
	if names == nil {
		return string(p.AppendState(nil))
	}
	all := reflect.ValueOf(p).Elem()
	if now := all.FieldByName("now"); all.FieldByName("links").IsValid() { // it has one of the protocol within
		if now.IsNil() {
			return "" // it is in no group
		}
		all = now.Elem().FieldByName("Instance").Elem().Elem()
	}
	var b strings.Builder
	for _, name := range names {
		v := all
		for part := range strings.SplitSeq(name, ".") {
			v = v.FieldByName(part)
		}
		fmt.Fprintf(&b, "%s=", name)
		show(&b, v)
	}
	return b.String()
}

// show writes a value, and what its pointers point to.
func show(b *strings.Builder, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			b.WriteString("nil ")
			return
		}
		show(b, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			show(b, v.Field(i))
		}
	case reflect.Slice:
		fmt.Fprintf(b, "%d: ", v.Len())
		for i := range v.Len() {
			show(b, v.Index(i))
		}
	default:
		fmt.Fprintf(b, "%+v ", v)
	}
}

// findings are what a run of checked processes came to.
type findings struct {
	compared int
	problem  string // the first
}

func (c *checked) Step(in process.Input, out *process.Output) {
	if in.Kind == process.Recover {
		c.saved = append(c.saved, record(in.Msg))
	}
	before := len(out.Effects)
	c.Process.Step(in, out)
	for _, e := range out.Effects[before:] {
		switch e.Kind {
		case process.Save:
			c.saved = append(c.saved, record(e.Msg))
		case process.Checkpoint:
			if in.Kind == process.Compact {
				c.compare(record(e.Msg), &in)
			}
			c.saved = [][]byte{record(e.Msg)}
		}
	}
}

func (c *checked) Clone() process.Process {
	d := *c
	d.Process, d.saved = c.Process.Clone(), c.saved[:len(c.saved):len(c.saved)]
	return &d
}

func record(m process.Msg) []byte {
	b, err := m.AppendBinary(nil)
	if err != nil {
		panic(err) // never, by its contract
	}
	return b
}

// compare starts a replica from the records, and one from the checkpoint. The former
// compacts its log too, since that is what the checkpoint was made for.
func (c *checked) compare(checkpoint []byte, at *process.Input) {
	all, short := c.start(c.saved, at), c.start([][]byte{checkpoint}, at)
	c.found.compared++
	if c.remembers(all) != c.remembers(short) && c.found.problem == "" {
		c.found.problem = fmt.Sprintf("replica %d, at %v:\n from all records  %+v\n from a checkpoint %+v",
			c.config.Self, at.Now, all, short)
	}
}

func (c *checked) start(records [][]byte, at *process.Input) process.Process {
	config := c.config
	config.Trailing = 0 // or one that took the application's state has less than one that did not
	p, out := c.row.New(config), new(process.Output)
	out.Chooser = func(int) int { return 0 }
	for _, b := range records {
		m, err := c.row.Decode(b)
		if err != nil {
			panic(err)
		}
		p.Step(process.Input{Kind: process.Recover, Msg: m}, out)
	}
	for _, kind := range []process.InputKind{process.Start, process.Compact} {
		state := *at.State
		p.Step(process.Input{Kind: kind, Now: at.Now, State: &state}, out)
	}
	return p
}

// TestACheckpointIsAllBefore: what a replica promised, voted and accepted outlives that
// its log is compacted. A checkpoint stands for all records before it, so a replica that
// starts from it must be the same as one that starts from those.
func TestACheckpointIsAllBefore(t *testing.T) {
	for _, row := range protocol.All {
		if row.Facts.Stores {
			continue // its data is no log
		}
		t.Run(row.Name, func(t *testing.T) {
			var found findings
			p := row
			p.Monitor = nil // it knows the process itself
			p.New = func(c process.Config) process.Process {
				return &checked{Process: row.New(c), row: row, config: c, found: &found}
			}
			o := sim.Options{Nodes: 3, Faults: sim.All, Duration: 5 * time.Second}
			for o.Seed = 1; o.Seed <= testsuite.Size[uint64](5, 30) && found.problem == ""; o.Seed++ {
				if r, err := sim.Run(p, o); err != nil || r.Violation != nil {
					t.Fatalf("seed %d: %v, %v", o.Seed, r.Violation, err)
				}
			}
			if found.problem != "" {
				t.Errorf("seed %d: %s", o.Seed-1, found.problem)
			}
			if found.compared == 0 && row.Facts.Serves() {
				t.Error("no checkpoint was made")
			}
		})
	}
}
