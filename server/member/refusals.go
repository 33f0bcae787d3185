package member

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"althing/process"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node/transport"
)

// refusals decides whether a member exits when peers refuse it permanently. With crash faults, one peer is believed. A
// Byzantine peer must not be able to stop an honest member, so there a removal needs the mode's confirmation, and any
// other reason needs enough witnesses.
type refusals struct {
	host     *deploy.Host
	mode     deploy.Operations
	advice   *advisor
	observer *observer
	life     *core.Lifecycle
	// firstContact is set while a member without data asks whether it had some. It must not vote if one peer says so.
	firstContact atomic.Bool

	mu      sync.Mutex
	pending map[process.ID]*transport.RefusedError // the latest of each peer
}

// add implements node.Options.Refused.
func (r *refusals) add(by process.ID, why error) {
	if r.host.Protocol.Facts.Faults != process.Byzantine || r.firstContact.Load() && errors.Is(why, transport.ErrLost) {
		r.believe(by, why)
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

func (r *refusals) believe(by process.ID, why error) {
	if err := r.advice.refusal(by, why, r.observer.sawLeader.Load()); err != nil {
		r.life.Fail(err)
	}
}

// standing returns the refusals of the peers that are still members, and have not accepted a connection since.
func (r *refusals) standing() map[process.ID]*transport.RefusedError {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending) == 0 {
		return nil
	}
	unconnected := make(map[process.ID]bool)
	for _, p := range r.host.Node.Peers() {
		unconnected[p.ID] = p.Addr != "" && !p.Connected
	}
	maps.DeleteFunc(r.pending, func(id process.ID, _ *transport.RefusedError) bool { return !unconnected[id] })
	return maps.Clone(r.pending)
}

// claimRemoval reports whether a peer refuses this member as a removed one.
func (r *refusals) claimRemoval() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.standing())), func(why *transport.RefusedError) bool {
		return errors.Is(why, transport.ErrRemoved)
	})
}

// run believes a refusal of the member's data once enough peers give the same reason.
func (r *refusals) run(ctx context.Context) {
	believed := make(map[error]bool)
	for range r.host.NowAndEvery(ctx, deploy.PollInterval) {
		witnesses := make(map[error]int)
		for by, why := range r.standing() {
			reason := why.Unwrap()
			if believed[reason] || errors.Is(reason, transport.ErrRemoved) {
				continue
			}
			if witnesses[reason]++; witnesses[reason] >= r.mode.Witnesses() {
				believed[reason] = true
				r.believe(by, why)
			}
		}
	}
}
