package pbft

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// onStable counts a checkpoint vote: a quorum of matching ones makes the checkpoint stable.
func (r *PBFT) onStable(v *Vote, out *process.Output) {
	r.reach(v.By, v.N, out)
	if r.led.OnVote(v, r.cfg.Self, out) {
		r.slide(out)
	}
}

// adopt takes the stable checkpoint that a ViewChange quotes. (§4.4)
func (r *PBFT) adopt(m *ViewChange, out *process.Output) {
	r.noteStable(m.Stable)
	if r.led.AdoptCertificate(m.Stable, r.cfg.Self, out) {
		r.slide(out)
	}
}

// noteStable remembers that a checkpoint is stable elsewhere. c may be nil.
func (r *PBFT) noteStable(c *Certificate) {
	if c != nil && c.N > max(r.covered, r.led.At.N) && r.group.Valid(c, signed.Stable) {
		r.covered = c.N
	}
}

// noteOffer keeps this replica from co-signing a checkpoint while a view change could still decide the next slot.
func (r *PBFT) noteOffer(v *Vote) {
	if v.Phase == signed.Decided && v.N == r.led.At.N+1 && v.N > r.covered {
		r.led.Offered(v.By)
	}
}

// slide moves the window to a new stable checkpoint.
func (r *PBFT) slide(out *process.Output) {
	r.trim()
	r.resume(out)
	r.propose(out)
}

// trim drops the slots that no replica needs from here any more.
func (r *PBFT) trim() {
	if low := r.led.Low(); low > r.low {
		r.slots = slices.Clone(r.slots[min(low-r.low, uint64(len(r.slots))):])
		r.low = low
	}
}

// onCompact truncates the log up to the application's durable state.
func (r *PBFT) onCompact(s *process.State, out *process.Output) {
	if r.led.Compact(s, r.cfg.Trailing, r.executed) {
		r.trim()
		out.Checkpoint(r.snapshot())
	}
}

// executed returns the batch of a slot that was executed.
func (r *PBFT) executed(n uint64) []*Bundle {
	s := &r.slots[n-r.low-1]
	batch, _ := s.batch(s.Decision)
	return batch
}

func (r *PBFT) snapshot() *Snapshot {
	m := &Snapshot{Position: Position{Life: r.pool.Life, View: r.view, Active: r.active}, NewView: r.newView,
		Base: r.led.Base, Stable: r.led.Stable, Marks: slices.Clone(r.led.Marks)}
	for i := range r.slots {
		s := r.slots[i].Slot
		if r.low+uint64(i) >= r.led.At.N { // there is no record of it until it is executed
			s.Decided, s.Decision = false, Digest{}
		}
		m.Slots = append(m.Slots, s)
	}
	for len(m.Slots) > 0 && m.Slots[len(m.Slots)-1].blank() {
		m.Slots = m.Slots[:len(m.Slots)-1] // it has votes of others at most
	}
	return m
}

func (s *Slot) blank() bool {
	return s.View == 0 && len(s.Batches) == 0 && s.Prepared == nil && !s.Decided
}

// sendState sends the last stable checkpoint with the application's state.
func (r *PBFT) sendState(to process.ID, now time.Duration, out *process.Output) {
	if !r.images.Due(to, now, r.cfg.Election.Max) {
		return
	}
	r.led.Announce(to, r.cfg.Self, out)
	r.led.Send(to, r.cfg.Self, out)
}

// onState installs a stable checkpoint, and the application's snapshot if this replica is behind it.
func (r *PBFT) onState(m *State, s *process.State, out *process.Output) {
	r.noteStable(m.Proof)
	if r.led.Adopt(m, r.cfg.Self, out) {
		r.slide(out)
	} else if r.led.Load(m, s, r.group, &r.pool, out) {
		r.trim()
		out.Checkpoint(r.snapshot())
		r.settle(out)
		r.resume(out)
		r.execute(out)
	}
}
