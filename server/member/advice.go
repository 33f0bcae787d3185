package member

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"slices"
	"time"

	"althing/server/capability"
)

// mode returns the cluster's row of the capability matrix. It works before the store is open.
func (m *Member) mode() capability.Mode {
	return capability.Of(m.c.Protocol.Name, m.store != nil && m.store.Sharded())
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

// probeTimeout bounds the connection attempt that shows whether a client URL is worth recommending.
const probeTimeout = 500 * time.Millisecond

// another returns a client URL of another member, or "" if it knows none.
func (m *Member) another() string { return firstListening(m.otherClientURLs()) }

// firstListening returns the first URL that accepts connections, or else the first one.
func firstListening(urls []string) string {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err != nil {
			continue
		}
		if conn, err := net.DialTimeout("tcp", u.Host, probeTimeout); err == nil {
			_ = conn.Close() // Nothing was sent.
			return raw
		}
	}
	return cmp.Or(urls...)
}

// otherClientURLs returns where the other members may serve clients. A member that has lost its data knows only the
// founders' peer addresses, some of which may be outdated, and assumes that they use the same client port as it does.
func (m *Member) otherClientURLs() (urls []string) {
	if m.id == nil {
		return nil
	}
	if m.store != nil {
		for _, r := range m.store.Members() {
			if r.ID != m.id.Member && len(r.ClientURLs) > 0 {
				urls = append(urls, r.ClientURLs[0])
			}
		}
	}
	own, err := url.Parse(m.c.ClientURLs[0])
	if len(urls) > 0 || err != nil || own.Port() == "" {
		return urls
	}
	m.idMu.Lock()
	defer m.idMu.Unlock()
	ownHost, _, _ := net.SplitHostPort(m.id.Peers[m.id.Replica])
	for _, id := range slices.Sorted(maps.Keys(m.id.Peers)) {
		if host, _, err := net.SplitHostPort(m.id.Peers[id]); err == nil && host != ownHost {
			urls = append(urls, own.Scheme+"://"+net.JoinHostPort(host, own.Port()))
		}
	}
	return urls
}
