package node

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"althing/process"
)

// An idle dynamic group quiesces: its replicas suspend their timers, and one heartbeat between two nodes stands for
// those of all their quiescent groups (see nodeHeartbeats). The leader sends frameQuiesce. A replica resumes before any
// step, and when it cannot quiesce or has resumed, it sends frameResume. Those frames are lost only with their
// connection, so all groups resume when a connection ends. They also resume when a peer's heartbeats stop. The timers
// then run from the last of these, so a failure is noticed as soon as without quiescence.
//
// Only timers are affected. A read still needs a round of the protocol's own heartbeats.

const (
	// quiesceWireVersion is the first wire version whose members understand frameQuiesce.
	quiesceWireVersion = 8
	// maxQuiescence bounds how long replicas can disagree about their quiescence, for example after a frameResume was
	// dropped from a full send buffer.
	maxQuiescence = time.Minute
)

// quiescence is the state of one group. The event loop owns it.
type quiescence struct {
	proc  process.Quiescer // nil: the group never quiesces
	since time.Duration    // 0: the group is not quiescent
	peers []process.ID     // those that it exchanges no heartbeats with

	status   process.Status // as of activeAt
	activeAt time.Duration  // of the last request, change of status or resumption
}

// quiesceRequest is the payload of frameQuiesce. Later releases may append to it.
type quiesceRequest struct {
	from          process.ID // not encoded
	epoch, commit uint64
}

func (q *quiesceRequest) AppendBinary(b []byte) ([]byte, error) {
	return binary.AppendUvarint(binary.AppendUvarint(b, q.epoch), q.commit), nil
}

func decodeQuiesceRequest(from process.ID, b []byte) (*quiesceRequest, error) {
	d := newFrameDecoder(b)
	q := &quiesceRequest{from: from, epoch: d.Uint(), commit: d.Uint()}
	if d.Bad {
		return nil, errFrame
	}
	return q, nil
}

// noPayload is that of a frame whose kind says everything.
type noPayload struct{}

func (noPayload) AppendBinary(b []byte) ([]byte, error) { return b, nil }

func (g *Group) quiescent() bool { return g.quiet.since != 0 }

// resumeAll ends the quiescence of all groups. Any goroutine may call it.
func (n *Node) resumeAll() {
	for _, g := range n.loadDynamicGroups() {
		g.enqueue(func(in *inbox) { in.resume = true })
	}
}

// resumeIfAsked starts a turn.
func (g *Group) resumeIfAsked(in *inbox) {
	if g.quiescent() && (in.resume || in.quiesce != nil || len(in.calls) > 0 ||
		g.now >= g.quiet.since+maxQuiescence) {
		g.resume()
	}
}

// quiesceIfIdle ends a turn.
func (g *Group) quiesceIfIdle(in *inbox) {
	q := &g.quiet
	if request := in.quiesce; request != nil {
		// The order of the request and the reason to resume is unknown, so the reason wins.
		if in.resume || !g.follows(request) || !g.idle() {
			g.n.transport.Send(request.from, frameResume, g.id, noPayload{})
			return
		}
		g.quiesce()
	}
	if q.proc == nil || g.quiescent() {
		return
	}
	s := g.proc.Status()
	if s != q.status {
		q.status, q.activeAt = s, g.now
	}
	if s.Leader != g.n.o.Self || g.now-q.activeAt < g.n.o.Config.Election.Min || !g.idle() ||
		slices.ContainsFunc(q.peers, func(id process.ID) bool { return g.n.WireVersion(id) < quiesceWireVersion }) {
		return
	}
	g.quiesce()
	for _, id := range q.peers {
		if !g.n.transport.Send(id, frameQuiesce, g.id, &quiesceRequest{epoch: s.Epoch, commit: s.Commit}) {
			g.resume()
			return
		}
	}
}

// follows reports whether this replica has the state that the sender of a request takes it to have.
func (g *Group) follows(request *quiesceRequest) bool {
	s := g.proc.Status()
	return s.Leader == request.from && s.Epoch == request.epoch && s.Commit == request.commit
}

// idle reports whether the group could quiesce, and if so sets its peers. It must not be quiescent.
func (g *Group) idle() (idle bool) {
	q := &g.quiet
	if q.proc != nil && g.n.beats.group != nil && g.req.idle() && g.held.awaitedLSN() == 0 {
		q.peers, idle = q.proc.Idle(q.peers[:0])
	}
	return idle
}

func (g *Group) quiesce() {
	g.published.at = g.now - tick // The progress must be current, because it is not published again.
	g.publish()
	g.quiet.since = g.now
	g.n.beats.watch(g.quiet.peers, g.now)
}

// resume ends the quiescence, here and at the peers.
func (g *Group) resume() {
	q, beats, now := &g.quiet, &g.n.beats, g.now
	type contact struct {
		id    process.ID
		heard time.Duration
	}
	contacts, oldest := make([]contact, len(q.peers)), now
	for i, id := range q.peers {
		contacts[i] = contact{id, min(max(beats.lastHeard(id), q.since), now)}
		oldest = min(oldest, contacts[i].heard)
		g.n.transport.Send(id, frameResume, g.id, noPayload{})
	}
	beats.unwatch(q.peers)
	for t, at := range g.timers { // The timers stood still while all peers were heard.
		if at != 0 {
			g.timers[t] += oldest - q.since
		}
	}
	q.since, q.activeAt = 0, now
	slices.SortFunc(contacts, func(a, b contact) int { return cmp.Compare(a.heard, b.heard) })
	for _, c := range contacts {
		g.now = c.heard
		q.proc.Resume(c.id, c.heard, &g.out)
		g.runEffects()
	}
	g.now = now
	for t, at := range g.timers { // An overdue timer is no sign of overload here; see Hooks.Late.
		if at != 0 {
			g.timers[t] = max(at, now)
		}
	}
}
