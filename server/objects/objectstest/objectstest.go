// Package objectstest has a cluster of real nodes of the store in memory, for tests of the APIs above it.
//
// Messages arrive and disks write immediately. Time stands still until a request waits: then it moves to the next
// timer. So a test needs no sleeps, also where nodes are down, and it takes the same way each time.
package objectstest

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/server/objects"
	"althing/world"
)

// begin is the time on the clocks of a new cluster.
var begin = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// A Cluster is some nodes with the network between them. Nodes are numbered from 1. Any goroutine may use it.
type Cluster struct {
	mu     sync.Mutex
	w      *world.World
	timers map[alarm]time.Duration // when they fire
	cut    map[link]bool
	seq    uint64
	answer *world.Answer // to the last request
	list   listing
}

type alarm struct {
	node  process.ID
	timer process.Timer
}

type link struct{ a, b process.ID } // a < b

// New returns a cluster of so many nodes, all running.
func New(nodes int) *Cluster {
	p := dynamo.Protocol
	p.Monitor = nil // the protocol has tests of its own
	w := world.New(p, world.Config{Replicas: nodes})
	c := &Cluster{w: w, timers: map[alarm]time.Duration{}, cut: map[link]bool{}}
	c.w.Advance(time.Duration(begin.UnixNano()))
	for id := range nodes {
		c.did(c.w.Restart(process.ID(id + 1)))
	}
	c.settle()
	return c
}

// Node returns the way to the store through the i-th node.
func (c *Cluster) Node(i int) objects.Store {
	if i < 1 || i > c.w.Replicas() {
		panic(fmt.Sprintf("objectstest: node %d of %d: they are numbered from 1", i, c.w.Replicas()))
	}
	return &node{c, process.ID(i)}
}

// Stop stops a node, as a crash does. It keeps its data.
func (c *Cluster) Stop(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := process.ID(i)
	c.did(c.w.Crash(id, c.w.Unsynced(id)))
	for a := range c.timers {
		if a.node == id {
			delete(c.timers, a)
		}
	}
}

// Start starts a node that was stopped.
func (c *Cluster) Start(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.did(c.w.Restart(process.ID(i)))
	c.settle()
}

// Cut breaks the connection between two nodes.
func (c *Cluster) Cut(a, b int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x, y := process.ID(min(a, b)), process.ID(max(a, b))
	if !c.cut[link{x, y}] {
		c.did(c.w.Cut(x, y))
		c.did(c.w.Cut(y, x))
		c.cut[link{x, y}] = true
	}
}

// Heal restores all connections.
func (c *Cluster) Heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.did(c.w.Heal())
	clear(c.cut)
}

// Pass lets time pass, so that nodes find out who is down, and exchange what they have.
func (c *Cluster) Pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for until := c.w.Now() + d; c.next() <= until; {
		c.fire()
	}
}

// did takes in what an event has brought. An event that was not possible is a mistake of the test, and any other error
// one of the store.
func (c *Cluster) did(err error) {
	if err != nil {
		panic("objectstest: " + err.Error())
	}
	for _, t := range c.w.News.Timers {
		c.timers[alarm{t.Node, t.Timer}] = c.w.Now() + t.Span.Min
	}
	for _, a := range c.w.News.Answers {
		if a.Req.Seq == c.seq {
			c.answer = &a
		}
	}
	c.w.News.Reset()
}

// settle lets disks write and messages arrive until all is still.
func (c *Cluster) settle() {
	for moved := true; moved; {
		moved = false
		for i := range c.w.Replicas() {
			if id := process.ID(i + 1); c.w.Up(id) && c.w.Unsynced(id) > 0 {
				c.did(c.w.Sync(id, c.w.Unsynced(id)))
			}
		}
		for _, f := range c.w.Flights() {
			moved = true
			c.did(c.w.Deliver(f.ID))
		}
	}
}

// next returns when the next timer fires.
func (c *Cluster) next() time.Duration {
	at := time.Duration(1<<63 - 1)
	for _, t := range c.timers {
		at = min(at, t)
	}
	return at
}

// fire moves the time to the next timer.
func (c *Cluster) fire() {
	at := c.next()
	c.w.Advance(at)
	for i := range c.w.Replicas() {
		for t := range process.MaxTimer + 1 {
			a := alarm{process.ID(i + 1), t}
			if when, ok := c.timers[a]; ok && when <= at {
				delete(c.timers, a)
				c.did(c.w.Timeout(a.node, a.timer))
			}
		}
	}
	c.settle()
}

