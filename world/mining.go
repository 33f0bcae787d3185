package world

import (
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/trace"
)

// founded is the date on which every World begins: 1 January 2026.
const founded = 1_767_225_600

// Date returns the date that a replica's clock shows at a time of its World. The clocks of three replicas in a row
// differ by a second each.
func Date(now time.Duration, id process.ID) int64 {
	return founded + int64(now/time.Second) + int64(id%3)
}

// Mining returns what the replica has to seal, or nil.
func (w *World) Mining(id process.ID) process.Sealed { return w.replica(id).mines }

// Seal has a replica find the seal for what it sent to itself last. The caller decides when: a replica with a share of
// all tries finds one after an exponentially distributed time.
func (w *World) Seal(id process.ID) error {
	r, err := w.running(id)
	switch {
	case err != nil:
		return err
	case r.mines == nil:
		return errNone
	}
	m := simsig.Work(r.mines)
	if m == nil {
		return violation("Contract", "replica %d has %s sealed, which takes more than %d tries", id, r.mines.Kind(),
			simsig.MostTries)
	}
	r.mines = nil
	if w.Observe != nil {
		w.event(trace.Event{Kind: "seal", Node: id, Msg: m.Kind(), Fields: trace.Fields(m)})
	}
	w.in = process.Input{Kind: process.Receive, From: r.name, Msg: m}
	return w.end(w.step(r, nil))
}
