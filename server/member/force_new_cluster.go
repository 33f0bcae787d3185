package member

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"althing/process"
	"althing/server/capability"
	"althing/server/member/core"
)

var errNoData = errors.New("--force-new-cluster needs the data of a member that has already run")

// forceNewCluster makes this member the only one of its cluster, if Config.ForceNewCluster is set and was not at the
// previous start. It runs between the opening of the store and that of the node.
func (b *bootstrap) forceNewCluster() error {
	h, can := b.host, b.advice.capabilities()
	forced := h.Self.Identity().Forced
	switch {
	case !b.config.ForceNewCluster:
		return h.Self.Update(func(id *core.Identity) bool {
			id.Forced = false
			return forced
		})
	case !process.Survives(b.mode.LogProtocol()), !can.Supports(capability.ForceNewCluster) && !forced:
		return errors.New("--force-new-cluster: " + can.Refusal(capability.ForceNewCluster, capability.Target{}))
	case h.Store.State().Index == 0:
		return fmt.Errorf("%w: %s has none yet", errNoData, h.Dir.Path)
	case forced:
		h.Log.Warn("--force-new-cluster took effect at an earlier start and is now ignored: remove the flag. " +
			"To make this member the only one again, first start it once without the flag")
		return nil
	}
	return h.Self.Update(func(id *core.Identity) bool {
		former := id.Cluster
		id.Former, id.Cluster = append(id.Former, former), rand.Uint64()|1
		id.Incarnations, id.Logs, id.Alone, id.Forced = nil, nil, true, true
		h.Log.Warn("this member continues as the only one of its cluster, with all data in its log",
			"cluster", core.Hex(id.Cluster), "before", core.Hex(former))
		return true
	})
}
