package member

import "context"

// AwaitListed waits until the member is ready: it has caught up, and the member list shows it as started. It returns
// false if ctx ends or the member is closed first.
func (m *Member) AwaitListed(ctx context.Context) bool { return m.server.AwaitListed(ctx) }

// Founds reports whether this is the first start of a founding member. Other founders may be started after it.
func (m *Member) Founds() bool { return m.founds }

// Reaches reports whether the member is connected to a quorum of the voters, and to all of them. The quorum is a
// majority, or all but f with Byzantine fault tolerance.
func (m *Member) Reaches() (quorum, all bool) {
	voters := m.store.State().Group.Voters
	connected := 0
	for _, id := range voters {
		if id == m.id.Replica || m.node.Connected(id) {
			connected++
		}
	}
	need := len(voters)/2 + 1
	if byzantine(m.c.Protocol) {
		need = len(voters) - (len(voters)-1)/3
	}
	return connected >= need, connected == len(voters)
}
