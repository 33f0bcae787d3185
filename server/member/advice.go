package member

import (
	"maps"
	"net"
	"net/url"
	"slices"

	"althing/server/capability"
)

// mode returns the cluster's row of the capability matrix. It works before the store is open.
func (m *Member) mode() capability.Mode {
	return capability.Of(m.c.Protocol.Name, m.store != nil && m.store.Divided())
}

// target describes this member for advice.
func (m *Member) target() capability.Target {
	return capability.Target{Member: m.c.Name, Endpoint: m.another()}
}

// wayOut says what to do about this member if its data are lost.
func (m *Member) wayOut() string {
	if m.isOnly() {
		return "there is no other member, so " + m.mode().LostAll()
	}
	if m.id == nil { // Its identity is unreadable.
		return m.mode().LostData(m.target()) + "; if there is no other member, " + m.mode().LostAll()
	}
	return m.mode().LostData(m.target())
}

// isOnly reports whether this member knows that it is the only one of its cluster.
func (m *Member) isOnly() bool {
	if m.id == nil {
		return false
	}
	m.idMu.Lock()
	defer m.idMu.Unlock()
	return len(m.id.Peers) == 1 && m.id.Peers[m.id.Replica] != ""
}

// another returns a client URL of another member. A member that has lost its data knows only the others' peer
// addresses, so it assumes that they serve clients at the same port as it does. It returns "" if it cannot tell.
func (m *Member) another() string {
	if m.id == nil {
		return ""
	}
	if m.store != nil {
		for _, r := range m.store.Members() {
			if r.ID != m.id.Member && len(r.ClientURLs) > 0 {
				return r.ClientURLs[0]
			}
		}
	}
	own, err := url.Parse(m.c.ClientURLs[0])
	if err != nil || own.Port() == "" {
		return ""
	}
	m.idMu.Lock()
	defer m.idMu.Unlock()
	ownHost, _, _ := net.SplitHostPort(m.id.Peers[m.id.Replica])
	for _, id := range slices.Sorted(maps.Keys(m.id.Peers)) {
		if host, _, err := net.SplitHostPort(m.id.Peers[id]); err == nil && host != ownHost {
			return own.Scheme + "://" + net.JoinHostPort(host, own.Port())
		}
	}
	return ""
}
