package core

import (
	"fmt"
	"slices"
	"strings"

	"althing/process"
	"althing/server/node/transport"
)

// A member that was started at a new address reaches the other members, but they still use its old one. Both sides
// log the command that corrects it.

// A move has the new peer URLs of a member whose old address is still in the member list.
type move struct {
	urls     []string // the URLs that it was started with
	failures int      // number of checks that found it unreachable
}

// moveWarningAfter is the number of failed checks after which a moved member is reported.
const moveWarningAfter = 3

// unlistedURLs returns this member's peer URLs if the other members use none of them. The caller holds self.mu.
func (p *Peers) unlistedURLs() []string {
	listed := p.self.id.Peers[p.self.id.Replica]
	if listed == "" || slices.ContainsFunc(p.o.URLs, func(u string) bool { return HostOf(u) == listed }) {
		return nil
	}
	return p.o.URLs
}

// updateCommand returns the command that gives all members the new peer URLs of one.
func updateCommand(member uint64, urls []string) string {
	return fmt.Sprintf("etcdctl member update %x --peer-urls=%s", member, strings.Join(urls, ","))
}

// WarnIfMoved warns if the other members may use an old address of this one.
func (p *Peers) WarnIfMoved() {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	if id, urls := p.self.id, p.unlistedURLs(); urls != nil {
		p.o.Log.Warn("the other members use another address for this member than it was started with: if the old "+
			"address no longer works, run this command", "they use", id.Peers[id.Replica], "started with", urls,
			"command", updateCommand(id.Member, urls))
	}
}

// onMove records the peer URLs that another member reported; nil if the listed ones are right.
func (p *Peers) onMove(id process.ID, urls []string) {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	if delete(p.moves, id); urls != nil {
		p.moves[id] = &move{urls: urls}
	}
}

// warnIfUnreachable warns once that a member with a new address is unreachable. The caller holds self.mu.
func (p *Peers) warnIfUnreachable(peer *transport.Peer) {
	moved := p.moves[peer.ID]
	if moved == nil || peer.Connected || peer.Addr == "" {
		return
	}
	if moved.failures++; moved.failures != moveWarningAfter {
		return
	}
	for _, r := range p.o.Membership.Members() {
		if r.Replica == peer.ID {
			p.o.Log.Warn("a member has a new address, and the others cannot reach it: run this command", "member",
				r.Name, "they use", peer.Addr, "it is at", moved.urls, "command", updateCommand(r.ID, moved.urls))
		}
	}
}
