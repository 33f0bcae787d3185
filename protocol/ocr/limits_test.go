package ocr

import (
	"fmt"
	"testing"
	"time"

	"althing/oracle"
	"althing/process"
)

// The leader quotes all observations, so each may have only its part of a frame.
func TestObservationThatFillsAFrame(t *testing.T) {
	const frame = 16 << 10
	feeds := []oracle.Feed{{Name: "x", Heartbeat: time.Hour}}
	o := New(Options{Period: time.Second, Feeds: feeds}).New(process.Config{Self: 2, FrameBytes: frame})
	var out process.Output
	o.Step(process.Input{Kind: process.Start,
		State: &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3, 4}}}}, &out)
	all := observations(1000, "1! 2! 3! 4!")
	for large := all[3]; len(appendObservation(nil, large)) < frame-40; {
		large.Readings = append(large.Readings, Reading{Feed: fmt.Sprintf("y%04d", len(large.Readings))})
	}
	for _, m := range all {
		o.Step(process.Input{Kind: process.Receive, From: m.By, Msg: m}, &out)
	}
	o.Step(process.Input{Kind: process.Timeout, Timer: graceTimer}, &out)
	size := 0
	for _, e := range out.Effects {
		if m, ok := e.Msg.(*Proposal); ok {
			b, _ := m.AppendBinary(nil)
			size = len(b)
		}
	}
	if size == 0 || size > frame {
		t.Errorf("the proposal has %d bytes", size)
	}
}
