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

func (n *Node) newDynamicGroup(id uint32, config DynamicGroup) *Group {
	g := n.newGroup(id, config.Machine, config.Protocol)
	g.dynamic, g.deferApply = true, config.DeferApply
	return g
}

// canDeferApply reports whether committed entries need not be applied immediately.
func (g *Group) canDeferApply(es []process.Entry) bool {
	if g.deferApply == nil || g.proc.Status().Leader == g.n.o.Self {
		return false
	}
	for i := range es {
		if !g.deferApply(&es[i].Req) {
			return false
		}
	}
	return true
}

// publishStatusEarly publishes the status that a step has left, before any of its effects is carried out.
func (g *Group) publishStatusEarly() {
	if s := g.proc.Status(); s != g.published.early {
		g.published.Lock()
		g.published.early = s
		g.published.Unlock()
	}
}

// RaftStatus returns the status of a guest. It accounts for every message that the guest has sent, whereas Status may be
// a turn behind.
func (g *Group) RaftStatus() process.Status {
	g.published.Lock()
	defer g.published.Unlock()
	return g.published.early
}

// dueAfter returns when a timer ends. The heartbeats of all guests fall on the same moments, the first one early: so
// they share their packets and wake-ups.
func (g *Group) dueAfter(s process.Span) time.Duration {
	if beat := g.n.o.Config.Heartbeat; g.dynamic && beat > 0 && s == (process.Span{Min: beat, Max: beat}) {
		return (g.now + beat).Truncate(beat)
	}
	return g.now + randomDuration(s)
}

func (n *Node) loadDynamicGroups() map[uint32]*Group {
	if m := n.dynamicGroups.Load(); m != nil {
		return *m
	}
	return nil
}

// setDynamicGroup adds a guest, or removes it if g is nil.
func (n *Node) setDynamicGroup(id uint32, g *Group) {
	next := make(map[uint32]*Group)
	maps.Copy(next, n.loadDynamicGroups())
	if next[id] = g; g == nil {
		delete(next, id)
	}
	n.dynamicGroups.Store(&next)
}

// all yields the groups and the guests.
func (n *Node) all(yield func(*Group) bool) {
	for _, groups := range [...]map[uint32]*Group{n.groups, n.loadDynamicGroups()} {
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
func (n *Node) Add(id uint32, config DynamicGroup, persist func() error) error {
	if n.Group(id) != nil || id < n.o.FirstDynamicGroup || len(n.loops) == 0 {
		return fmt.Errorf("node: cannot add group %d", id)
	}
	g := n.newDynamicGroup(id, config)
	g.loop = n.loops[int(id)%len(n.loops)]
	n.log.Drop(id) // what an earlier one has left
	g.app.start(g)
	g.start()
	err := n.awaitDurable(g.startLSN)
	if err == nil {
		err = persist()
	}
	if err == nil {
		err = g.loop.do(func() {
			g.loop.groups = append(g.loop.groups, g)
			g.loop.running++
			n.setDynamicGroup(id, g)
			g.wake()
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
		case <-n.durableChanged:
		case <-n.failed:
			return n.err
		}
	}
	return n.Err()
}

// Remove stops a guest, which must not be among Options.DynamicGroups any more, and drops its records. Then its machine can
// be closed.
func (n *Node) Remove(id uint32) error {
	g := n.loadDynamicGroups()[id]
	if g == nil {
		return fmt.Errorf("node: there is no guest %d", id)
	}
	l := g.loop
	if err := l.do(func() {
		n.setDynamicGroup(id, nil)
		g.ended = true
		l.groups = slices.DeleteFunc(l.groups, func(x *Group) bool { return x == g })
		l.running--
	}); err != nil {
		return err
	}
	g.cancel()
	g.app.close() // not on the loop: the applier may be reading a state
	g.failAll(ErrClosed)
	g.transfers.wg.Wait()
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
	signal(l.wakeup)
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
