package node

// A walGate enforces the rule "save before you send". It holds each item until the WAL is durable up to the log
// sequence number (LSN) of the last save that preceded it, and releases the items in order. Otherwise a crash could
// erase a vote or an entry that other members have already heard of.
//
// LSNs must not decrease from one item to the next. A walGate belongs to one event loop, and its zero value is empty.
type walGate[T any] struct{ held queue[gated[T]] }

type gated[T any] struct {
	lsn  uint64
	item T
}

// pass reports whether an item that depends on the save at lsn may proceed now. If not, the gate holds it.
func (g *walGate[T]) pass(item T, lsn, durable uint64) bool {
	if lsn <= durable && g.held.len() == 0 {
		return true
	}
	g.hold(item, lsn)
	return false
}

// hold queues an item for release, even if its save is already durable.
func (g *walGate[T]) hold(item T, lsn uint64) { g.held.push(gated[T]{lsn, item}) }

// ready reports whether the oldest held item may proceed.
func (g *walGate[T]) ready(durable uint64) bool {
	return g.held.len() > 0 && g.held.front().lsn <= durable
}

// release removes and returns the oldest held item. The caller has checked ready.
func (g *walGate[T]) release() T { return g.held.pop().item }

// awaitedLSN returns the LSN that the oldest held item waits for, or 0 if the gate is empty.
func (g *walGate[T]) awaitedLSN() uint64 {
	if g.held.len() == 0 {
		return 0
	}
	return g.held.front().lsn
}
