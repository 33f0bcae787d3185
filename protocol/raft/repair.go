package raft

import (
	"slices"
	"time"

	"althing/oplog"
	"althing/process"
	"althing/protocol/internal/election"
)

// statePatience is how many election timeouts a damaged server waits for an application state before it asks again.
const statePatience = 5

// onRepair handles the messages of a repair, and reports whether m is one. They are valid in any term: an entry is
// identified by its index and term, and an application state is committed.
func (r *Raft) onRepair(in *process.Input, m message, out *process.Output) bool {
	switch m := m.(type) {
	case *RepairQuery:
		r.onRepairQuery(in.From, m, out)
	case *RepairReply:
		if r.damage != nil && m.Loss == r.damage.loss {
			r.onRepairReply(in.From, m, out)
		}
	case *RepairSnapshot:
		if r.damage != nil {
			r.onRepairSnapshot(in.From, in.State, out)
		}
	default:
		return false
	}
	return true
}

// repairPeers returns the servers that may have the first missing entry, or may have helped to commit it.
func (r *Raft) repairPeers() []process.ID {
	groups := r.damage.outline.Groups
	latest := &groups[len(groups)-1]
	ids := latest.Group.Members()
	if len(groups) > 1 && latest.Index > r.commitIndex { // A server that it removes may have the only copy.
		ids = slices.Concat(ids, groups[len(groups)-2].Group.Members())
	}
	if !r.needsState() {
		ids = slices.Concat(ids, r.log.Group().Members())
	}
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	return slices.DeleteFunc(ids, func(id process.ID) bool { return id == r.cfg.Self })
}

// search takes the place of a campaign: it ends a round without a leader and without progress, and begins the next.
func (r *Raft) search(out *process.Output) {
	d := r.damage
	d.stuck, d.absent = d.asking, nil
	for _, id := range r.repairPeers() {
		if d.stuck && !slices.ContainsFunc(d.answers, func(a answer) bool { return a.from == id }) {
			d.absent = append(d.absent, id)
		}
	}
	r.queryAll(out)
}

// continueSearch asks for the next missing entry, if there is one.
func (r *Raft) continueSearch(out *process.Output) {
	if r.advanceRepair(out); r.damage != nil && r.leader == 0 {
		r.damage.endSearch()
		r.queryAll(out)
	}
}

func (r *Raft) queryAll(out *process.Output) {
	r.damage.asking, r.damage.answers = true, nil
	out.SetTimer(electionTimer, r.cfg.Election)
	q := r.query()
	for _, id := range r.repairPeers() {
		out.Send(id, q)
	}
}

func (r *Raft) query() *RepairQuery {
	d := r.damage
	return &RepairQuery{Term: r.currentTerm, Loss: d.loss, Prev: r.log.Last(), Outline: d.outline, Blank: d.blank}
}

// askState asks a peer for its application state, unless one may be on its way.
func (r *Raft) askState(from process.ID, out *process.Output) {
	d := r.damage
	if d.source != 0 && r.now-d.sourceAt < time.Duration(statePatience)*r.cfg.Election.Max {
		return
	}
	d.source, d.sourceAt = from, r.now
	out.Send(from, r.stateQuery())
}

func (r *Raft) stateQuery() *RepairQuery {
	q := r.query()
	q.WantState = true
	return q
}

// onRepairSnapshot installs a peer's application state. A new server has none until it commits its group, which may
// need this server. If it leads, it would be asked for ever, so then the other peers are asked.
func (r *Raft) onRepairSnapshot(from process.ID, s *process.State, out *process.Output) {
	switch {
	case r.install(s, out):
		r.continueSearch(out)
	case from == r.damage.source && s != nil && len(s.Group.Voters) == 0:
		for _, id := range r.repairPeers() {
			if id != from {
				out.Send(id, r.stateQuery())
			}
		}
	}
}

