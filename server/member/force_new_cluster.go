package member

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"althing/process"
	"althing/server/capability"
	"althing/server/kv"
)

// A lineage lists the clusters that a directory belonged to before its member
// continued alone. The cluster gets a new ID then. The other members still have the
// old one, so their messages are refused, with the reason.
type lineage struct {
	Former []uint64 `json:"former,omitempty"`
	// Alone says that the log has yet to be told that this member goes on alone.
	Alone bool `json:"alone,omitempty"`
	// Forced says that the last start was with Config.ForceNewCluster. A flag that
	// is left in a service file must not remove those that have joined since.
	Forced bool `json:"forced,omitempty"`
}

// force makes this member the only one of its cluster, if it was started with
// Config.ForceNewCluster, and was not at the previous start.
func (m *Member) force(id *identity) error {
	c := &m.c
	switch {
	case !c.ForceNewCluster:
		if !id.Forced {
			return nil
		}
		id.Forced = false
		return id.save(c.Dir)
	case !process.Survives(c.agreement()), m.store.Sharded() && !id.Forced: // It may lack some of the ranges.
		return errors.New("--force-new-cluster: " + m.mode().Refusal(capability.ForceNewCluster, capability.Target{}))
	case m.store.State().Index == 0:
		return fmt.Errorf("%w: %s has none yet", errNoData, c.Dir)
	case id.Forced:
		m.log.Warn("--force-new-cluster took effect at an earlier start and is now ignored: remove the flag. " +
			"To make this member the only one again, first start it once without the flag")
		return nil
	}
	id.Former, id.Cluster = append(id.Former, id.Cluster), rand.Uint64()|1
	id.Incarnations, id.Logs, id.Alone, id.Forced = nil, nil, true, true
	m.log.Warn("this member continues as the only one of its cluster, with all data in its log",
		"cluster", hex(id.Cluster), "before", hex(id.Former[len(id.Former)-1]))
	return id.save(c.Dir)
}

var errNoData = errors.New("--force-new-cluster needs the data of a member that has already run")

// formerChannels are those of the clusters that this one has left behind.
func (id *identity) formerChannels() (all []uint64) {
	for _, cluster := range id.Former {
		before := *id
		before.Cluster = cluster
		all = append(all, before.channel())
	}
	return all
}

// wasRemoved reports whether a replica was in the group, as the store knows it,
// and is not any more.
func (m *Member) wasRemoved(id process.ID) bool {
	members := m.store.Members()
	_, here := slices.BinarySearchFunc(members, uint16(id), func(r kv.Member, id uint16) int {
		return cmp.Compare(r.Replica, id)
	})
	return !here && len(members) > 0 && id <= m.store.LastReplica() && !m.regrouping.Load()
}
