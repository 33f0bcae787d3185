package core

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
	"althing/server/node/transport"
)

// Refusals decides whether a member believes peers that refuse it permanently. With crash faults, one peer is believed.
// A Byzantine peer must not be able to stop an honest member, so there the caller confirms a removal, and any other
// reason needs enough witnesses.
type Refusals struct {
	Peers     *Peers
	Byzantine bool
	// Witnesses returns f+1.
	Witnesses func() int
	// Believe is called with a refusal that counts.
	Believe func(by process.ID, why error)
	// FirstContact is set while a member without data asks whether it had some. It must not vote if one peer says so.
	FirstContact atomic.Bool

	mu      sync.Mutex
	pending map[process.ID]*transport.RefusedError // the latest of each peer
}

// Add implements node.Options.Refused.
func (r *Refusals) Add(by process.ID, why error) {
	if !r.Byzantine || r.FirstContact.Load() && errors.Is(why, transport.ErrLost) {
		r.Believe(by, why)
		return
	}
	// Only answers to this member's own connections count. A peer that connects can claim to be any replica.
	if answer := new(transport.RefusedError); errors.As(why, &answer) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.pending == nil {
			r.pending = make(map[process.ID]*transport.RefusedError)
		}
		r.pending[by] = answer
	}
}

// standing returns the refusals of the peers that are still members, and have not accepted a connection since.
func (r *Refusals) standing() map[process.ID]*transport.RefusedError {
	n := r.Peers.Node()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending) == 0 {
		return nil
	}
	unconnected := make(map[process.ID]bool)
	for _, p := range n.Peers() {
		unconnected[p.ID] = p.Addr != "" && !p.Connected
	}
	maps.DeleteFunc(r.pending, func(id process.ID, _ *transport.RefusedError) bool { return !unconnected[id] })
	return maps.Clone(r.pending)
}

// ClaimRemoval reports whether a Byzantine peer refuses this member as a removed one.
func (r *Refusals) ClaimRemoval() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.standing())), func(why *transport.RefusedError) bool {
		return errors.Is(why, transport.ErrRemoved)
	})
}

// Run believes a refusal of the member's data once enough peers give the same reason. It follows Peers.Connect.
func (r *Refusals) Run(ctx context.Context) {
	believed := make(map[error]bool)
	for range r.Peers.o.NowAndEvery(ctx, PollInterval) {
		witnesses := make(map[error]int)
		for by, why := range r.standing() {
			reason := why.Unwrap()
			if believed[reason] || errors.Is(reason, transport.ErrRemoved) {
				continue
			}
			if witnesses[reason]++; witnesses[reason] >= r.Witnesses() {
				believed[reason] = true
				r.Believe(by, why)
			}
		}
	}
}