// reaches reports whether a node runs, and messages get there from another.
func (c *Cluster) reaches(from, to process.ID) bool {
	return c.w.Up(to) && !c.cut[link{min(from, to), max(from, to)}]
}

// ask does a request at a node.
func (c *Cluster) ask(id process.ID, q process.Request) *world.Answer {
	c.seq++
	q.Client, q.Seq, c.answer = 1, c.seq, nil
	c.did(c.w.Submit(id, []process.Request{q}))
	for c.settle(); c.answer == nil; {
		c.fire()
	}
	return c.answer
}

// A node is the way to the store through one of them.
type node struct {
	c  *Cluster
	id process.ID
}

// maxTries bounds how often a request goes on to another node.
const maxTries = 50

// Do implements objects.Store.
func (n *node) Do(ctx context.Context, cmd *dynamo.Command) (*dynamo.Answer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	q := process.Request{Kind: process.Command}
	if cmd.Verb == "get" || cmd.Verb == "who" {
		q.Kind = process.Read
	}
	q.Cmd, _ = cmd.AppendBinary(nil) // never fails
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if !n.c.w.Up(n.id) {
		return nil, &objects.Refusal{Why: objects.TooFew, Text: fmt.Sprintf("node %d is down", n.id)}
	}
	at := n.id
	for range maxTries {
		a := n.c.ask(at, q)
		switch {
		case a.Outcome == world.Done:
			answer := new(dynamo.Answer)
			return answer, answer.UnmarshalBinary(a.Result)
		case a.Outcome == world.Unsure:
			return nil, fmt.Errorf("%w: %s", objects.ErrUnsure, a.Result)
		case a.Why != process.NotLeader || a.Leader == 0:
			return nil, refusal(a)
		case n.c.reaches(n.id, a.Leader):
			at = a.Leader
		default: // until this node has found out, and names another one
			at = n.id
			n.c.fire()
		}
	}
	return nil, &objects.Refusal{Why: objects.TooFew, Text: "no node that takes the request can be reached"}
}

func refusal(a *world.Answer) error {
	why := objects.Invalid
	switch a.Why {
	case process.TooFew, process.NotLeader:
		why = objects.TooFew
	case process.Behind:
		why = objects.Behind
	case process.Busy, process.Changing:
		why = objects.Busy
	}
	return &objects.Refusal{Why: why, Text: string(a.Result)}
}

// Now implements objects.Store.
func (n *node) Now() time.Time {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	return time.Unix(0, int64(n.c.w.Now()))
}

// Stats implements objects.Store.
func (n *node) Stats() map[string]any {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	r, ok := n.c.w.Process(n.id).(*dynamo.Replica)
	if !ok {
		return nil
	}
	s := r.Report()
	return map[string]any{"places": s.Places, "hints": s.Hints, "requests": s.Requests, "down": len(s.Down),
		"siblings": s.Siblings, "repairs": s.Repairs, "comparisons": s.Comparisons, "handed_over": s.HandedOver}
}

// A listing has the records of all nodes, after so many events of the cluster.
type listing struct {
	events  uint64
	records map[process.ID][]process.Record
}

// Keys implements objects.Store. The cursor is the number of the next leaf.
func (n *node) Keys(ctx context.Context, prefix string, cursor uint64, limit int) (keys []string, next uint64,
	err error) {
	c := n.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.w.Up(n.id) || ctx.Err() != nil {
		return nil, 0, &objects.Refusal{Why: objects.TooFew, Text: fmt.Sprintf("node %d is down", n.id)}
	}
	q := dynamo.KeyQuery{Prefix: prefix, Cursor: cursor, Limit: limit, Now: dynamo.Instant(c.w.Now().Milliseconds())}
	var pages []*dynamo.KeyPage
	for i := range c.w.Replicas() {
		if id := process.ID(i + 1); c.reaches(n.id, id) {
			r := c.w.Process(id).(*dynamo.Replica)
			p := r.BeginKeys(q)
			p.Add(c.recordsFrom(id, dynamo.From(cursor).From))
			r.EndKeys(p)
			pages = append(pages, p)
		}
	}
	keys, next = dynamo.MergeKeys(pages)
	return keys, next, nil
}

// recordsFrom returns the records of a node from a key on.
func (c *Cluster) recordsFrom(id process.ID, from string) []process.Record {
	if c.list.records == nil || c.list.events != c.w.Events() {
		c.list = listing{c.w.Events(), map[process.ID][]process.Record{}}
	}
	all, ok := c.list.records[id]
	if !ok {
		all = c.w.Records(id)
		c.list.records[id] = all
	}
	return all[sort.Search(len(all), func(i int) bool { return all[i].Key >= from }):]
}
