package raft

import (
	"slices"

	"althing/oplog"
	"althing/process"
)

var _ process.Repairer = (*Raft)(nil)

// Promise implements process.Repairer.
func (r *Raft) Promise() [2]uint64 { return [2]uint64{r.currentTerm, uint64(r.votedFor)} }

// Summary implements process.Repairer.
func (r *Raft) Summary() process.Msg { return r.summary() }

func (r *Raft) summary() *Summary {
	s := &Summary{Term: r.currentTerm, Vote: r.votedFor, Outline: r.outline()}
	if d := r.damage; d != nil {
		s.Loss, s.Unbounded = d.loss, d.unbounded
	}
	if r.unboundedLoss != 0 {
		s.Loss, s.Unbounded = r.unboundedLoss, true
	}
	return s
}

// outline describes the log that this server answers for, whether it can read all of it or not.
func (r *Raft) outline() oplog.Outline {
	if d := r.damage; d != nil && d.covers(&r.log) {
		return d.outline
	}
	return r.log.Outline()
}

// Salvage implements process.Repairer. An entry is identified by its index and term (§5.3), so it does not matter
// which record has preserved it, nor which records are missing in between.
func (r *Raft) Salvage(l process.Loss) {
	s := l.Summary.(*Summary)
	r.lived = true
	r.recoverSalvaged(&Salvaged{Summary: *s})
	d := r.damage
	if d.loss = l.ID; l.Unbounded {
		r.unboundedLoss = l.ID
	}
	keep := func(es []process.Entry) { d.fragments = append(d.fragments, fragments(es).after(s.Outline.Base)...) }
	for _, m := range l.Records {
		switch m := m.(type) {
		case *Entries:
			keep(m.Entries)
		case *Checkpoint:
			keep(m.Entries)
		case *Salvaged:
			for _, p := range m.Pieces {
				keep(p.Entries)
			}
		}
	}
}

// recoverSalvaged replays the checkpoint of a damaged server. Until Start, the log is empty and all entries are
// unsorted fragments.
func (r *Raft) recoverSalvaged(m *Salvaged) {
	r.currentTerm, r.votedFor, r.log = m.Term, m.Vote, oplog.New()
	r.damage = &damage{loss: m.Loss, unbounded: m.Unbounded, outline: m.Outline}
	for _, p := range m.Pieces {
		r.damage.fragments = append(r.damage.fragments, p.Entries...)
	}
}

// recoverEntries replays an Entries record. In a damaged log it may fill a gap, and then it replaces nothing.
func (r *Raft) recoverEntries(m *Entries) {
	d := r.damage
	if d == nil {
		r.log.Replace(m.Prev, m.Entries)
		return
	}
	d.outline = d.outline.Merge(m.Entries)
	d.fragments = append(d.fragments, m.Entries...)
}

// startDamaged begins the repair, if the records or the application's state are incomplete. The log then begins
// again at the application's state, and advanceRepair extends it from the fragments.
func (r *Raft) startDamaged(s *process.State, out *process.Output) {
	o := r.outline()
	blank := s.Index == 0 && len(s.Group.Voters) == 0 && (o.Base > 0 || len(o.Groups[0].Group.Voters) > 0)
	if r.damage == nil {
		if r.unboundedLoss == 0 && s.Index >= o.Base && !blank {
			return
		}
		r.damage = &damage{outline: o, fragments: slices.Clone(r.log.Entries())}
	}
	d := r.damage
	if r.unboundedLoss != 0 {
		d.loss, d.unbounded, r.unboundedLoss = r.unboundedLoss, true, 0
	}
	d.fragments = collect(d.fragments, &d.outline)
	d.blank, d.acked = blank, r.currentTerm
	if d.unbounded {
		d.end = position{term: r.currentTerm + 1}
	}
	r.log.Reset(s)
	r.checkpoint(s.Index, out) // The host can then free the damaged records.
}

// salvaged returns the checkpoint of a damaged server, with the part of its intact log that it keeps.
func (r *Raft) salvaged(kept *oplog.Log) *Salvaged {
	m := &Salvaged{Summary: *r.summary(), Pieces: fragments(kept.Entries()).pieces()}
	if r.damage.covers(&r.log) {
		m.Pieces = append(m.Pieces, r.damage.fragments.after(r.log.Last()).pieces()...)
	}
	return m
}
