package cluster

import (
	"maps"
	"slices"

	"althing/process"
	"althing/process/logdamage"
	"althing/sim/rng"
)

// A wal is the durable log of one replica.
type wal struct {
	records []record
	faults  logdamage.Tracker
}

// A record holds no entries but those in (low, high].
type record struct {
	msg       process.Msg
	low, high uint64
}

func (l *wal) append(r record, checkpoint bool) {
	if checkpoint {
		l.faults.Drop(len(l.records))
		l.records = nil
	}
	l.records = append(l.records, r)
}

// replay gives a new process the records that are readable.
func (l *wal) replay(p process.Process) {
	first := 0
	if l.faults.Damaged() {
		p.(process.Repairer).Salvage(l.faults.Loss(func(i int) process.Msg { return l.records[i].msg }))
		first = l.faults.Covered()
	}
	for i := first; i < len(l.records); i++ {
		if l.faults.Readable(i) {
			p.Step(process.Input{Kind: process.Recover, Msg: l.records[i].msg}, new(process.Output))
		}
	}
}

// damaged reports whether a running replica has something to repair.
func (r *replica) damaged() bool {
	p, ok := r.proc.(process.Repairer)
	return ok && p.Damage() != nil
}

// intact reports whether no disk of a member that can return holds a damaged log, or the record of an open repair.
func (w *world) intact() bool {
	return !slices.ContainsFunc(w.members, func(m *member) bool { return len(m.repairing) > 0 })
}

// corrupt damages disks, and the members return. Every committed entry has at least two copies, of which one survives:
// either one member loses anything, or all lose different records. The next fault waits for the repair.
func (n *nemesis) corrupt() {
	w := n.w
	down := slices.ContainsFunc(w.members, func(m *member) bool { return !m.up })
	if down || !w.intact() || min(len(w.members), w.settings().Copies) < 3 {
		return
	}
	n.result.Corruptions++
	if w.rand.Below(2) == 0 {
		m := rng.Pick(&w.rand, w.members)
		n.damage(m, func(group uint32) bool { return n.damageAnything(m, group) })
		return
	}
	hit := make(map[uint32][]record)
	for _, m := range w.members {
		n.damage(m, func(group uint32) bool {
			l := m.logs[group]
			i := w.rand.Below(l.faults.Covered())
			r := l.records[i]
			if slices.ContainsFunc(hit[group], func(o record) bool { return o.low < r.high && r.low < o.high }) {
				return false
			}
			hit[group] = append(hit[group], r)
			l.faults.Damage(i, 1)
			return true
		})
	}
}

// damage stops a member for a while, and offers each of its replicas to a fault.
func (n *nemesis) damage(m *member, hit func(group uint32) bool) {
	m.crash()
	for _, group := range slices.Sorted(maps.Keys(m.logs)) {
		if m.logs[group].faults.Covered() > 0 && hit(group) {
			m.repairing[group] = true
		}
	}
	n.w.after(n.faultDuration(), m.start)
}

// damageAnything damages the log of a replica, or its store, or both, or neither.
func (n *nemesis) damageAnything(m *member, group uint32) bool {
	d, l := &n.w.rand, m.logs[group]
	records, store := d.Below(2) == 0, d.Below(3) == 0
	if covered := l.faults.Covered(); records {
		first := d.Below(covered)
		if l.faults.Damage(first, 1+d.Below(covered-first)); d.Below(3) == 0 {
			l.faults.LoseSummaries(len(l.records))
		}
	}
	if store {
		n.w.must(m.fs.RemoveAll(dirOf(group, m.ids[group])))
	}
	return records || store
}

// summarize makes the Summary of a Repairer durable after the records of its last Step.
func (r *replica) summarize() {
	p, ok := r.proc.(process.Repairer)
	if !ok || !r.m.w.corrupts {
		return
	}
	m, s, repaired := r.m, logdamage.Summarize(p), !r.damaged()
	s.Msg = r.roundTrip(s.Msg)
	m.unsynced = append(m.unsynced, func() {
		if l := m.logs[r.group]; !r.closed {
			if l.faults.Note(s, len(l.records)); repaired {
				delete(m.repairing, r.group)
			}
		}
	})
}
