package group

import (
	"slices"

	"althing/process"
	"althing/process/logdamage"
)

// A disk says how a replica's disk behaves in a state.
type disk struct {
	quick bool // what is recorded is durable at once
	final bool // no crash can follow: what is durable will not be read again
}

// A record is a Save, a Checkpoint, or a LoadState: then it has the state.
type record struct {
	msg        process.Msg
	state      *process.State
	checkpoint bool
	gap        bool             // it stands for an unreadable record of a process.Rebuilder
	records    []process.Record // of a process.Keeper
	erase      *process.Range
	summary    *logdamage.Summary // becomes durable with this record
}

// A pending is a record that is not durable yet, or a message (to is set) that
// waits for those before it.
type pending struct {
	record
	to process.ID
}

// sync makes the n oldest records durable, and lets go what waited for them.
func (x *stage) sync(n int) {
	for len(x.r.pending) > 0 {
		p := x.r.pending[0]
		switch {
		case p.to != 0:
			x.post(p)
		case n == 0:
			return
		default:
			n--
			x.r.keep(p.record)
		}
		x.r.pending = x.r.pending[1:]
	}
	x.r.pending = nil
}

// keep makes one record durable.
func (r *replica) keep(x record) {
	if x.state != nil && (x.state.Index > r.kept.Index || len(r.kept.Group.Voters) == 0) {
		r.kept = clone(x.state)
	}
	if x.checkpoint {
		r.faults.Drop(len(r.durable))
		r.durable, r.unaudited = nil, false
	}
	if x.summary != nil {
		r.faults.Note(x.summary, len(r.durable)+1)
		x.summary = nil
	}
	if x.records != nil || x.erase != nil {
		r.stored = changed(r.stored, x.records, x.erase)
		x.records, x.erase = nil, nil
	}
	r.durable = append(r.durable, x)
}

// records returns all records, durable or not.
func (r *replica) records() []record {
	all := slices.Clone(r.durable)
	for i := range r.pending {
		if r.pending[i].to == 0 {
			all = append(all, r.pending[i].record)
		}
	}
	return all
}

// unsynced returns how many records are not durable.
func (r *replica) unsynced() (n int) {
	for i := range r.pending {
		if r.pending[i].to == 0 {
			n++
		}
	}
	return n
}

// powerOff leaves what is durable and n records more.
func (r *replica) powerOff(n int) {
	for i := 0; i < len(r.pending) && n > 0; i++ {
		if r.pending[i].to == 0 {
			r.keep(r.pending[i].record)
			n--
		}
	}
	r.pending, r.waits, r.timers, r.mines = nil, nil, 0, nil
}

// crash stops the replica, damages its disk if arg says so, and starts it again.
func (x *stage) crash(arg uint32) {
	r := &x.r
	keep, _ := crashOf(arg, 0)
	r.powerOff(keep)
	_, damage := crashOf(arg, r.damageable())
	r.corrupt(damage)
	r.proc, r.app, r.data = x.g.protocol.New(x.g.config(r.id)), clone(&r.kept), r.stored
	x.o.crashed = true
	for i := x.salvage(); i < len(r.durable); i++ {
		d := &r.durable[i]
		if d.gap {
			r.proc.(process.Rebuilder).Gap(uint64(r.corruptions))
		}
		if d.msg == nil || !r.faults.Readable(i) || x.o.err != nil {
			continue // a state that was loaded: it is in the application
		}
		var m process.Msg
		if m, x.o.err = x.g.decoded(d.msg); x.o.err == nil {
			x.step(process.Input{Kind: process.Recover, Msg: m}, nil)
		}
	}
	x.audit()
	s := clone(&r.kept)
	x.step(process.Input{Kind: process.Start, State: &s}, nil)
}

func (x *record) appendState(b []byte) []byte {
	flags := byte(0)
	if x.checkpoint {
		flags |= 1
	}
	if x.state != nil {
		flags |= 2
	}
	if x.msg != nil {
		flags |= 4
	}
	if x.summary != nil {
		flags |= 8
	}
	if b = append(b, flags); x.summary != nil {
		b = appendMsg(b, x.summary.Msg)
	}
	if x.state != nil {
		b = appendAppState(b, x.state)
	}
	if x.msg != nil {
		b = appendMsg(b, x.msg)
	}
	return b
}