// onRepairQuery answers with what this server can read, also if it is damaged itself.
func (r *Raft) onRepairQuery(from process.ID, m *RepairQuery, out *process.Output) {
	blank := r.damage != nil && r.damage.blank
	hasState := !blank && len(r.log.Group().Voters) > 0 && (m.Blank || r.commitIndex > m.Prev)
	if m.WantState {
		if hasState {
			out.SendState(from, &RepairSnapshot{Term: r.currentTerm})
		}
		return
	}
	own, first := r.outline(), m.Prev+1
	a := &RepairReply{Term: r.currentTerm, Loss: m.Loss, Prev: m.Prev, Epoch: m.Outline.EpochAt(first),
		Committed: max(r.commitIndex, own.Base), Blank: m.Blank}
	if own.Has(m.Outline.Base, m.Outline.BaseEpoch) {
		a.Committed = max(a.Committed, m.Outline.Base)
	}
	if r.role == leader {
		a.End = r.log.Last()
	}
	if !m.Blank {
		a.Entries = wanted(oplog.Limit(r.readableAfter(m.Prev), r.cfg.BatchBytes), &m.Outline, a.Committed)
	}
	a.Offer = hasState && len(a.Entries) == 0
	// A server that hears a leader does not help to depose it: that leader repairs the sender.
	led := r.role == leader || r.contact.Within(r.cfg.Election.Min, r.now)
	unbounded := r.damage != nil && r.damage.unbounded
	a.Lacks = !led && !unbounded && first > own.Base && !own.Has(first, a.Epoch)
	out.Send(from, a) // By Send: Lacks relies on a durable term.
}

// readableAfter returns the consecutive entries after prev that this server can read.
func (r *Raft) readableAfter(prev uint64) []process.Entry {
	switch {
	case prev >= r.log.Base() && prev < r.log.Last():
		return r.log.Slice(prev, r.log.Last())
	case r.damage != nil:
		return r.damage.fragments.run(prev)
	}
	return nil
}

// wanted returns the prefix of es that belongs to an outline. Before its base, that is any committed entry.
func wanted(es []process.Entry, o *oplog.Outline, committed uint64) []process.Entry {
	for i := range es {
		if e := &es[i]; !o.Has(e.Index, e.Epoch) && (e.Index >= o.Base || e.Index > committed) {
			return es[:i:i]
		}
	}
	return es
}

func (r *Raft) onRepairReply(from process.ID, m *RepairReply, out *process.Output) {
	d, last := r.damage, r.log.Last()
	// The leader wrote this after the loss, so its log had everything that this server had acknowledged to it.
	if end := (position{m.Term, m.End}); d.unbounded && m.End != 0 && m.Term == r.currentTerm && end.before(d.end) {
		d.end = end
	}
	if !d.asking || m.Prev != last || m.Blank != d.blank {
		return // It answers another question than the current one.
	}
	es, needed := wanted(m.Entries, &d.outline, m.Committed), !d.unbounded || r.needsState()
	if d.unbounded { // It takes only committed entries: see advanceRepair.
		es = es[:len(es)-len(fragments(es).after(d.outline.Base))]
	}
	switch {
	case len(es) > 0 && !d.blank:
		r.log.Append(es)
		out.Save(&Entries{Prev: last, Entries: es})
		r.continueSearch(out)
	case m.Offer && needed:
		d.endSearch()
		r.askState(from, out)
	case m.Epoch == d.outline.EpochAt(last+1):
		d.answers = slices.DeleteFunc(d.answers, func(a answer) bool { return a.from == from })
		d.answers = append(d.answers, answer{from, m.Lacks, m.Term})
		if !d.unbounded && !r.needsState() {
			r.discardIfUncommitted(out)
		}
	}
}

// discardIfUncommitted discards the first missing entry, and all after it, once a majority lacks it. This server does
// not count, because it may have acknowledged the entry.
//
// A leader that has that acknowledgement might still complete a majority. So only answers from a later term count:
// their senders accept nothing from that leader any more. The group is the one in force before the entry. A leader
// that commits the entry has that group or the next, and their majorities intersect. Thesis §4.1
func (r *Raft) discardIfUncommitted(out *process.Output) {
	d, g := r.damage, r.log.Group()
	var lacking, fenced election.Votes
	for _, a := range d.answers {
		if a.lacks {
			lacking.Add(a.from)
		}
		if a.lacks && a.term > d.acked {
			fenced.Add(a.from)
		}
	}
	quorum := func(v election.Votes) bool { return v.Majority(g.Voters) && (!g.Joint() || v.Majority(g.Outgoing)) }
	switch {
	case quorum(fenced):
		r.discard(out)
	case quorum(lacking) && r.currentTerm == d.acked:
		r.setTerm(r.currentTerm+1, 0, out)
		r.queryAll(out)
	}
}

// askEnd asks the leader where its log ends, if this server does not know where its own ended.
func (r *Raft) askEnd(from process.ID, out *process.Output) {
	if d := r.damage; d.unbounded && d.end.index == 0 {
		q := r.query()
		q.Blank = true // Only the end of the leader's log is wanted.
		out.Send(from, q)
	}
}
