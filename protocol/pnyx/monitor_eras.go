package pnyx

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// eraMonitor is the part of the monitor that checks changes:
//
//	One Configuration  all replicas know the same configuration for an era
//	Approved           a change is decided only if a quorum, less its Byzantine members, has approved exactly that
//	End                whatever is done in an era is done before its change, at every replica
//	Exactly Once       a request becomes at most one transaction that is done, in all eras, and none if it is refused
//	Members Only       the transactions and data of an era are sent only to its members; changes go to all
type eraMonitor struct {
	liars    []process.ID
	chain    map[uint64]*Configuration
	approved map[signed.Digest]signed.Group // who has ever approved a configuration, ascending
	ends     map[uint64]end                 // of eras
	credit   map[wish]int                   // requests that were neither refused nor done
}

// An end is where a change was done.
type end struct {
	epoch  uint64 // how many barriers came before it
	before []ID   // what was done between the last of those and it, ascending
}

// A wish is what equal requests ask of one replica.
type wish struct {
	at  process.ID
	ops signed.Digest
}

func wishOf(at process.ID, ops []Op) wish { return wish{at, (&Transaction{Ops: ops}).Digest()} }

func (c *Configuration) digest() signed.Digest { return signed.Hash("configuration", c.Append(nil)) }

func newEraMonitor() eraMonitor {
	return eraMonitor{nil, map[uint64]*Configuration{}, map[signed.Digest]signed.Group{}, map[uint64]end{},
		map[wish]int{}}
}

func (m *eraMonitor) clone() eraMonitor {
	return eraMonitor{slices.Clone(m.liars), maps.Clone(m.chain), maps.Clone(m.approved), maps.Clone(m.ends),
		maps.Clone(m.credit)}
}

// stepped takes in the requests, refusals and approvals of a step, and the configurations that the replica knows.
func (m *eraMonitor) stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	if err := m.count(id, in.Reqs, 1); err != nil {
		return err
	}
	for i := range effects {
		x := &effects[i]
		if a, ok := x.Msg.(*Approval); ok && x.Kind == process.Save && a.Next != nil {
			d := a.Next.digest()
			m.approved[d] = slices.Compact(slices.Sorted(slices.Values(append(slices.Clip(m.approved[d]), id))))
		}
		if x.Kind == process.Refuse {
			if err := m.count(id, x.Reqs, -1); err != nil {
				return err
			}
		}
	}
	r, ok := p.(*Replica)
	if !ok {
		return nil
	}
	for _, c := range r.chain {
		if err := m.knows(id, c); err != nil {
			return err
		}
	}
	for i := range effects {
		x := &effects[i]
		if era := eraOfData(r, x.Msg); x.Kind == process.Send && era > 0 && !r.votersOf(era).Has(x.To) {
			return fmt.Errorf("members only: replica %d sends replica %d a %s of era %d", id, x.To, x.Msg.Kind(), era)
		}
	}
	return nil
}

// eraOfData returns the era of the transaction or data that a message of a replica discloses; 0 if there are none.
func eraOfData(r *Replica, msg process.Msg) uint64 {
	switch m := msg.(type) {
	case *Transaction:
		return m.ID.Era()
	case *Report:
		return m.Case.Transaction.ID.Era()
	case *Proposal:
		return ID(m.Vote.N).Era()
	case *Decision:
		if m.Next() == nil {
			return m.ID.Era()
		}
	case *State:
		if m.Image.Upto != nil {
			return m.Image.era()
		}
	case *Chunk:
		if image := r.imageOf(m.Digest); image != nil {
			return image.era()
		}
	}
	return 0
}

func (m *eraMonitor) count(id process.ID, reqs []process.Request, n int) error {
	for _, q := range reqs {
		if ops, err := command(string(q.Cmd)); err == nil && !m.spend(wishOf(id, ops), -n) {
			return fmt.Errorf("exactly once: replica %d refuses %q, which was done", id, q.Cmd)
		}
	}
	return nil
}

// spend reports whether so many requests were left.
func (m *eraMonitor) spend(w wish, n int) bool {
	if m.credit[w] -= n; m.credit[w] == 0 {
		delete(m.credit, w)
	}
	return m.credit[w] >= 0
}

// knows checks a configuration that a replica takes to be decided. It has checked those before.
func (m *eraMonitor) knows(id process.ID, c *Configuration) error {
	if known := m.chain[c.Era]; known != nil {
		if known != c && !known.Equal(c) {
			return fmt.Errorf("one configuration: era %d is %v at replica %d, and %v elsewhere", c.Era, c, id, known)
		}
		return nil
	}
	if m.chain[c.Era] = c; c.Era == 1 {
		return nil
	}
	g, by := signed.Group(m.chain[c.Era-1].Voters), m.approved[c.digest()]
	if g.Count(slices.Concat(by, m.liars)) < g.Quorum() {
		return fmt.Errorf("approved: replica %d has %v, which only %v of the honest members approved", id, c, by)
	}
	return nil
}

// done checks a transaction that a replica does after so many barriers, and after those of its lane. epochs has all
// that were done anywhere before.
func (m *eraMonitor) done(
	id process.ID, t *Transaction, epoch uint64, lane []*Transaction, epochs map[ID]uint64,
) error {
	_, again := epochs[t.ID]
	if !again && t.Upto == nil && !slices.Contains(m.liars, t.ID.By()) && !m.spend(wishOf(t.ID.By(), t.Ops), 1) {
		return fmt.Errorf("exactly once: replica %d does %v, %s, more often than it was requested", id, t.ID, t.Text())
	}
	era := t.ID.Era()
	if e, over := m.ends[era]; over && t.Next == nil && epoch >= e.epoch && !slices.Contains(e.before, t.ID) {
		return fmt.Errorf("end: replica %d does %v, which is not before the end of era %d", id, t.ID, era)
	}
	if t.Next == nil {
		return nil
	}
	e := end{epoch: epoch}
	for _, o := range slices.Sorted(maps.Keys(epochs)) {
		if o == t.ID || o.Era() != era || epochs[o] < epoch {
			continue
		}
		if !slices.ContainsFunc(lane, func(x *Transaction) bool { return x.ID == o }) {
			return fmt.Errorf("end: replica %d ends era %d without %v, which was done in it", id, era, o)
		}
		e.before = append(e.before, o)
	}
	m.ends[era] = e
	return nil
}

func (m *eraMonitor) append(b []byte) []byte {
	for _, era := range slices.Sorted(maps.Keys(m.chain)) {
		if era > 1 { // The first is given.
			b = m.chain[era].Append(b)
		}
	}
	for _, d := range slices.SortedFunc(maps.Keys(m.approved), compareDigests) {
		b = signed.AppendGroup(append(b, d[:]...), m.approved[d])
	}
	for _, era := range slices.Sorted(maps.Keys(m.ends)) {
		b = appendIDs(wire.AppendUints(b, era, m.ends[era].epoch), m.ends[era].before)
	}
	for _, w := range slices.SortedFunc(maps.Keys(m.credit), func(a, b wish) int {
		return cmp.Or(cmp.Compare(a.at, b.at), compareDigests(a.ops, b.ops))
	}) {
		b = append(wire.AppendUints(b, uint64(w.at), uint64(m.credit[w])), w.ops[:]...)
	}
	return b
}

func compareDigests(a, b signed.Digest) int { return bytes.Compare(a[:], b[:]) }
