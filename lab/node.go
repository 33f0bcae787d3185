package lab

import (
	"reflect"
	"slices"
	"time"

	"althing/process"
)

// A Node is a participant of a protocol: a pointer to a struct of plain data.
//
// Its fields tagged `lab:"durable"` are written to disk, atomically, after each event that changes them. After a
// crash, the node has its initial state with the durable fields that had reached the disk, and receives Start again.
type Node interface {
	// Handle reacts to an event: Start, a message of a node, or the event of a timer. The result must depend only on
	// the node, the event and c. To check that, every event is handled twice, by two copies of the node.
	Handle(c *Context, event any)
}

// Start is the first event of a node, and the first after each crash.
type Start struct{}

// ID identifies a node by its position in System.Nodes, from 1.
type ID = process.ID

// maxHops bounds a chain of messages of a node to itself. They take no time, so an endless one would hang the run.
const maxHops = 1000

// A Context connects a node to the network, its timers and its clock while it handles one event.
type Context struct {
	program    *program
	self, from ID
	hops       uint64 // of the message that is handled
	starting   bool
	now        time.Duration
	timers     []timer // by process.Timer-1
	out        process.Output
}

// A timer is a slot for one pending event. It is free if typ is nil.
type timer struct {
	typ   reflect.Type
	event []byte
	due   time.Duration // the earliest reading of the node's clock at which it fires
}

// Self returns the ID of the node.
func (c *Context) Self() ID { return c.self }

// From returns the sender of the message that is handled, or 0 for any other event.
func (c *Context) From() ID { return c.from }

// Peers returns the other nodes of the same Go type, in ascending order.
func (c *Context) Peers() []ID { return slices.Clone(c.program.roles[c.self-1].peers) }

// Send sends a copy of message once the durable fields are on disk, as this event leaves them. A message to the node
// itself does not use the network: it takes no time, and only a crash loses it.
func (c *Context) Send(to ID, message any) { c.out.Send(to, c.address(to, message)) }

// SendNow is Send without waiting for the disk, so a crash may erase the state that the message reveals.
func (c *Context) SendNow(to ID, message any) { c.out.SendNow(to, c.address(to, message)) }

// Broadcast sends message to all Peers.
func (c *Context) Broadcast(message any) {
	for _, id := range c.Peers() {
		c.Send(id, message)
	}
}

func (c *Context) address(to ID, value any) *message {
	n := len(c.program.roles)
	require(to >= 1 && int(to) <= n, "a message to node %d: expected 1 to %d", to, n)
	require(value != nil, "a message is nil")
	m := newMessage(value)
	if to == c.self {
		m.hops = c.hops + 1
		require(m.hops <= maxHops, "a chain of more than %d messages to itself: use a timer", maxHops)
	}
	return m
}

// SetTimer makes the node handle a copy of event when d has passed on its clock. A node has one timer for each type of
// event, so this replaces a pending event of the same type. A crash cancels all timers.
func (c *Context) SetTimer(event any, d time.Duration) { c.SetRandomTimer(event, d, d) }

// SetRandomTimer is SetTimer with a random duration from least to most.
func (c *Context) SetRandomTimer(event any, least, most time.Duration) {
	require(event != nil, "the event of a timer is nil")
	require(0 < least && least <= most, "a timer of %v to %v: expected a positive duration", least, most)
	t := timer{reflect.TypeOf(event), encode(event), c.now + least}
	i := c.slot(t.typ)
	if i < 0 {
		i = c.slot(nil)
	}
	if i < 0 {
		i, c.timers = len(c.timers), append(c.timers, timer{})
		require(i < int(process.MaxTimer), "more than %d timers are pending", process.MaxTimer)
	}
	c.timers[i] = t
	c.out.SetTimer(process.Timer(i+1), process.Span{Min: least, Max: most})
}

// StopTimer cancels the pending event of the same type as event, if there is one.
func (c *Context) StopTimer(event any) {
	require(event != nil, "the event of a timer is nil")
	if i := c.slot(reflect.TypeOf(event)); i >= 0 {
		c.timers[i] = timer{}
		c.out.StopTimer(process.Timer(i + 1))
	}
}

func (c *Context) slot(typ reflect.Type) int {
	return slices.IndexFunc(c.timers, func(t timer) bool { return t.typ == typ })
}

// Now reads the node's monotonic clock. A reading cannot be compared with one of another node, or from before a crash.
func (c *Context) Now() time.Duration {
	c.program.readClock.Store(true)
	return c.now
}

// Choose returns a number in [0, n): Simulate draws it from the seed, and Explore tries each. It is not available
// during Start, because a search has only one initial state.
func (c *Context) Choose(n int) int {
	require(n > 0, "Choose(%d): expected a positive number", n)
	require(!c.starting, "Choose during Start: set a timer, and choose when it fires")
	return c.out.Choose(n)
}
