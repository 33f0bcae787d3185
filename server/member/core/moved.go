package member

import (
	"fmt"
	"slices"
	"strings"

	"althing/process"
	"althing/server/node/transport"
)

// A member that was started at a new address reaches the other members, but they still use
// its old one. Both sides log the command that corrects it.

// A move has the new peer URLs of a member whose old address is still in the member list.
type move struct {
	urls  []string // the URLs that it was started with
	looks int      // number of checks that found it unreachable
}

// elsewhere returns the peer URLs of this member if the other members use none of them.
func (m *Member) elsewhere() []string {
	was := m.id.Peers[m.id.Replica]
	here := func(u string) bool { return hostOf([]string{u}) == was }
	if was == "" || slices.ContainsFunc(m.c.PeerURLs, here) {
		return nil
	}
	return m.c.PeerURLs
}

// tellOthers returns the command that gives all members the new peer URLs of one.
func tellOthers(member uint64, urls []string) string {
	return fmt.Sprintf("etcdctl member update %x --peer-urls=%s", member, strings.Join(urls, ","))
}

// sayIfMoved warns if the other members may use an old address of this one.
func (m *Member) sayIfMoved() {
	if urls := m.elsewhere(); urls != nil {
		m.log.Warn("the other members use another address for this member than it was started with: if the old "+
			"address "+
			"no longer works, run this command", "they use", m.id.Peers[m.id.Replica], "started with", urls, "command",
			tellOthers(m.id.Member, urls))
	}
}

// noteMove records the peer URLs that another member reported; nil if the known ones are right.
func (m *Member) noteMove(id process.ID, urls []string) {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	if m.moves == nil {
		m.moves = make(map[process.ID]*move)
	}
	if delete(m.moves, id); urls != nil {
		m.moves[id] = &move{urls: urls}
	}
}

// sayIfGone warns that a member with a new address is unreachable, after three checks in a row
// found it so. The caller holds idMu.
func (m *Member) sayIfGone(p *transport.Peer) {
	moved := m.moves[p.ID]
	if moved == nil || p.Connected || p.Addr == "" {
		return
	}
	if moved.looks++; moved.looks != 3 {
		return
	}
	for _, r := range m.store.Members() {
		if process.ID(r.Replica) == p.ID {
			m.log.Warn("a member has a new address, and the others cannot reach it: run this command", "member",
				m.nameOf(&r), "they use", p.Addr, "it is at", moved.urls, "command", tellOthers(r.ID, moved.urls))
		}
	}
}
