package dynamo

import (
	"context"

	"althing/process"
	"althing/server/member/core"
	"althing/server/objects"
)

// releases returns the wire versions of the other members.
func (m *Mode) releases() (all []objects.Release) {
	h := m.Host
	versions := h.WireVersions()
	members := h.Store.Members()
	if len(members) == 0 { // A new member has yet to receive the list.
		return []objects.Release{{Member: h.Name, WireVersion: -1}}
	}
	for _, r := range members {
		version, ok := versions[process.ID(r.Replica)]
		if !ok {
			version = -1
		}
		if process.ID(r.Replica) != h.Self.Replica() {
			all = append(all, objects.Release{Member: h.NameOf(&r), WireVersion: version})
		}
	}
	return all
}

// followUpgrade records when all members support expiry, and shuts out earlier releases once it is used.
func (m *Mode) followUpgrade(ctx context.Context) {
	h := m.Host
	for range h.Ticks(ctx, core.PollInterval) {
		used, err := m.buckets.FollowUpgrade(ctx, h.Leads())
		if used {
			h.MinWireVersion.Store(objects.ExpiryWireVersion)
		}
		if err != nil && ctx.Err() == nil {
			h.Log.Debug("could not record the state of expiry; retrying every second", "error", err)
		}
	}
}

// sweep reclaims the space of expired keys.
func (m *Mode) sweep(ctx context.Context) {
	h := m.Host
	sweeper := objects.NewSweeper(m.objects, h.Log)
	for range h.Ticks(ctx, core.PollInterval) {
		if err := sweeper.Sweep(ctx); err != nil && ctx.Err() == nil {
			h.Log.Warn("could not look for expired keys; retrying every second", "error", err)
		}
	}
}
