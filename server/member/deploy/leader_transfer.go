package deploy

import (
	"context"

	"althing/process"
)

// TransferLeadership makes an eligible voter the leader of Group: the one with the highest priority, and then the most
// up-to-date. One with a slow disk is the last choice. It does nothing if this member does not lead, or if no such
// voter is connected.
func (h *Host) TransferLeadership(ctx context.Context, eligible func(process.ID) bool) error {
	to := h.preferredSuccessor(eligible)
	if to == 0 {
		to = h.Replica().Successor(eligible, h.Stalls.Unfit)
	}
	if to == 0 {
		return nil
	}
	return h.transferTo(ctx, to)
}

func (h *Host) transferTo(ctx context.Context, to process.ID) error {
	if !h.Stalls.Degraded() { // The checkpoint would wait for the disk. Without it, leases only last longer.
		h.Server.BeforeHandOver(ctx)
	}
	return h.Replica().TransferTo(ctx, to)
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
