package deploy

import (
	"context"
	"encoding/binary"
	"fmt"

	"althing/process"
)

// TransferLeadership makes the most up-to-date eligible voter the leader of Group. One with a slow disk is the last
// choice. It does nothing if this member does not lead, or if no such voter is connected.
func (h *Host) TransferLeadership(ctx context.Context, eligible func(process.ID) bool) error {
	if !h.Leads() {
		return nil
	}
	up := make(map[process.ID]bool)
	for _, p := range h.Node.Peers() {
		up[p.ID] = p.Connected
	}
	var to process.Progress
	for _, p := range h.Group.Progress() {
		if !p.Learner && up[p.ID] && eligible(p.ID) && (to.ID == 0 || h.betterLeader(p, to)) {
			to = p
		}
	}
	if to.ID == 0 {
		return nil
	}
	if !h.Stalls.Degraded() { // The checkpoint would wait for the disk. Without it, leases only last longer.
		h.Server.BeforeHandOver(ctx)
	}
	_, err := h.Group.Do(ctx, process.Transfer, binary.AppendUvarint(nil, uint64(to.ID)))
	for err == nil {
		st, changed := h.Group.Status()
		if st.Leader != h.Self.Replica() {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("transfer the leadership to replica %d: %w", to.ID, err)
	}
	return nil
}

func (h *Host) betterLeader(a, b process.Progress) bool {
	if unfit := h.Stalls.Unfit(b.ID); unfit != h.Stalls.Unfit(a.ID) {
		return unfit
	}
	return a.Match > b.Match
}

// LeaveSlowDisk is TransferLeadership to a member whose disk is neither slow nor nearly full.
func (h *Host) LeaveSlowDisk(ctx context.Context) error {
	return h.TransferLeadership(ctx, func(id process.ID) bool {
		return id != h.Self.Replica() && !h.Stalls.Unfit(id) && !h.Space.Low(id)
	})
}

// LeaveFullDisk is TransferLeadership to a member whose disk is not nearly full.
func (h *Host) LeaveFullDisk(ctx context.Context) error {
	return h.TransferLeadership(ctx, func(id process.ID) bool { return !h.Space.Low(id) })
}
