package pbft

import (
	"errors"
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/protocol/pbft"
	"althing/sim"
	"althing/sim/refinetest"
	"althing/trace"
)

// faults are all but changes of the group: the specification has one group.
const faults = sim.All &^ sim.Members

// TestRuns follows runs under all these faults, most of them with a liar.
func TestRuns(t *testing.T) {
	// In the first one, a view change has certificates of several views for one slot.
	all := []sim.Options{{Seed: 23, Nodes: 4, Liars: 1, TwinsOnly: true, Faults: faults, Duration: 2 * time.Second}}
	for seed := uint64(1); seed <= testsuite.Size[uint64](2, 10); seed++ {
		all = append(all, sim.Options{Seed: seed, Nodes: 4 + int(seed%4), Liars: min(1, int(seed%3)), TwinsOnly: true,
			Faults: faults, Duration: time.Second})
	}
	for _, o := range all {
		if err := Specification.Follow(refinetest.Reader(t, refinetest.Record(t, pbft.Protocol, o)), nil); err != nil {
			t.Errorf("seed %d, %d replicas, %d liars: Refinement: %v", o.Seed, o.Nodes, o.Liars, err)
		}
	}
}

// long is a run with view changes, checkpoints and crashes.
func long(t testing.TB, liars int) []byte {
	t.Helper()
	return refinetest.Record(t, pbft.Protocol,
		sim.Options{Seed: 3, Nodes: 4, Liars: liars, TwinsOnly: true, Faults: faults, Duration: time.Second})
}

// lies have one change of a run for each thing that is compared, and a part of the message.
var lies = map[string]func(*trace.Event) bool{
	"the replica shows view":               refinetest.Event("deliver", func(e *trace.Event) { e.Epoch = 99 }),
	"records become durable":               refinetest.Event("sync", func(e *trace.Event) { e.N += 100 }),
	"records survive":                      refinetest.Event("crash", func(e *trace.Event) { e.N += 100 }),
	"it saves view 1":                      refinetest.Effect("Save", "View=1 Active", "View=1"),
	"it saves a certificate for":           refinetest.Effect("Save", "Prepared View=1", "Prepared View=9"),
	"is not decided with":                  field("Save", "Decided", "Digest="),
	"does not follow from what is durable": refinetest.AtOnce("Prepare"),
	"the primary proposed it": func(e *trace.Event) bool {
		return e.Role == "backup" && e.Msg == "PrePrepare" && field("Save", "Accepted", "Digest=")(e)
	},
	"the primary began the view so":   field("Save", "NewView", "Digest="),
	"leads to this beginning":         field("Send", "NewView", "Digest="),
	"it signs the state after slot 9": field("Send", "Checkpoint", "N="),
	"a later state can be signed":     field("Save", "State", "N="),
}

// field is a lie about a field of the first message of a kind: a 9 stands before its value.
func field(kind, msg, name string) func(*trace.Event) bool {
	return func(e *trace.Event) bool {
		for i := range e.Effects {
			x := &e.Effects[i]
			if e.Kind != "sync" && x.Kind == kind && x.Msg == msg && strings.Contains(x.Fields, name) {
				x.Fields = strings.Replace(x.Fields, name, name+"9", 1)
				return true
			}
		}
		return false
	}
}

// TestLies requires that a run in which one thing is changed is not followed.
func TestLies(t *testing.T) {
	refinetest.Lies(t, Specification, long(t, 0), lies)
}

// TestForm requires another error where a trace cannot be read.
func TestForm(t *testing.T) {
	begin := trace.Event{Seq: 1, Kind: "start", Node: 1, Role: "backup", Epoch: 1}
	for _, x := range []trace.Effect{
		{Kind: "Save", Msg: "Scroll"},
		{Kind: "Save", Msg: "Position", Fields: "View=x"},
		{Kind: "Send", Msg: "Prepare", Fields: "N=-1"},
		{Kind: "Send", Msg: "ViewChange", Fields: "Prepared=[{View=1 N=2}, {View=1 N=1}]"},
		{Kind: "Send", Msg: "NewView", Fields: "Changes=[{By=one}]"},
	} {
		begin.Effects = []trace.Effect{x}
		if err := refinetest.Follow(t, Specification, []trace.Event{begin}); !errors.Is(err, trace.ErrForm) {
			t.Errorf("%+v: %v", x, err)
		}
	}
}

// TestNames requires that the model has the actions of the specification, and no others.
func TestNames(t *testing.T) {
	names := map[string]string{}
	for name, a := range actions {
		names[name] = a.params
	}
	refinetest.Names(t, "PBFT", names)
}

// TestExport requires all actions as TracePBFT.tla reads them.
func TestExport(t *testing.T) {
	m, err := Specification.Export(refinetest.Reader(t, long(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	for name := range actions {
		if !strings.Contains(m.Text, `[a |-> "`+name+`", i |-> `) {
			t.Errorf("the module has no %s", name)
		}
	}
	for _, want := range []string{`[a |-> "Lie", i |-> `, `, seen |-> [view |-> 1, active |-> TRUE]]`,
		`, x |-> [from |-> 0, batches |-> <<`} {
		if !strings.Contains(m.Text, want) {
			t.Errorf("the module has no %q", want)
		}
	}
	if !strings.Contains(m.Config, "N = 4\n") || strings.Contains(m.Config, "Liar = {}\n") {
		t.Error(m.Config)
	}
}
