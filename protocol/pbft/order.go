package pbft

import (
	"cmp"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// last returns the last slot of which something is known.
func (r *PBFT) last() uint64 { return r.low + uint64(len(r.slots)) }

// near reports whether slot n is so close to what is executed that votes for it are kept.
func (r *PBFT) near(n uint64) bool {
	return n > r.low && n <= max(r.led.StableN(), r.led.At.N)+logWindow
}

// slot returns slot n, or nil if the log begins after it.
func (r *PBFT) slot(n uint64) *slot {
	if n <= r.low {
		return nil
	}
	for r.last() < n {
		r.slots = append(r.slots, slot{})
	}
	return &r.slots[n-r.low-1]
}

// batch returns the batch with a digest, if it is known.
func (s *slot) batch(d Digest) (batch []*Bundle, known bool) {
	if d == signed.Null {
		return nil, true
	}
	if i := slices.Index(s.digests, d); i >= 0 {
		return s.Batches[i], true
	}
	return nil, false
}

// keep takes in what was accepted. Batches of earlier views stay: the slot may yet be
// decided with one, and this replica may be the only one left that has it.
func (r *PBFT) keep(m *Accepted) {
	s := r.slot(m.N)
	if s == nil {
		return
	}
	if m.View > 0 {
		s.View, s.Digest = m.View, m.Digest
	}
	if _, known := s.batch(m.Digest); !known && len(m.Batch) > 0 {
		s.Batches, s.digests = append(slices.Clip(s.Batches), m.Batch), append(slices.Clip(s.digests), m.Digest)
	}
}

// onBundle takes in what another replica was asked, or this one.
func (r *PBFT) onBundle(b *Bundle, out *process.Output) {
	if r.pool.Add(b, &r.led.At, r.group) {
		r.pooled(out)
	}
}

// pooled acts on new bundles in the pool.
func (r *PBFT) pooled(out *process.Output) {
	r.markProposed()
	if r.demand.By == 0 {
		r.renewDemand()
	}
	if r.active { // else the timer is that of the next view, and a quorum must want that first
		r.watch(out)
	}
	r.propose(out)
}

// markProposed notes which bundles are in slots of this view.
func (r *PBFT) markProposed() {
	var proposed [][]*Bundle
	for n := r.led.At.N + 1; n <= r.last(); n++ {
		if s := &r.slots[n-r.low-1]; s.View == r.view {
			batch, _ := s.batch(s.Digest)
			proposed = append(proposed, batch)
		}
	}
	r.pool.Proposed(proposed...)
}

// propose gives slots to the bundles that wait, as far as the window allows.
func (r *PBFT) propose(out *process.Output) {
	for r.leads() {
		n := max(r.from+uint64(len(r.again)), r.led.At.N, r.led.StableN())
		for n < r.last() && r.slots[n-r.low].View == r.view {
			n++
		}
		if n++; n > r.led.At.N+uint64(min(r.cfg.Window, maxInFlight)) || n > r.led.StableN()+logWindow {
			return
		}
		if n > r.led.At.N+1 && r.pool.Unproposed() < r.requests(n-1) {
			return // soon there is more for a slot, and each costs the same
		}
		batch := r.pool.Next(r.cfg.BatchBytes)
		if len(batch) == 0 {
			return
		}
		// Saved before it leaves: or, after a crash, the slot could get another batch.
		r.accept(n, signed.DigestOf(batch), batch, out)
		r.toAll(&PrePrepare{By: r.cfg.Self, View: r.view, N: n, Batch: batch}, out)
	}
}

// requests returns how many there are in slot n, as far as its batch is known.
func (r *PBFT) requests(n uint64) int {
	s := r.slot(n)
	batch, _ := s.batch(s.Digest)
	return signed.Requests(batch)
}

// accept binds this replica to one digest for slot n in this view.
func (r *PBFT) accept(n uint64, d Digest, batch []*Bundle, out *process.Output) {
	m := &Accepted{View: r.view, N: n, Digest: d, Batch: batch}
	out.Save(m)
	r.keep(m)
}

// onPrePrepare accepts the proposal of the primary, if it is the first for its slot.
func (r *PBFT) onPrePrepare(m *PrePrepare, out *process.Output) {
	if !r.active || m.View != r.view || m.By != r.group.Turn(m.View) || m.N <= r.led.StableN() ||
		m.N > r.led.StableN()+logWindow {
		return
	}
	s := r.slot(m.N)
	vote := m.Vote()
	switch {
	case s == nil || !r.proposed(m.N, vote.Digest):
		return
	case s.View < r.view:
		if !signed.Sensible(m.Batch, r.group) || !r.admits(m.N, m.Batch) || s.Decided && s.Decision != vote.Digest {
			return
		}
		r.accept(m.N, vote.Digest, m.Batch, out)
		r.markProposed()
		r.vote(signed.Prepare, m.N, vote.Digest, out)
		r.execute(out) // the slot may be decided, and have waited for its batch
	case s.Digest != vote.Digest:
		r.examine(vote)
		return
	default:
		r.offer(m.N, m.Batch, out)
	}
	r.onVote(vote, out)
}

// proposed reports whether the NewView allows digest d for slot n.
func (r *PBFT) proposed(n uint64, d Digest) bool {
	return n > r.from+uint64(len(r.again)) || n > r.from && r.again[n-r.from-1] == d
}

func (r *PBFT) vote(p signed.Phase, n uint64, d Digest, out *process.Output) {
	r.toAll(r.ballot(p, n, d), out)
}

func (r *PBFT) ballot(p signed.Phase, n uint64, d Digest) *Vote {
	v := &Vote{Phase: p, By: r.cfg.Self, N: n, Digest: d}
	if p == signed.Prepare || p == signed.Commit {
		v.View = r.view
	}
	return v
}

// onVote counts a Prepare, a Commit or a Decided.
func (r *PBFT) onVote(v *Vote, out *process.Output) {
	if !r.near(v.N) {
		return
	}
	s := r.slot(v.N)
	vs := &s.votes[v.Phase]
	i, found := slices.BinarySearchFunc(*vs, v.By, func(v *Vote, by process.ID) int { return cmp.Compare(v.By, by) })
	switch {
	case !found:
		*vs = slices.Insert(slices.Clone(*vs), i, v)
	case (*vs)[i].View == v.View:
		r.evidence.Compare((*vs)[i], v)
		return
	case (*vs)[i].View < v.View:
		*vs = slices.Clone(*vs)
		(*vs)[i] = v
	default:
		return
	}
	r.advance(v.N, out)
}

// count returns the number of votes that agree with v.
func (s *slot) count(v *Vote) (n int) {
	for _, o := range s.votes[v.Phase] {
		if v.Agrees(o) {
			n++
		}
	}
	return n
}

// advance takes slot n as far as its votes allow: to prepared, and to decided.
func (r *PBFT) advance(n uint64, out *process.Output) {
	s := r.slot(n)
	if _, known := s.batch(s.Digest); known && r.active && s.View == r.view &&
		(s.Prepared == nil || s.Prepared.View < r.view) {
		if v := r.ballot(signed.Prepare, n, s.Digest); s.count(v) >= r.group.Quorum() {
			s.Prepared = v.Collect(s.votes[signed.Prepare])
			out.Save(s.Prepared)
			r.vote(signed.Commit, n, s.Digest, out)
		}
	}
	if s.Decided {
		return
	}
	var last *Vote
	for _, v := range slices.Concat(s.votes[signed.Commit], s.votes[signed.Decided]) {
		if last != nil && last.Agrees(v) {
			continue // counted
		}
		last = v
		need := r.group.Quorum()
		if v.Phase == signed.Decided {
			need = r.group.Faults() + 1 // one of them is honest
		}
		if !s.Decided && s.count(v) >= need {
			s.Decided, s.Decision = true, v.Digest
		}
	}
	if s.Decided {
		r.execute(out)
	}
}

// execute hands over decided batches in the order of their slots.
func (r *PBFT) execute(out *process.Output) {
	began := r.led.At.N
	for r.led.At.N < r.last() {
		s := &r.slots[r.led.At.N-r.low]
		batch, known := s.batch(s.Decision)
		if !s.Decided || !known {
			break
		}
		out.Save(&Vote{Phase: signed.Decided, By: r.cfg.Self, N: r.led.At.N + 1, Digest: s.Decision})
		s.dropUndecided()
		r.led.Execute(batch, &r.pool, out)
	}
	if r.led.At.N == began {
		return
	}
	r.calm(r.led.At.N - began)
	r.catchUp(out)
	r.settle(out)
	r.propose(out)
}

// calm shortens the timer of a view that has executed so many more slots.
func (r *PBFT) calm(slots uint64) {
	if r.patient == 0 {
		return
	}
	if r.steady += slots; r.steady >= calmAfter {
		r.patient, r.steady = r.patient-1, 0
	}
}

// settle drops the bundles that are done with, and asks again for those of this replica that were skipped. The timer
// begins anew when the demand is met, and with each of the first slots that pass it: under load a request may wait for
// long although the primary does its work.
func (r *PBFT) settle(out *process.Output) {
	for _, b := range r.pool.Settle(&r.led.At) {
		r.toAll(b, out)
	}
	if r.demand.By != 0 {
		r.demand.passed = min(r.demand.passed+1, maxPassed+1)
	}
	r.renewDemand()
	if r.active && r.timed && r.demand.passed <= maxPassed {
		r.timed = false
		out.StopTimer(progressTimer)
		r.watch(out)
	}
}
