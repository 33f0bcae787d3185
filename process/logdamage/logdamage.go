// Package logdamage models storage faults in the log of a process.Repairer, for hosts that keep logs in memory.
package logdamage

import (
	"fmt"
	"slices"

	"althing/process"
)

// Repairs reports whether the processes of p are Repairers.
func Repairs(p process.Protocol) bool {
	_, ok := p.New(process.Config{Self: 1}).(process.Repairer)
	return ok
}

// A Tracker has the Summaries of one log, and knows which of its durable records are unreadable. Records are numbered
// from 0. The zero Tracker belongs to an empty log, and a copy is independent of the original.
type Tracker struct {
	latest     summary
	promised   summary // the first one with the promise of latest; it survives every fault
	unbounded  bool    // later Summaries than latest were lost
	unreadable []bool  // by record, up to the last unreadable one; never changed in place
	losses     uint64
}

// A Summary is that of a Repairer, with the promise that it contains.
type Summary struct {
	Msg     process.Msg
	promise [2]uint64
}

// Summarize returns the current Summary of p.
func Summarize(p process.Repairer) *Summary { return &Summary{p.Summary(), p.Promise()} }

type summary struct {
	Summary
	covered int // number of records that it identifies
}

// Note makes s the durable Summary of the first n records.
func (t *Tracker) Note(s *Summary, n int) {
	t.latest, t.unbounded = summary{*s, n}, false
	if t.promised.Msg == nil || s.promise != t.promised.promise {
		t.promised = t.latest
	}
}

// Drop forgets the first n records, which a Checkpoint has replaced.
func (t *Tracker) Drop(n int) {
	t.latest.covered, t.promised.covered = max(0, t.latest.covered-n), max(0, t.promised.covered-n)
	t.unreadable = t.unreadable[min(n, len(t.unreadable)):]
}

// Covered returns the number of records that the latest Summary identifies. Only those can be damaged: no message has
// revealed a later one, so its loss is an ordinary crash.
func (t *Tracker) Covered() int { return t.latest.covered }

// Readable reports whether a record is intact.
func (t *Tracker) Readable(i int) bool { return i >= len(t.unreadable) || !t.unreadable[i] }

// Damaged reports whether the next start needs a Salvage.
func (t *Tracker) Damaged() bool { return len(t.unreadable) > 0 || t.unbounded }

// Damage makes count records unreadable, starting with first. They must be covered.
func (t *Tracker) Damage(first, count int) {
	if count == 0 {
		return
	}
	unreadable := make([]bool, max(len(t.unreadable), first+count))
	copy(unreadable, t.unreadable)
	copy(unreadable[first:], slices.Repeat([]bool{true}, count))
	t.unreadable = unreadable
}

// LoseSummaries destroys all Summaries but the copy of the promise, in a log of n records. Among the records after that
// copy, nothing identifies those that follow a gap, so they are lost too.
func (t *Tracker) LoseSummaries(n int) {
	t.latest, t.unbounded = t.promised, true
	for i := t.latest.covered; i < n; i++ {
		if !t.Readable(i) {
			t.Damage(i, n-i)
			return
		}
	}
}

// Loss returns what a host can read of the covered records. The readable ones after them follow as Recover steps.
// Record returns nil for one that the process did not save.
func (t *Tracker) Loss(record func(i int) process.Msg) process.Loss {
	t.losses++
	loss := process.Loss{ID: t.losses, Summary: t.latest.Msg, Unbounded: t.unbounded}
	for i := range t.latest.covered {
		if m := record(i); m != nil && t.Readable(i) {
			loss.Records = append(loss.Records, m)
		}
	}
	return loss
}

// AppendState appends the Tracker in a canonical form. The zero Tracker appends nothing.
func (t *Tracker) AppendState(b []byte) []byte {
	if t.latest.Msg == nil {
		return b
	}
	b = fmt.Append(b, t.losses, t.unbounded, t.unreadable)
	for _, s := range []summary{t.latest, t.promised} {
		encoded, _ := s.Msg.AppendBinary(nil) // It never fails, by its contract.
		b = append(fmt.Appendf(b, "%d %d:", s.covered, len(encoded)), encoded...)
	}
	return b
}
