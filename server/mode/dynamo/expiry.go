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

// requireRelease shuts out earlier releases once the cluster uses expiry: as peers, and from this member's data.
func (m *Mode) requireRelease() {
	if !m.objects.UsesExpiry() {
		return
	}
	m.Host.MinWireVersion.Store(objects.ExpiryWireVersion)
	if err := m.storage.AllowDeadlines(); err != nil {
		m.Host.Fail(err)
	}
}

// followUpgrade records when all members support expiry, and when it is first used.
func (m *Mode) followUpgrade(ctx context.Context) {
	h := m.Host
	for range h.Ticks(ctx, core.PollInterval) {
		m.requireRelease()
		if err := m.buckets.FollowUpgrade(ctx, h.Leads()); err != nil && ctx.Err() == nil {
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
