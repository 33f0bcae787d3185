package pbft

import (
	"althing/process"
	"althing/protocol/internal/signed"
)

// relaySlot marks a Batch as relayed bundles. Slots are numbered from 1, so release 0.2 ignores such a message.
const relaySlot = 0

// A demand is what the progress timer waits for: that a bundle of one origin is executed.
type demand struct {
	signed.Mark        // see signed.Pool.Watched
	passed      uint64 // slots executed meanwhile, up to maxPassed+1
	relayed     bool   // the timer has expired once in this view, and the bundles were relayed
}

// renewDemand turns to the next origin if the present one was served.
func (r *PBFT) renewDemand() {
	if m := r.pool.Watched(r.demand.Mark, &r.led.At); m != r.demand.Mark {
		r.demand = demand{Mark: m}
	}
}

// relay reports whether the primary gets a second timeout, because the origin may have withheld its bundles from it.
// If so, it sends them. A primary that was not even heard gets none, so a crash is detected as early as without
// relaying. (§4.1)
func (r *PBFT) relay(out *process.Output) bool {
	primary, origin := r.group.Turn(r.view), r.demand.By
	if !r.heard || r.demand.relayed || origin == 0 || origin == r.cfg.Self || origin == primary {
		return false
	}
	r.demand.relayed = true
	if bundles := r.pool.Relay(origin, r.cfg.BatchBytes); len(bundles) > 0 {
		out.Send(primary, &Batch{By: r.cfg.Self, N: relaySlot, Batch: bundles})
	}
	return true
}

// onRelay takes in the bundles for which a backup waits.
func (r *PBFT) onRelay(m *Batch, out *process.Output) {
	if r.leads() && r.pool.AddRelayed(m.Batch, &r.led.At, r.group) {
		r.pooled(out)
	}
}
