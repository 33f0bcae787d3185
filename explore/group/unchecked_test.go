package group_test

import (
	"errors"
	"strings"
	"testing"

	"althing/explore/group"
	"althing/process"
)

// A plainMonitor is no Historian.
type plainMonitor struct{}

func (plainMonitor) Crashed(process.ID) {}

func (plainMonitor) Stepped(process.ID, process.Process, *process.Input, []process.Effect) error {
	return errors.New("Never: this property holds in no state")
}

// A search that left out the monitor would report that a broken protocol has no violation.
func TestMonitorThatCannotBeExplored(t *testing.T) {
	p := toys(func(*toy, process.Input, *process.Output) {})
	p.Monitor = func() process.Monitor { return plainMonitor{} }
	if _, err := group.New(p, group.Bounds{Replicas: 1}); err == nil || !strings.Contains(err.Error(), "AppendState") {
		t.Errorf("got %v, want an error that names the missing methods", err)
	}
	p.Monitor = func() process.Monitor { return nil }
	if _, err := group.New(p, group.Bounds{Replicas: 1}); err != nil {
		t.Errorf("without a monitor: %v", err)
	}
}

func TestUnchecked(t *testing.T) {
	idle := toys(func(*toy, process.Input, *process.Output) {})
	lossy := idle
	lossy.Facts.Loses = true
	random := toys(func(x *toy, _ process.Input, out *process.Output) { x.chosen = uint64(out.Choose(2)) })
	for _, c := range []struct {
		p    process.Protocol
		want string
	}{{idle, ""}, {lossy, "Linearizability"}, {random, "random choices"}} {
		got := strings.Join(model(t, c.p, group.Bounds{Replicas: 2}).Unchecked(), "; ")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
