package group

import (
	"fmt"
	"slices"

	"althing/process"
	"althing/process/logdamage"
	"althing/world"
)

// The argument of a crash has the number of unsynced records that survive in its low bits, and a corruption above them.
const keepBits = 16

// The corruptions that a crash may bring.
const (
	noCorruption = iota
	loseState
	loseRecords // all of them, but not their Summary
	loseLog     // the Summary too
	loseRecord  // plus the number of the record
)

// crashOf takes the argument of a crash apart. n is the number of records that a corruption can hit.
func crashOf(arg uint32, n int) (keep int, d world.Damage) {
	switch c := int(arg >> keepBits); c {
	case noCorruption:
	case loseState:
		d.State = true
	case loseRecords, loseLog:
		d.Count, d.Summary = n, c == loseLog
	default:
		d.First, d.Count = c-loseRecord, 1
	}
	return int(arg & (1<<keepBits - 1)), d
}

func describeCrash(id process.ID, arg uint32) string {
	keep, d := crashOf(arg, 0)
	loses := ""
	switch c := arg >> keepBits; {
	case c >= loseRecord:
		loses = fmt.Sprintf(" record %d is damaged,", d.First)
	case c != noCorruption:
		loses = " loses " + [...]string{loseState: "its state", loseRecords: "all records", loseLog: "its log"}[c] + ","
	}
	return fmt.Sprintf("%d crashes, %d more records survive,%s and restarts", id, keep, loses)
}

// corruptions returns the number of corruptions that a crash of r may bring, including noCorruption.
func (g *Model) corruptions(r *replica, keep int) int {
	used := 0
	for _, id := range g.view.replicas[:g.slots] {
		used += g.replicas.at(id).corruptions
	}
	if used == g.bounds.Corruptions {
		return 1
	}
	after := *r
	after.durable = slices.Clip(r.durable)
	after.powerOff(keep)
	return loseRecord + after.damageable()
}

// corrupt damages the disk of a replica that has just crashed.
func (r *replica) corrupt(d world.Damage) {
	if d == (world.Damage{}) {
		return
	}
	r.corruptions++
	if _, ok := r.proc.(process.Rebuilder); ok {
		r.corruptRebuilder(d)
		return
	}
	if r.faults.Damage(d.First, d.Count); d.Summary {
		r.faults.LoseSummaries(len(r.durable))
	}
	if d.State {
		r.kept = process.State{}
	}
}

// salvage gives a new process what is left of a damaged log. It returns the number of records that this stands for.
func (x *stage) salvage() int {
	r := &x.r
	if !r.faults.Damaged() {
		return 0
	}
	defer x.catchPanic()
	r.proc.(process.Repairer).Salvage(r.faults.Loss(func(i int) process.Msg { return r.durable[i].msg }))
	return r.faults.Covered()
}

// summarize stores the Summary after a Step that saved something, or after Start. It becomes durable with the last
// record. Without corruptions nobody reads it, and it would only multiply the states.
func (x *stage) summarize() {
	r := &x.r
	p, ok := r.proc.(process.Repairer)
	if !ok || x.g.bounds.Corruptions == 0 {
		return
	}
	s := logdamage.Summarize(p)
	for i := len(r.pending) - 1; i >= 0; i-- {
		if r.pending[i].to == 0 {
			r.pending[i].summary = s // This Step has appended it, so no other replica shares it.
			return
		}
	}
	r.faults.Note(s, len(r.durable))
}
