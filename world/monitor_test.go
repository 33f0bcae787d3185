package world

import (
	"cmp"
	"testing"
	"time"

	"althing/process"
	"althing/trace"
)

// A clockMonitor remembers the clock readings that it was told.
type clockMonitor struct{ clocks map[process.ID]time.Duration }

func (m *clockMonitor) Crashed(process.ID) {}

func (m *clockMonitor) Stepped(process.ID, process.Process, *process.Input, []process.Effect) error {
	return nil
}

func (m *clockMonitor) ClockShows(id process.ID, now time.Duration) { m.clocks[id] = now }

// An alarm is a process with one named timer.
type alarm struct{ probe }

func (*alarm) Step(_ process.Input, out *process.Output) { out.SetTimer(1, process.Span{}) }
func (*alarm) DescribeTimer(process.Timer) string        { return "wake up" }

func alarms() (*World, *clockMonitor) {
	m := &clockMonitor{map[process.ID]time.Duration{}}
	return New(process.Protocol{New: func(process.Config) process.Process { return &alarm{} },
		Monitor: func() process.Monitor { return m }}, Config{Replicas: 2}), m
}

func TestCloneReportsALostMonitor(t *testing.T) {
	w, _ := alarms()
	if !w.Monitored() || w.Clone().Monitored() {
		t.Errorf("monitored: original %t, clone %t; want only the original", w.Monitored(), w.Clone().Monitored())
	}
}

func TestMonitorSeesTheClocksOfIdleReplicas(t *testing.T) {
	w, m := alarms()
	if err := w.SetClock(2, 100_000, 0); err != nil {
		t.Fatal(err)
	}
	w.Advance(time.Second)
	if err := w.Restart(1); err != nil || m.clocks[1] != time.Second || m.clocks[2] != 1100*time.Millisecond {
		t.Errorf("got %v, %v; want 1s and 1.1s", m.clocks, err)
	}
}

func TestTraceDescribesATimer(t *testing.T) {
	w, _ := alarms()
	var note string
	w.Observe = func(e *trace.Event) { note = e.Note }
	if err := cmp.Or(w.Restart(1), w.Timeout(1, 1)); err != nil || note != "wake up" {
		t.Errorf("got the note %q, %v", note, err)
	}
}
