package cluster

import (
	"fmt"
	"slices"

	"althing/process"
	"althing/server/kv"
	"althing/sim/fault"
	"althing/sim/rng"
)

// The faults of a nemesis end before liveness is checked, so they cannot show that a cluster stays unavailable while a
// fault lasts. This file injects faults that a cluster must tolerate forever, and checks liveness under them.

// recoveryTime bounds how long a cluster may take to work around a lasting fault, in election timeouts.
const recoveryTime = 10

// lastingFaults injects each lasting fault of the seed in turn. The cluster is at rest.
func (n *nemesis) lastingFaults(faults fault.Set) {
	w := n.w
	lost := slices.ContainsFunc(w.members, func(m *member) bool { return m.lost })
	if len(w.members) < 3 || w.settings().Copies < 3 || w.Lost != 0 || lost {
		return // One more fault may cost a group its quorum.
	}
	if faults.Has(fault.Partition) && w.err == nil {
		a, b := n.leader(), n.leader()
		for b == a {
			b = rng.Pick(&w.rand, w.members)
		}
		what := fmt.Sprintf("member %d cannot send to member %d", a.id, b.id)
		if w.cut[[2]process.ID{a.id, b.id}] = true; w.rand.Below(3) > 0 {
			w.cutLink(a.id, b.id)
			what = fmt.Sprintf("the link between members %d and %d is cut", a.id, b.id)
		}
		n.clients.expectService(what, a, b)
		clear(w.cut)
	}
	if faults.Has(fault.SlowDisk) && w.err == nil {
		m := n.leader()
		m.fillDisk(w.rand.Below(2) == 0)
		n.clients.expectService(fmt.Sprintf("the disk of member %d is full", m.id), m)
		m.freeDisk()
	}
}

// leader returns the member that leads a random group, or any member if that is not known.
func (n *nemesis) leader() *member {
	if r := n.replica(); r != nil && r.leader != 0 {
		return n.w.members[r.leader-1]
	}
	return n.w.anyMember()
}

// cutLink drops all messages between two members.
func (w *world) cutLink(a, b process.ID) {
	w.cut[[2]process.ID{a, b}], w.cut[[2]process.ID{b, a}] = true, true
}

// expectService fails the run unless members that are not faulty serve a put to each range, for which its leader needs
// the sequencer, and a transaction over all ranges.
func (c *clients) expectService(fault string, faulty ...*member) {
	w := c.w
	w.avoided = faulty
	defer func() { w.avoided = nil }()
	end := w.now + recoveryTime*w.electionTimeout()
	expect := func(what string, op func() kv.Op) {
		for w.err == nil && c.await(op()) == nil {
			if w.now >= end {
				w.fail("Liveness: %s is not answered while %s", what, fault)
			}
		}
	}
	for _, r := range w.anyMember().directory.WithKeys() {
		expect(fmt.Sprintf("a put to range %d", r.Group), func() kv.Op {
			return &kv.Put{Key: append(slices.Clone(r.Span.First), 0), Value: []byte(c.value())}
		})
	}
	expect("a transaction over all ranges", c.everywhere)
}

// everywhere returns a transaction that needs every range.
func (c *clients) everywhere() kv.Op {
	return &kv.Txn{Then: []kv.Op{&kv.Range{Key: []byte{0}, End: []byte{0}}, &kv.Put{Key: []byte("end"),
		Value: []byte(c.value())}}}
}

// await runs an operation. It returns nil if that fails.
func (c *clients) await(op kv.Op) *kv.Result {
	var last *operation
	c.do(op, func(o *operation) { last = o })
	if c.w.until(10*c.w.electionTimeout(), func() bool { return last != nil }) && last.done() {
		return last.result
	}
	return nil
}

// fillDisk stalls the member's stores, and its WAL too if that has no preallocated space left. The member still
// answers heartbeats, so no election replaces it.
func (m *member) fillDisk(wal bool) { m.full, m.storesStalled, m.walStalled = true, true, wal }

// freeDisk lets the member catch up on what it could not write.
func (m *member) freeDisk() {
	m.full, m.storesStalled, m.walStalled = false, false, false
	m.post(func() {
		for _, r := range m.sorted() {
			r.applyBacklog()
		}
	})
}

func (m *member) Full(node process.ID) bool { return m.w.members[node-1].full }

// Slow is false, because the ranges treat a slow disk like a full one.
func (m *member) Slow() bool { return false }
