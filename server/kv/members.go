package kv

import (
	"cmp"
	"slices"

	"althing/process"
	"althing/quorum"
)

// This file applies changes to member records and alarms.

func (w *applyBatch) alarmed(k AlarmKind) bool {
	n := 0
	for _, a := range w.s.meta.alarms {
		if a.Kind == k && w.s.meta.voteCounts(process.ID(w.s.members[a.Member].Replica)) {
			n++
		}
	}
	if w.s.opts.Byzantine {
		return n > w.faults()
	}
	return n > 0
}

// faults is f, the number of Byzantine members that the group tolerates.
func (w *applyBatch) faults() int { return w.s.meta.faults() }

// faults is f, the number of Byzantine members that the group tolerates.
func (m *meta) faults() int { return quorum.MostFaults(len(m.state.Group.Voters), quorum.Byzantine) }

// speaksFor reports whether the proposer of the entry may act on behalf of a member.
func (w *applyBatch) speaksFor(member uint64) bool {
	return !w.s.opts.Byzantine || process.ID(w.s.members[member].Replica) == w.proposer
}

func (w *applyBatch) onAlarm(c *SetAlarm) Reply {
	m := &w.s.meta
	i, found := slices.BinarySearchFunc(m.alarms, c.Alarm, compareAlarms)
	if found == c.Raise || c.Raise && !w.speaksFor(c.Member) {
		return &AlarmReply{}
	}
	alarms := slices.Clone(m.alarms) // readers have the old ones
	if c.Raise {
		alarms = slices.Insert(alarms, i, c.Alarm)
	} else {
		alarms = slices.Delete(alarms, i, i+1)
	}
	m.alarms = alarms
	w.s.mu.Lock()
	w.s.alarms = alarms
	w.s.mu.Unlock()
	return &AlarmReply{Changed: []Alarm{c.Alarm}}
}

// onMembers applies a Members entry. The new configuration takes effect even if the rest is invalid, because the
// protocol has already committed it.
func (w *applyBatch) onMembers(r *process.Request) error {
	g, c, err := DecodeMembers(r.Cmd)
	assert(g.Valid(), "a Members entry must begin with a group")
	panicIfNewer(err)
	w.s.meta.setGroup(g)
	if once := w.deduplicate(r); err == nil {
		err = once
	}
	if err == nil && c.Upsert != nil && c.Upsert.ID == 0 {
		err = ErrMemberNotFound
	}
	if err != nil {
		return err
	}
	if c.Upsert != nil {
		m, old := *c.Upsert, w.s.members[c.Upsert.ID]
		m.Zone, m.Priority = old.Zone, old.Priority
		w.setMember(m)
	}
	if c.Remove != 0 {
		w.removeMember(c.Remove)
	}
	return nil
}

// maxListingBytes bounds a member's name and client URLs from cluster version 1 on: every client reads them.
const maxListingBytes = 16 << 10

func (w *applyBatch) onUpdateMember(c *UpdateMember) error {
	m, ok := w.s.members[c.ID]
	if !ok || !w.speaksFor(c.ID) {
		return ErrMemberNotFound
	}
	if w.s.meta.version > 0 && len(Encode(c)) > maxListingBytes {
		return ErrCommand
	}
	m.Name, m.ClientURLs = c.Name, c.ClientURLs
	w.setMember(m)
	return nil
}

func (w *applyBatch) setMember(m Member) {
	w.replace(id64(tableMember, m.ID), appendStoredMember(nil, &m))
	w.s.mu.Lock()
	w.s.members[m.ID] = m
	w.s.mu.Unlock()
}

func (w *applyBatch) removeMember(id uint64) {
	w.replace(id64(tableMember, id), nil)
	w.s.mu.Lock()
	delete(w.s.members, id)
	w.s.mu.Unlock()
}

func compareAlarms(a, b Alarm) int {
	return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Kind, b.Kind))
}
