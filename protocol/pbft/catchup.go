package pbft

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// maxCatchUp bounds the slots that one Status is answered with.
const maxCatchUp = 16

// tell says how far this replica is, and repeats what may have been lost.
func (r *PBFT) tell(out *process.Output) {
	if !r.active {
		r.sendViewChange(out)
	}
	r.tellWhere(out)
	for _, b := range r.pool.Repeat(maxCatchUp) {
		r.toAll(b, out)
	}
	r.led.Heartbeat(r.cfg.Self, out)
}

// lateBy is how many slots others must be ahead before a replica asks to catch up without waiting for
// statusTimer: a few are always on their way.
const lateBy = 8

// reach notes that a replica has executed slot n.
func (r *PBFT) reach(by process.ID, n uint64, out *process.Output) {
	if i := slices.Index(r.group, by); i >= 0 && n > r.reached[i] {
		r.reached = slices.Clone(r.reached)
		r.reached[i] = n
		r.catchUp(out)
	}
}

// catchUp requests further slots as soon as the requested ones have arrived. Otherwise a replica that was
// down would never catch up with a group under load.
func (r *PBFT) catchUp(out *process.Output) {
	if r.led.At.N >= r.helped && r.ahead(lateBy) > r.group.Faults() {
		r.tellWhere(out)
	}
}

// tellWhere says how far this replica is, and what it lacks.
func (r *PBFT) tellWhere(out *process.Output) {
	r.helped = r.led.At.N + maxCatchUp
	m := &Status{By: r.cfg.Self, View: r.view, Active: r.active, Executed: r.led.At.N, Last: r.last()}
	for n := r.led.At.N + 1; n <= min(r.told, r.last()) && len(m.Lacks) < maxCatchUp; n++ {
		if s := &r.slots[n-r.low-1]; !s.complete(r.view) {
			m.Lacks = append(m.Lacks, n)
		}
	}
	r.told = r.last()
	for _, id := range r.group {
		if id != r.cfg.Self {
			out.Send(id, m)
		}
	}
}

// complete reports whether a slot needs nothing but votes.
func (s *slot) complete(view uint64) bool {
	d := s.Digest
	if s.Decided {
		d = s.Decision
	}
	_, known := s.batch(d)
	return known && (s.Decided || s.View == view)
}

// onStatus sends a replica what it lacks. A slot of which it has not heard may be on its way: it gets
// only the votes, and asks for the batch the next time, unless the slot was executed here long ago.
func (r *PBFT) onStatus(m *Status, now time.Duration, out *process.Output) {
	r.noteStay(m)
	r.heard = r.heard || r.timed && m.By == r.group.Turn(r.view)
	r.reach(m.By, m.Executed, out)
	if r.leads() && r.newView != nil && (m.View < r.view || m.View == r.view && !m.Active) &&
		r.afford(m.By, now, func() int { return len(appendNewView(nil, r.newView)) }) {
		out.Send(m.By, r.newView)
	}
	if m.Executed < r.low || r.led.Cosigned(m.By, m.Executed) {
		r.sendState(m.By, now, out)
	}
	if m.Executed < r.low || m.Executed >= r.last() {
		return
	}
	lacks := m.Lacks[:min(len(m.Lacks), maxCatchUp)]
	for n := m.Executed + 1; n <= min(r.last(), m.Executed+maxCatchUp); n++ {
		if slices.Contains(lacks, n) || n > m.Last && n+lateBy < r.led.At.N {
			r.sendBatch(m.By, n, now, out)
		}
		r.repeatVotes([]process.ID{m.By}, n, out)
	}
}

// sendBatch sends the batch of a slot: the primary as its proposal.
func (r *PBFT) sendBatch(to process.ID, n uint64, now time.Duration, out *process.Output) {
	s := r.slot(n)
	d := s.Digest
	if s.Decided {
		d = s.Decision
	}
	batch, known := s.batch(d)
	switch {
	case !known || !s.Decided && s.View == 0:
	case !r.afford(to, now, func() int { return signed.EncodedSize(batch) }):
	case r.leads() && s.View == r.view && d == s.Digest:
		out.Send(to, &PrePrepare{By: r.cfg.Self, View: r.view, N: n, Batch: batch})
	case len(batch) > 0:
		out.Send(to, &Batch{By: r.cfg.Self, N: n, Batch: batch})
	}
}

// repeat sends all the votes of this replica for the slots after n.
func (r *PBFT) repeat(n uint64, out *process.Output) {
	for n++; n <= r.last(); n++ {
		r.repeatVotes(r.group, n, out)
	}
}

func (r *PBFT) repeatVotes(to []process.ID, n uint64, out *process.Output) {
	s := r.slot(n)
	var votes []*Vote
	if s.Decided && n <= r.led.At.N {
		votes = append(votes, r.ballot(signed.Decided, n, s.Decision))
	}
	if r.active && s.View == r.view {
		votes = append(votes, r.ballot(signed.Prepare, n, s.Digest))
		if s.Prepared != nil && s.Prepared.View == r.view {
			votes = append(votes, r.ballot(signed.Commit, n, s.Digest))
		}
	}
	for _, v := range votes {
		for _, id := range to {
			out.Send(id, v)
		}
	}
}

// offer takes in a batch that this replica lacks.
func (r *PBFT) offer(n uint64, batch []*Bundle, out *process.Output) {
	if !r.near(n) {
		return
	}
	s, d := r.slot(n), signed.DigestOf(batch)
	_, known := s.batch(d)
	if known || !(s.Decided && s.Decision == d || !s.Decided && s.View > 0 && s.Digest == d) {
		return
	}
	m := &Accepted{N: n, Digest: d, Batch: batch}
	out.Save(m)
	r.keep(m)
	r.markProposed()
	r.advance(n, out)
	r.execute(out)
}
