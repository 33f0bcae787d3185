package ranges

import (
	"slices"
	"time"

	"althing/process"
)

// links is what a node knows about the network. Raft keeps a leader that reaches a quorum of its own group, so two
// leaders may be partitioned from each other indefinitely. Their packets then go through a common neighbor.
type links struct {
	peers            []peerLink   // by ID
	heard            []process.ID // members whose packets arrived directly, as of the last link reports
	neighbors        []process.ID // members with a link that works in both directions, likewise
	metaLeaderSeenAt time.Duration
}

// A peerLink is the state of the direct link to another member.
type peerLink struct {
	id    process.ID
	until time.Duration // when it counts as silent
	// relayedUntil is when the next relayed packet of the peer starts a new episode, which is logged.
	relayedUntil time.Duration
	// The peer's last link report. A peer of release 0.2 sends none: it is assumed to hear this member, and relays
	// nothing.
	linkReport
}

// A linkReport tells a member about the links of its sender. It is never relayed.
type linkReport struct {
	unheard   bool // the sender receives nothing directly from the recipient
	neighbors []process.ID
}

// linkTimeout is how long a link may carry nothing before it counts as cut. One lost link report does not exceed it.
func (n *Node) linkTimeout() time.Duration { return 5 * n.ElectionTimeout / 2 }

func (l *links) find(id process.ID) (int, bool) {
	return slices.BinarySearchFunc(l.peers, id, func(p peerLink, id process.ID) int { return int(p.id) - int(id) })
}

// peer returns the link to a member, which is silent at first.
func (l *links) peer(id process.ID) *peerLink {
	i, ok := l.find(id)
	if !ok {
		l.peers = slices.Insert(l.peers, i, peerLink{id: id})
	}
	return &l.peers[i]
}

// noteLink records that a packet has arrived directly from a member.
func (n *Node) noteLink(from process.ID, b *linkReport) {
	p := n.links.peer(from)
	if p.until = n.now + n.linkTimeout(); b != nil {
		p.linkReport = *b
	}
}

// noteRelayed records that a packet of a member has arrived through a relay. The recipient logs this, because a sender
// also tries a relay for a member that has just crashed.
func (n *Node) noteRelayed(origin, via process.ID) {
	p := n.links.peer(origin)
	if n.now >= p.relayedUntil {
		n.log("the packets of another member arrive through a relay", "peer", origin, "via", via)
	}
	p.relayedUntil = n.now + n.linkTimeout()
}

// linked reports whether the direct link to a member works in both directions.
func (n *Node) linked(id process.ID) bool {
	i, ok := n.links.find(id)
	return ok && n.links.peers[i].until > n.now && !n.links.peers[i].unheard && n.host.Connected(id)
}

// nextHop returns the member to which a packet for another is sent; 0 if there is no path. One relay is enough: a
// member without a link to the meta group's leader hands over its groups, so all leaders have that neighbor in common.
func (n *Node) nextHop(to process.ID) process.ID {
	if n.linked(to) {
		return to
	}
	for i := range n.links.peers {
		if p := &n.links.peers[i]; slices.Contains(p.neighbors, to) && n.linked(p.id) && n.host.Relays(p.id) {
			return p.id
		}
	}
	if n.host.Connected(to) {
		return to
	}
	return 0
}

// reaches reports whether a member is this one, or there is a path to it.
func (n *Node) reaches(node process.ID) bool {
	return node == n.Self || node != 0 && n.nextHop(node) != 0
}

// transmit sends a packet directly or through a relay.
func (n *Node) transmit(to process.ID, p *Packet) {
	hop := n.nextHop(to)
	if hop == 0 || hop == to {
		n.host.Send(to, p)
		return
	}
	if p.links != nil { // It probes the direct link, which would otherwise stay silent after it has healed.
		n.host.Send(to, &Packet{health: p.health, links: p.links})
	}
	p.links, p.origin, p.target = nil, n.Self, to
	n.host.Send(hop, p)
}

// relay forwards a packet of another member over the direct link, so that it cannot loop.
func (n *Node) relay(p *Packet) {
	if n.host.Relays(p.target) {
		n.host.Send(p.target, p)
	}
}

// surveyLinks updates what link reports say, and reports whether it has changed.
func (n *Node) surveyLinks() (changed bool) {
	l := &n.links
	var heard, neighbors []process.ID
	for i := range l.peers {
		p := &l.peers[i]
		if p.until > n.now {
			heard = append(heard, p.id)
		}
		if n.linked(p.id) && n.host.Relays(p.id) {
			neighbors = append(neighbors, p.id)
		}
	}
	changed = !slices.Equal(heard, l.heard) || !slices.Equal(neighbors, l.neighbors)
	l.heard, l.neighbors = heard, neighbors
	if leader := n.meta.Leader; leader == n.Self || n.linked(leader) {
		l.metaLeaderSeenAt = n.now
	}
	return changed
}

// linkReportFor returns the link report for a member; nil if that could not decode one.
func (n *Node) linkReportFor(to process.ID) *linkReport {
	if !n.host.Relays(to) {
		return nil
	}
	return &linkReport{unheard: !slices.Contains(n.links.heard, to), neighbors: n.links.neighbors}
}
