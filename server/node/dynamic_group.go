package node

import (
	"encoding"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/process"
)

// A DynamicGroup is a group that comes and goes while the node runs. Its requests are submitted in the order in which they are
// made, whatever their sizes. After a restart it applies nothing before it has heard from a leader.
type DynamicGroup struct {
	Machine  process.Machine
	Protocol process.Protocol
	// DeferApply reports whether a follower may apply a request up to a heartbeat late, together with later ones. A read
	// at the follower ends the wait. Nil: none may.
	DeferApply func(*process.Request) bool
}

func (n *Node) newGuest(id uint32, guest DynamicGroup) *Group {
	g := n.newGroup(id, guest.Machine, guest.Protocol)
	g.guest, g.patient = true, guest.DeferApply
	return g
}

// mayWait reports whether committed entries need not be applied immediately.
func (g *Group) mayWait(es []process.Entry) bool {
	if g.patient == nil || g.proc.Status().Leader == g.n.o.Self {
		return false
	}
	for i := range es {
		if !g.patient(&es[i].Req) {
			return false
		}
	}
	return true
}

// foretell publishes the status that a step has left, before any of its effects is carried out.
func (g *Group) foretell() {
	if s := g.proc.Status(); s != g.seen.foretold {
		g.seen.Lock()
		g.seen.foretold = s
		g.seen.Unlock()
	}
}

// RaftStatus returns the status of a guest. It accounts for every message that the guest has sent, whereas Status may be
// a turn behind.
func (g *Group) RaftStatus() process.Status {
	g.seen.Lock()
	defer g.seen.Unlock()
	return g.seen.foretold
}

// dueAfter returns when a timer ends. The heartbeats of all guests fall on the same moments, the first one early: so
// they share their packets and wake-ups.
func (g *Group) dueAfter(s process.Span) time.Duration {
	if beat := g.n.o.Config.Heartbeat; g.guest && beat > 0 && s == (process.Span{Min: beat, Max: beat}) {
		return (g.now + beat).Truncate(beat)
	}
	return g.now + draw(s)
}

func (n *Node) guestsNow() map[uint32]*Group {
	if m := n.guests.Load(); m != nil {
		return *m
	}
	return nil
}

// setGuest adds a guest, or removes it if g is nil.
func (n *Node) setGuest(id uint32, g *Group) {
	next := make(map[uint32]*Group)
	maps.Copy(next, n.guestsNow())
	if next[id] = g; g == nil {
		delete(next, id)
	}
	n.guests.Store(&next)
}

// all yields the groups and the guests.
func (n *Node) all(yield func(*Group) bool) {
	for _, groups := range [...]map[uint32]*Group{n.groups, n.guestsNow()} {
		for _, g := range groups {
			if !yield(g) {
				return
			}
		}
	}
}

// Add starts a guest that has never run here. When its first records are durable, Add calls born, which has to record
// durably that the guest is among Options.DynamicGroups from now on. Only then does it take part. Calls of Add, Remove and
// Close must not overlap, and the node must have one of Options.Groups.
func (n *Node) Add(id uint32, guest DynamicGroup, born func() error) error {
	if n.Group(id) != nil || id < n.o.FirstDynamicGroup || len(n.loops) == 0 {
		return fmt.Errorf("node: cannot add group %d", id)
	}
	g := n.newGuest(id, guest)
	g.loop = n.loops[int(id)%len(n.loops)]
	n.log.Drop(id) // what an earlier one has left
	g.app.start(g)
	g.begin()
	err := n.awaitDurable(g.born)
	if err == nil {
		err = born()
	}
	if err == nil {
		err = g.loop.do(func() {
			g.loop.groups = append(g.loop.groups, g)
			g.loop.left++
			n.setGuest(id, g)
			g.rouse()
		})
	}
	if err != nil && n.Group(id) == nil {
		g.app.close()
	}
	return err
}

// awaitDurable waits until the log has made a record durable.
func (n *Node) awaitDurable(lsn uint64) error {
	for n.durable.Load() < lsn {
		select {
		case <-n.grown:
		case <-n.failed:
			return n.err
		}
	}
	return n.Err()
}

// Remove stops a guest, which must not be among Options.DynamicGroups any more, and drops its records. Then its machine can
// be closed.
func (n *Node) Remove(id uint32) error {
	g := n.guestsNow()[id]
	if g == nil {
		return fmt.Errorf("node: there is no guest %d", id)
	}
	l := g.loop
	if err := l.do(func() {
		n.setGuest(id, nil)
		g.ended = true
		l.groups = slices.DeleteFunc(l.groups, func(x *Group) bool { return x == g })
		l.left--
	}); err != nil {
		return err
	}
	g.cancel()
	g.app.close() // not on the loop: the applier may be reading a state
	g.failAll(ErrClosed)
	g.sending.wg.Wait()
	n.log.Drop(id)
	n.log.Flush()
	return nil
}

// do has the loop call f between two rounds, and waits for it.
func (l *loop) do(f func()) error {
	done := make(chan struct{})
	l.mu.Lock()
	l.tasks = append(l.tasks, func() { f(); close(done) })
	l.mu.Unlock()
	signal(l.wake)
	select {
	case <-done:
		return nil
	case <-l.n.failed:
		return l.n.err
	}
}

// Note sends something to Options.OnNote of another member. It may be lost. Other traffic overtakes a bulky note.
func (n *Node) Note(to process.ID, note encoding.BinaryAppender, bulky bool) {
	if bulky {
		n.transport.SendBulk(to, frameNote, 0, note)
	} else {
		n.transport.Send(to, frameNote, 0, note)
	}
}
