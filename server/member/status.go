package member

import (
	"context"

	"althing/process"
)

// Name returns the name of the member.
func (m *Member) Name() string { return m.config.Name }

// ID returns the ID that clients know the member by.
func (m *Member) ID() uint64 { return m.current().host.Self.Member() }

// Status returns the current status of the member's replica, and a channel that is closed when its role, term or
// leader changes.
func (m *Member) Status() (process.Status, <-chan struct{}) { return m.current().host.Group.Status() }

// Failed is closed when the member cannot continue. Err then says why, and the member should be closed.
func (m *Member) Failed() <-chan struct{} { return m.life.Failed() }

// Err returns why the member failed, or nil.
func (m *Member) Err() error { return m.life.Err() }

// Broken is closed when the storage engine has failed. Close may then never return.
func (m *Member) Broken() <-chan struct{} { return m.current().host.Store.Stuck() }

// AwaitListed waits until the member is ready: it has caught up, and the member list shows it as started. It returns
// false if ctx ends or the member is closed first.
func (m *Member) AwaitListed(ctx context.Context) bool {
	for !m.current().host.Server.AwaitListed(ctx) {
		select {
		case <-m.config.Clock.After(m.config.Heartbeat): // The member may be restarting.
		case <-m.stopped:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// Founds reports whether this is the first start of a founding member. Other founders may be started after it.
func (m *Member) Founds() bool { return m.current().host.Founding }

// Reaches reports whether the member is connected to a quorum of the voters, and to all of them.
func (m *Member) Reaches() (quorum, all bool) {
	r := m.current()
	h := r.host
	if n := r.mode.Network(); n != nil { // One peer is enough.
		return len(n.Peers) > 0, len(n.Peers) > 0
	}
	voters := h.Store.State().Group.Voters
	connected := 0
	for _, id := range voters {
		if id == h.Self.Replica() || h.Node.Connected(id) {
			connected++
		}
	}
	return connected >= r.mode.Quorum(len(voters)), connected == len(voters)
}

// HandOver transfers the leadership of every group that this member leads, so that stopping it causes no outage. It
// does nothing if there is no other voter.
func (m *Member) HandOver(ctx context.Context) error {
	r := m.current()
	if r.closing.Load() {
		return nil
	}
	r.mode.HandOver(ctx)
	return r.host.TransferLeadership(ctx, func(process.ID) bool { return true })
}
