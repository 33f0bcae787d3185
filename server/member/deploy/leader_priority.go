package deploy

import (
	"cmp"
	"context"
	"slices"

	"althing/process"
	"althing/server/member/core"
	"althing/server/zones"
)

// maxSuccessorLag is how many committed entries a member may lack and still count as caught up. Writes pause during a
// transfer until the successor has them.
const maxSuccessorLag = 4096

// FollowPriorities transfers the leadership of Group to a ready member with a higher priority, whenever there is one,
// until ctx ends.
func (h *Host) FollowPriorities(ctx context.Context) {
	origin, damper := h.Clock.Now(), zones.NewDamper(2*h.Election)
	for range h.Ticks(ctx, h.Election) {
		_, priorities := h.Store.Labels()
		if len(priorities) == 0 {
			continue
		}
		now, ready := h.Clock.Since(origin), h.readySuccessors()
		voters := h.Store.State().Group.Voters
		damper.Observe(now, voters, func(id process.ID) bool { return slices.Contains(ready, id) })
		steady := slices.DeleteFunc(ready, func(id process.ID) bool { return !damper.Steady(now, id) })
		to := priorities.Successor(h.Self.Replica(), steady)
		if to == 0 {
			continue
		}
		damper.Transferred(now, to)
		h.Log.Info("transferring the leadership to a member with a higher priority", "to", h.Names()[to])
		bounded, cancel := context.WithTimeout(ctx, core.TransferTimeout)
		_ = h.transferTo(bounded, to) // It is tried again after the hold-down time.
		cancel()
	}
}

// readySuccessors returns the voters that could take over now, the most up-to-date first; none unless this member
// leads. None of them would give the leadership away again for its disk, or lacks links to a quorum.
func (h *Host) readySuccessors() (ready []process.ID) {
	st, _ := h.Group.Status()
	if st.Leader != h.Self.Replica() {
		return nil
	}
	peers := slices.SortedStableFunc(slices.Values(h.Group.Progress()), func(a, b process.Progress) int {
		return cmp.Compare(b.Match, a.Match)
	})
	for _, p := range peers {
		caughtUp := p.Match > 0 && p.Match+maxSuccessorLag >= st.Commit
		if !p.Learner && caughtUp && h.Node.Connected(p.ID) && h.Stalls.CanLead(p.ID) && !h.Space.Low(p.ID) {
			ready = append(ready, p.ID)
		}
	}
	return ready
}

// preferredSuccessor returns the eligible ready voter with the highest priority; 0 if there is none, or if no member
// has a priority.
func (h *Host) preferredSuccessor(eligible func(process.ID) bool) process.ID {
	_, priorities := h.Store.Labels()
	if len(priorities) == 0 {
		return 0
	}
	ready := h.readySuccessors()
	slices.SortStableFunc(ready, func(a, b process.ID) int { return cmp.Compare(priorities[b], priorities[a]) })
	if i := slices.IndexFunc(ready, eligible); i >= 0 {
		return ready[i]
	}
	return 0
}
