package core

import (
	"log/slog"
	"math/rand/v2"
)

// A Lineage records forced new clusters. Each gets a new cluster ID. The other members still have an old one, so their
// connections are refused, with the reason.
type Lineage struct {
	Former []uint64 `json:"former,omitempty"`
	// Alone means that the log does not yet record that this member continues alone.
	Alone bool `json:"alone,omitempty"`
	// Forced means that the last start forced a new cluster. A flag that is left in a service file must not remove the
	// members that have joined since.
	Forced bool `json:"forced,omitempty"`
}

// SetForced records whether this start was told to force a new cluster.
func (s *Self) SetForced(forced bool) error {
	return s.Update(func(id *Identity) bool {
		was := id.Forced
		id.Forced = forced
		return forced != was
	})
}

// LeaveCluster gives the member a new cluster ID. From then on, it cannot return to the old cluster.
func (s *Self) LeaveCluster(log *slog.Logger) error {
	return s.Update(func(id *Identity) bool {
		former := id.Cluster
		id.Former, id.Cluster = append(id.Former, former), rand.Uint64()|1
		id.Incarnations, id.Logs, id.Alone, id.Forced = nil, nil, true, true
		log.Warn("this member continues as the only one of its cluster, with all data in its log",
			"cluster", Hex(id.Cluster), "before", Hex(former))
		return true
	})
}

// formerChannels returns the channels of the clusters in the lineage.
func (id *Identity) formerChannels() (all []uint64) {
	for _, cluster := range id.Former {
		before := *id
		before.Cluster = cluster
		all = append(all, before.channel())
	}
	return all
}
