package member

import (
	"context"
	"errors"
	"fmt"

	"althing/process"
	"althing/server/capability"
)

var errNoData = errors.New("--force-new-cluster needs the data of a member that has already run")

// forceNewCluster makes this member the only one of its cluster, if Config.ForceNewCluster is set and was not at the
// previous start, or if a start that did so was interrupted. It runs between the opening of the store and that of the
// node.
func (b *bootstrap) forceNewCluster(ctx context.Context) error {
	h, can := b.host, b.advice.capabilities()
	id := h.Self.Identity()
	switch forced := id.Forced; {
	case id.Alone:
		return b.mode.ContinueAlone(b.recordFlag)
	case !b.config.ForceNewCluster:
		return b.recordFlag()
	case !process.Survives(b.mode.LogProtocol()), !can.Supports(capability.ForceNewCluster) && !forced:
		return errors.New("--force-new-cluster: " + can.Refusal(capability.ForceNewCluster, capability.Target{}))
	case h.Store.State().Index == 0:
		return fmt.Errorf("%w: %s has none yet", errNoData, h.Dir.Path)
	case forced:
		h.Log.Warn("--force-new-cluster took effect at an earlier start and is now ignored: remove the flag. " +
			"To make this member the only one again, first start it once without the flag")
		return nil
	}
	if err := b.verifyStore(ctx); err != nil {
		return fmt.Errorf("--force-new-cluster: %w. Nothing was changed", err)
	}
	return b.mode.ContinueAlone(b.leaveCluster)
}

// verifyStore looks for damage while the member can still return to its cluster. Afterwards no peer could repair it.
func (b *bootstrap) verifyStore(ctx context.Context) error {
	h := b.host
	if err := h.Repairs.Marked(storeDir); err != nil {
		return err
	}
	h.Log.Info("checking the files of the store")
	return h.Store.Verify(ctx, 0)
}

func (b *bootstrap) recordFlag() error { return b.host.Self.SetForced(b.config.ForceNewCluster) }

func (b *bootstrap) leaveCluster() error { return b.host.Self.LeaveCluster(b.host.Log) }
