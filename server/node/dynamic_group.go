package node

import (
	"encoding"
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/process"
)

// A DynamicGroup is a group that is added and removed while the node runs. Its requests are submitted in their original
// order, whatever their sizes. After a restart it applies nothing until it has heard from a leader. If its process
// is a process.Quiescer, it exchanges no heartbeats while it is idle.
type DynamicGroup struct {
	Machine  process.Machine
	Protocol process.Protocol
	// DeferApply reports whether a follower may apply a request up to a heartbeat late, together with later ones. A
	// read at the follower ends the wait. Nil: none may.
	DeferApply func(*process.Request) bool
}

func (n *Node) newDynamicGroup(id uint32, config DynamicGroup) *Group {
	g := n.newGroup(id, config.Machine, config.Protocol)
	g.dynamic, g.deferApply = true, config.DeferApply
	g.quiet.proc, _ = g.proc.(process.Quiescer)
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

// RaftStatus returns the status of a dynamic group. It reflects every message that the group has sent, whereas Status
// may be one turn behind.
func (g *Group) RaftStatus() process.Status {
	g.published.Lock()
	defer g.published.Unlock()
	return g.published.early
}

// dueAfter returns when a timer fires. The heartbeats of all dynamic groups are aligned, by shortening the first
// interval, so that they share packets and wake-ups.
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

// setDynamicGroup adds a dynamic group, or removes it if g is nil.
func (n *Node) setDynamicGroup(id uint32, g *Group) {
	next := make(map[uint32]*Group)
	maps.Copy(next, n.loadDynamicGroups())
	if next[id] = g; g == nil {
		delete(next, id)
	}
	n.dynamicGroups.Store(&next)
}

// all yields the groups and the dynamic groups.
func (n *Node) all(yield func(*Group) bool) {
	for _, groups := range [...]map[uint32]*Group{n.groups, n.loadDynamicGroups()} {
		for _, g := range groups {
			if !yield(g) {
				return
			}
		}
	}
}

// Add starts a dynamic group that has never run on this node. Once its first records are durable, Add calls persist,
// which must durably record that the group belongs in Options.DynamicGroups. Only then does the group participate.
// Calls of Add, Remove and Close must not overlap, and Options.Groups must not be empty.
func (n *Node) Add(id uint32, config DynamicGroup, persist func() error) error {
	if n.Group(id) != nil || id < n.o.FirstDynamicGroup || len(n.loops) == 0 {
		return fmt.Errorf("node: cannot add group %d", id)
	}
	g := n.newDynamicGroup(id, config)
	g.loop = n.loops[int(id)%len(n.loops)]
	n.log.Drop(id) // An earlier group with this number may have left records.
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

// Remove stops a dynamic group and drops its records. The caller must already have recorded that it no longer belongs
// in Options.DynamicGroups, and may close its machine afterwards.
func (n *Node) Remove(id uint32) error {
	g := n.loadDynamicGroups()[id]
	if g == nil {
		return fmt.Errorf("node: there is no dynamic group %d", id)
	}
	l := g.loop
	if err := l.do(func() {
		if g.now = n.clock(); g.quiescent() {
			g.resume()
		}
		n.setDynamicGroup(id, nil)
		g.ended = true
		l.groups = slices.DeleteFunc(l.groups, func(x *Group) bool { return x == g })
		l.running--
	}); err != nil {
		return err
	}
	g.cancel()
	g.app.close() // This runs outside the loop, because the applier may be reading a snapshot.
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
