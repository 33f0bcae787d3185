package cluster

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/ranges"
	"althing/sim/fault"
	"althing/sim/rng"
)

// A nemesis causes the faults of members and links, and does what an operator does.
type nemesis struct {
	w       *world
	clients *clients
	result  *Result
	stopped bool
}

func (n *nemesis) begin() {
	w := n.w
	for _, m := range w.members {
		if w.faults&(fault.Drift|fault.Skew) != 0 { // the date keeps within its uncertainty
			m.ppm = time.Duration(w.rand.Below(100_000))
		}
	}
	losses := fault.LoseDisk | fault.Corrupt
	if w.corrupts {
		losses = fault.LoseDisk
	}
	for _, f := range []struct {
		kinds fault.Set
		do    func()
	}{
		{fault.Crash | fault.FailFlush, n.crash}, {fault.Partition, n.partition}, {fault.Pause, n.pause},
		{fault.SlowDisk, n.slowDisk}, {losses, n.loseDisk}, {fault.Compact, n.checkpoint},
		{fault.Compact, n.compact}, {fault.Members, n.split}, {fault.Members, n.move}, {fault.Transfer, n.transfer},
		{fault.Corrupt &^ losses, n.corrupt},
	} {
		if w.faults&f.kinds != 0 {
			n.every(w.rand.Span(w.electionTimeout(), 16*w.electionTimeout()), f.do)
		}
	}
}

func (n *nemesis) every(mean time.Duration, do func()) {
	n.w.after(n.w.rand.Around(mean), func() {
		if !n.stopped {
			do()
			n.every(mean, do)
		}
	})
}

// faultDuration returns how long a fault lasts.
func (n *nemesis) faultDuration() time.Duration {
	return n.w.rand.Span(n.w.electionTimeout()/20, 3*n.w.electionTimeout())
}

func (n *nemesis) crash() {
	if m := rng.Pick(&n.w.rand, n.w.members); m.up {
		n.result.Crashes++
		m.crash()
		n.w.after(n.faultDuration(), m.start)
	}
}

// partition cuts a member off from some others, in one direction or both.
func (n *nemesis) partition() {
	w := n.w
	one, both, some := rng.Pick(&w.rand, w.members).id, w.rand.Below(3) > 0, w.rand.Below(2) == 0
	var links [][2]process.ID
	for _, id := range w.ids() {
		if some && w.rand.Below(2) == 0 {
			continue
		}
		if links = append(links, [2]process.ID{id, one}); both {
			links = append(links, [2]process.ID{one, id})
		}
	}
	for _, l := range links {
		w.cut[l] = true
	}
	w.after(n.faultDuration(), func() {
		for _, l := range links {
			delete(w.cut, l)
		}
	})
}

func (n *nemesis) pause()    { rng.Pick(&n.w.rand, n.w.members).busy = n.w.now + n.faultDuration() }
func (n *nemesis) slowDisk() { rng.Pick(&n.w.rand, n.w.members).slow = n.w.now + n.faultDuration() }

// loseDisk ends one member permanently, if the others can take its replicas.
func (n *nemesis) loseDisk() {
	w := n.w
	lost := slices.ContainsFunc(w.members, func(m *member) bool { return m.lost })
	if len(w.members) < 4 || w.settings().Copies < 3 || w.Lost != 0 || lost || !w.intact() {
		return
	}
	m := rng.Pick(&w.rand, w.members)
	m.crash()
	m.lost = true
	w.repeat(func() (*member, kv.Command) {
		return n.change(func(d *ranges.Directory) error { d.Drain(m.id, true); return nil })
	}, func() bool {
		d := w.anyMember().directory
		return d != nil && slices.Contains(d.Draining, m.id)
	})
}

// change returns a member, and the command that changes the directory as it knows it; nil if that is not possible.
func (n *nemesis) change(f func(*ranges.Directory) error) (*member, kv.Command) {
	m := n.w.anyMember()
	if m.directory == nil {
		return m, nil
	}
	d := m.directory.Clone()
	if f(d) != nil {
		return m, nil
	}
	return m, &kv.SetDirectory{Version: d.Version, Directory: d.Encode()}
}

func (n *nemesis) propose(m *member, c kv.Command) {
	if c != nil {
		m.post(func() { m.Propose(kv.MetaGroup, process.Command, kv.Encode(c), func(*kv.Result, error) {}) })
	}
}

func (n *nemesis) split() {
	n.propose(n.change(func(d *ranges.Directory) error { return d.Cut(rng.Pick(&n.w.rand, allKeys)) }))
}

func (n *nemesis) move() {
	w := n.w
	n.propose(n.change(func(d *ranges.Directory) error {
		nodes := w.ids()
		for i := range nodes {
			j := i + w.rand.Below(len(nodes)-i)
			nodes[i], nodes[j] = nodes[j], nodes[i]
		}
		n.result.Moves++
		return d.Move(rng.Pick(&w.rand, d.Groups).Group, nodes[:min(w.settings().Copies, len(nodes))])
	}))
}

// replica returns any replica that runs; nil if it draws a member that does not.
func (n *nemesis) replica() *replica {
	if m := rng.Pick(&n.w.rand, n.w.members); m.up {
		return rng.Pick(&n.w.rand, m.sorted())
	}
	return nil
}

func (n *nemesis) checkpoint() {
	for range 4 {
		if r := n.replica(); r != nil {
			r.m.post(r.compact)
		}
	}
}

// compact compacts the revisions that all watchers have seen.
func (n *nemesis) compact() {
	n.propose(n.w.anyMember(), &kv.Trim{Revision: n.clients.watched()})
}

func (n *nemesis) transfer() {
	r := n.replica()
	if r == nil {
		return
	}
	if voters := r.store.State().Group.Voters; len(voters) > 0 {
		to := binary.AppendUvarint(nil, uint64(rng.Pick(&n.w.rand, voters)))
		r.m.post(func() { r.m.Propose(r.group, process.Transfer, to, func(*kv.Result, error) {}) })
	}
}

func (n *nemesis) end() {
	n.stopped, n.w.faults = true, fault.None
	clear(n.w.cut)
	for _, m := range n.w.members {
		m.start()
	}
}

// awaitQuiescence waits until no split, move, transaction or end of a lease is in progress.
func (n *nemesis) awaitQuiescence() {
	w, open := n.w, ""
	for range 100 {
		if open = w.unfinished(); open == "" {
			return
		}
		w.pass(w.electionTimeout())
	}
	w.fail("Liveness: %s", open)
}

// unfinished names something that is in progress; "" if nothing is.
func (w *world) unfinished() string {
	if !w.settled() {
		return "a group has no leader, or a split or a move does not end: " + string(w.anyMember().directory.Encode())
	}
	for _, m := range w.members {
		if m.lost && w.anyMember().directory.Holds(m.id) > 0 {
			return "a member that is lost keeps its replicas"
		}
		for _, r := range m.sorted() {
			switch s := r.store.RangeState(); {
			case r.damaged():
				return fmt.Sprintf("member %d does not repair group %d", m.id, r.group)
			case s.RangeDescriptor == nil:
				return "a replica has no state"
			case len(s.Prepared) > 0:
				return fmt.Sprintf("transaction %+v stays prepared in group %d on member %d", s.Prepared[0].ID, r.group,
					m.id)
			case len(r.store.Ending()) > 0:
				return "a lease does not end"
			}
		}
	}
	return ""
}
