package node

import (
	"slices"
	"sync"
	"time"

	"althing/process"
)

// nodeHeartbeats exchanges one heartbeat with each peer that shares quiescent groups with this node, and resumes those
// groups when the peer falls silent. It runs in the turns of a group, so its heartbeats stop when the event loop hangs,
// as those of the groups would. For that reason only a node with a single event loop quiesces groups.
type nodeHeartbeats struct {
	group *Group // whose turns it uses; nil: no group quiesces

	mu    sync.Mutex
	heard map[process.ID]time.Duration

	// Owned by the event loop.
	watched map[process.ID]watchedPeer
	sentAt  time.Duration
}

type watchedPeer struct {
	groups int           // quiescent ones
	since  time.Duration // when the first of them quiesced
}

func (b *nodeHeartbeats) init(n *Node) {
	b.heard, b.watched = make(map[process.ID]time.Duration), make(map[process.ID]watchedPeer)
	if c := &n.o.Config; len(n.loops) == 1 && c.Heartbeat > 0 && c.Election.Min > 0 &&
		n.o.WireVersion >= quiesceWireVersion {
		b.group = n.loops[0].groups[0] // It is not dynamic.
	}
}

// hear records a heartbeat of a peer. Any goroutine may call it.
func (b *nodeHeartbeats) hear(from process.ID, now time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.heard[from] = now
}

func (b *nodeHeartbeats) lastHeard(id process.ID) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.heard[id]
}

// watch adds the peers of a group that has quiesced.
func (b *nodeHeartbeats) watch(peers []process.ID, now time.Duration) {
	for _, id := range peers {
		w := b.watched[id]
		if w.groups++; w.groups == 1 {
			w.since = now
			b.group.wake()
		}
		b.watched[id] = w
	}
}

// unwatch removes the peers of a group that has resumed.
func (b *nodeHeartbeats) unwatch(peers []process.ID) {
	for _, id := range peers {
		w := b.watched[id]
		w.groups--
		if b.watched[id] = w; w.groups == 0 {
			delete(b.watched, id)
		}
	}
}

// run sends the heartbeats that are due, and checks those of the peers. It may be a quarter of an interval early or
// late, so that it mostly shares the wake-ups and packets of the group's own heartbeats. It returns when it must run
// again, but no later than latest.
func (b *nodeHeartbeats) run(g *Group, latest time.Duration) time.Duration {
	if g != b.group || len(b.watched) == 0 {
		return latest
	}
	c := &g.n.o.Config
	if g.now-b.sentAt >= c.Heartbeat*3/4 {
		b.sentAt = g.now
		// The groups must resume before their election timers would have fired.
		patience := max(c.Election.Min-c.Heartbeat*3/2, 2*c.Heartbeat)
		for id, w := range b.watched {
			g.n.transport.Send(id, frameHeartbeat, 0, noPayload{})
			if silence := g.now - max(b.lastHeard(id), w.since); silence > patience {
				g.n.resumeGroupsOf(id, silence)
			}
		}
	}
	return min(latest, b.sentAt+c.Heartbeat*5/4)
}

// resumeGroupsOf ends the quiescence of the groups that include a silent peer.
func (n *Node) resumeGroupsOf(peer process.ID, silence time.Duration) {
	count := 0
	for _, g := range n.loadDynamicGroups() {
		if g.quiescent() && slices.Contains(g.quiet.peers, peer) {
			g.enqueue(func(in *inbox) { in.resume = true })
			count++
		}
	}
	// The log may be on a disk that hangs, so the loop does not wait for it.
	go n.o.Log.Info("resuming the heartbeats of idle groups: another member is silent", "peer", peer,
		"silence", silence.Round(time.Millisecond), "groups", count)
}
