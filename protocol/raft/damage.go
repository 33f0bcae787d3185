package raft

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/oplog"
	"althing/process"
)

// damage is the state of a server that has lost entries or its application's state. Raft.log is then only the intact
// prefix that continues the application's state. The server votes as if it had the whole outline, and never campaigns.
type damage struct {
	// Persistent.
	loss      uint64 // the ID of the process.Loss, or 0
	outline   oplog.Outline
	fragments fragments // the readable entries after the first gap
	unbounded bool      // it may have acknowledged entries that outline lacks, so it does not vote

	blank bool     // the application has no state, not even the founders'
	acked uint64   // the last term in which it may have acknowledged an entry
	end   position // unbounded: a log that reaches this has everything that was committed with its help

	// The search for the first missing entry while there is no leader. A round lasts one election timeout.
	asking  bool
	answers []answer     // of this round, from peers that have no copy
	stuck   bool         // the last round brought no progress
	absent  []process.ID // stuck: the peers that did not answer

	source   process.ID    // the peer that was asked for its application state, or 0
	sourceAt time.Duration // when
}

// An answer is that of a peer which cannot supply the first missing entry.
type answer struct {
	from  process.ID
	lacks bool
	term  uint64
}

// A position is the end of a log. Positions are ordered as in elections. §5.4.1
type position struct{ term, index uint64 }

func (p position) before(q position) bool {
	return p.term < q.term || p.term == q.term && p.index < q.index
}

// covers reports whether log is a prefix of the outline. If not, a leader has replaced or extended the damaged part.
// Entries before the outline's base are committed, so they cannot differ.
func (d *damage) covers(log *oplog.Log) bool {
	return log.Last() < d.outline.Base || d.outline.Has(log.Last(), log.LastEpoch())
}

// endSearch forgets the answers, because the first missing entry has changed or a leader will supply it.
func (d *damage) endSearch() { d.asking, d.answers, d.stuck, d.absent = false, nil, false, nil }

func (d *damage) clone() *damage {
	if d == nil {
		return nil
	}
	c := *d
	c.fragments, c.answers = slices.Clone(d.fragments), slices.Clone(d.answers) // Start sorts the fragments in place.
	return &c
}

func (d *damage) appendState(b []byte) []byte {
	if d == nil {
		return b
	}
	b = wire.AppendUints(b, d.loss, d.acked, d.end.term, d.end.index, uint64(d.source), uint64(d.sourceAt))
	b = flags(flags(oplog.AppendOutline(b, &d.outline), d.unbounded, d.blank), d.asking, d.stuck)
	b = wire.AppendUints(b, uint64(len(d.fragments)), uint64(len(d.answers)), uint64(len(d.absent)))
	for i := range d.fragments {
		b = wire.AppendUints(b, d.fragments[i].Index, d.fragments[i].Epoch)
	}
	for _, a := range d.answers {
		b = flags(wire.AppendUints(b, uint64(a.from), a.term), a.lacks, false)
	}
	for _, id := range d.absent {
		b = wire.AppendUints(b, uint64(id))
	}
	return b
}

// needsState reports whether a damaged server's log does not reach the base of its outline.
func (r *Raft) needsState() bool { return r.damage.blank || r.log.Last() < r.damage.outline.Base }

// Damage implements process.Repairer.
func (r *Raft) Damage() *process.Damage {
	d := r.damage
	if d == nil {
		return nil
	}
	v := &process.Damage{ID: d.loss, State: r.needsState(), Unbounded: d.unbounded}
	if !d.unbounded {
		if v.Index = r.log.Last() + 1; v.State {
			v.Index = d.outline.Base
		}
		v.Epoch = d.outline.EpochAt(v.Index)
	}
	// A server that has not found its group in the log yet can only wait for a leader.
	alone := r.leader == 0 && len(r.repairPeers()) == 0
	if len(d.outline.Group().Voters) > 0 && (d.stuck || alone) {
		v.Absent = d.absent
		v.Lost = len(d.absent) == 0 && (!d.unbounded || v.State || alone)
		v.Discardable = !v.State
	}
	return v
}

// Discard implements process.Repairer.
func (r *Raft) Discard(out *process.Output) {
	if v := r.Damage(); v != nil && v.Discardable {
		r.discard(out)
	}
}

// Discarded implements process.Repairer.
func (r *Raft) Discarded() uint64 { return r.discarded }

// discard ends the log at its first gap.
func (r *Raft) discard(out *process.Output) {
	r.log.Append(r.damage.fragments.run(r.log.Last()))
	r.discarded = r.log.Last() + 1
	r.endRepair(out)
}

// endRepair makes this an ordinary server again.
func (r *Raft) endRepair(out *process.Output) {
	r.damage = nil
	r.checkpoint(r.log.Base(), out)
}

// advanceRepair runs after every Step of a damaged server. It moves the fragments that now fit into the log, and ends
// the repair when nothing is missing.
func (r *Raft) advanceRepair(out *process.Output) {
	d := r.damage
	if d.blank {
		return
	}
	if !d.covers(&r.log) {
		if i := d.firstConflict(&r.log); i != 0 {
			r.discarded = i
		}
		d.outline, d.fragments = r.log.Outline(), nil
	}
	// In an unbounded log, lost records may have replaced the fragments. A heartbeat would then commit the wrong ones.
	if !d.unbounded {
		r.log.Append(d.fragments.run(r.log.Last()))
	}
	d.fragments = d.fragments.after(r.log.Last())
	r.commitTo(min(d.outline.Base, r.log.Last()), out)
	if end := (position{r.log.LastEpoch(), r.log.Last()}); end.index == d.outline.Last() && !end.before(d.end) {
		r.endRepair(out)
	}
}

// firstConflict returns the first index at which log has another entry than the outline, or 0.
func (d *damage) firstConflict(log *oplog.Log) uint64 {
	for i := max(log.Base(), d.outline.Base); i <= min(log.Last(), d.outline.Last()); i++ {
		if log.EpochAt(i) != d.outline.EpochAt(i) {
			return i
		}
	}
	return 0
}

// votingLog returns a log with the end that a candidate's must reach.
func (r *Raft) votingLog() *oplog.Log {
	if r.damage == nil {
		return &r.log
	}
	o, l := &r.damage.outline, oplog.New()
	l.Reset(&process.State{Index: o.Last(), Epoch: o.EpochAt(o.Last())})
	return &l
}
