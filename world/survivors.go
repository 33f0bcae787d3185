package world

import (
	"maps"

	"althing/process"
)

// A logReader is a Monitor that can read the records of a Repairer. It tells a World which faults the group must
// survive, without asking the repair logic.
type logReader interface {
	// Copies returns the entries of the log that the records describe, if a readable record has their content.
	Copies(records []process.Msg, readable func(i int) bool) []process.Entry
}

// survivors is what the members' disks hold between them.
type survivors struct {
	any     bool   // there is an application state
	state   uint64 // index of the newest one
	entries map[place]bool
}

func (w *World) survivors() survivors {
	s, g := survivors{entries: map[place]bool{}}, w.Members()
	for _, id := range g.Members() {
		r := w.replica(id)
		if r == nil {
			continue
		}
		if kept := &r.disk.kept.state; len(kept.Group.Voters) > 0 {
			s.any, s.state = true, max(s.state, kept.Index)
		}
		for _, e := range w.copies(&r.disk) {
			s.entries[placeOf(&e)] = true
		}
	}
	return s
}

// copies returns the durable entries of a log that are readable.
func (w *World) copies(d *disk) []process.Entry {
	reader, ok := w.check.monitor.(logReader)
	if !ok {
		return nil
	}
	records := make([]process.Msg, len(d.records)-d.unsynced())
	for i := range records {
		records[i] = d.records[i].msg
	}
	return reader.Copies(records, d.faults.Readable)
}

// Groups returns the committed group, and those that uncommitted entries in the replicas' logs propose. Progress may
// need a quorum of each.
func (w *World) Groups() []process.Group {
	groups := []process.Group{w.Members()}
	for _, r := range w.replicas {
		for _, e := range w.copies(&r.disk) {
			if e.Req.Kind == process.Members && e.Index > uint64(len(w.check.chosen)) {
				g, _, _ := process.CutGroup(e.Req.Cmd) // The protocol has checked it.
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// hold reports whether s has one application state, and a copy of every committed entry after it.
func (s survivors) hold(chosen []process.Entry) bool {
	for i := s.state; i < uint64(len(chosen)); i++ {
		if !s.entries[placeOf(&chosen[i])] {
			return false
		}
	}
	return s.any
}

// noteDestroyed remembers the entries whose last copy a Damage has destroyed.
func (c *check) noteDestroyed(before, after survivors) {
	c.ruined = c.ruined || !after.hold(c.chosen)
	destroyed := make(map[place]bool)
	maps.Copy(destroyed, c.destroyed) // A Clone shares the old map.
	for p := range before.entries {
		if !after.entries[p] {
			destroyed[p] = true
		}
	}
	c.destroyed = destroyed
}

// Survives reports whether d is possible, and leaves the members' disks one application state and a copy of every
// committed entry after it. The protocol's Monitor must have a method
//
//	Copies(records []process.Msg, readable func(i int) bool) []process.Entry
//
// that returns the readable entries of a log. Without it, only application states count.
func (w *World) Survives(id process.ID, d Damage) bool {
	r, err := w.checkDamage(id, d)
	if err != nil {
		return false
	}
	defer func(intact disk) { r.disk = intact }(r.disk)
	r.disk.damage(d)
	return w.survivors().hold(w.check.chosen)
}

// Destroyed reports whether a replica may be right to give up on an entry: a Damage has destroyed its last copy, or
// that of a committed entry.
func (w *World) Destroyed(index, epoch uint64) bool {
	return w.check.ruined || w.check.destroyed[placeOf(&process.Entry{Index: index, Epoch: epoch})]
}
