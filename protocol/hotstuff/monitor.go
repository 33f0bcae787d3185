package hotstuff

import (
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// monitor checks what must hold of all honest replicas of a group:
//
//	One Certificate  of each round there is one at most
//	One Chain        a slot is decided with one block
//	No Late Fork     a block that is certified in a later round than a decided one is higher in the chain
//	One State        checkpoints of one slot are equal
//	No Second Vote   no replica votes for two blocks of a round, in any of its lives
//	No Oblivion      a replica that ends a round names no lower certificate than when it ended an earlier one
type monitor struct {
	signed.Witness
	ended   map[process.ID]ending
	liars   []process.ID
	checked map[process.ID]uint64 // the last decided slot of each replica: nothing that AppendState lacks
	slots   map[uint64]uint64     // by round, of the certified block; it follows from the digest in the Witness
}

// ending is the last Timeout of a replica.
type ending struct{ round, high uint64 }

func newMonitor() process.Monitor {
	return &monitor{Witness: signed.NewWitness(), ended: map[process.ID]ending{}, checked: map[process.ID]uint64{},
		slots: map[uint64]uint64{}}
}

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor {
	return &monitor{m.Copy(), maps.Clone(m.ended), slices.Clone(m.liars), maps.Clone(m.checked), maps.Clone(m.slots)}
}

// AppendState appends all that m remembers in one canonical form.
func (m *monitor) AppendState(b []byte) []byte {
	b = m.Witness.AppendState(b)
	for _, id := range slices.Sorted(maps.Keys(m.ended)) {
		b = wire.AppendUints(b, uint64(id), m.ended[id].round, m.ended[id].high)
	}
	return b
}

// Lies is told of a replica whose votes mean nothing.
func (m *monitor) Lies(id process.ID) {
	m.Witness.Lies(id)
	m.liars = append(m.liars, id)
}

// Crashed implements process.Monitor.
func (m *monitor) Crashed(id process.ID) { delete(m.checked, id) }

// Stepped implements process.Monitor.
// It looks at messages that arrive: one that waited for the disk in a crash was never sent.
func (m *monitor) Stepped(id process.ID, p process.Process, in *process.Input, _ []process.Effect) error {
	if r, ok := p.(*HotStuff); ok && in.Kind != process.Recover {
		for n := max(m.checked[id], r.low) + 1; n <= r.last(); n++ {
			d := r.decided[n-r.low].digest()
			if err := m.Alike("one chain", &Vote{Phase: signed.Decided, N: n, Digest: d}); err != nil {
				return err
			}
		}
		m.checked[id] = r.last()
		if err := m.unforked(r); err != nil {
			return err
		}
	}
	if in.Kind != process.Receive || slices.Contains(m.liars, in.From) {
		return nil
	}
	switch x := in.Msg.(type) {
	case *Vote:
		return m.vote(x)
	case *Proposal:
		if err := m.certificate(x.Block.Parent); err != nil {
			return err
		}
		return m.vote(x.vote())
	case *Advance:
		return m.certificate(x.High)
	case *Timeout:
		if err := m.certificate(x.High); err != nil {
			return err
		}
		return m.timeout(x)
	}
	return nil
}

func (m *monitor) vote(v *Vote) error {
	if v.Phase == signed.Stable {
		return m.Alike("one state", v)
	}
	return m.Alone("no second vote", &Vote{Phase: v.Phase, By: v.By, View: v.View, Digest: v.Digest})
}

// unforked checks the invariant of the commit rule, which fails long before two replicas decide different blocks.
func (m *monitor) unforked(r *HotStuff) error {
	head := r.head()
	if len(head.Line) == 0 { // The replica has only the digest of this block.
		return nil
	}
	for round := head.Round + 1; round <= min(r.round(), head.Round+maxOpen); round++ {
		if n, ok := m.slots[round]; ok && n <= head.N {
			return fmt.Errorf("no late fork: slot %d was decided in round %d, but round %d certified slot %d",
				head.N, head.Round, round, n)
		}
	}
	return nil
}

func (m *monitor) certificate(c *Certificate) error {
	m.slots[c.View] = c.N
	return m.Alike("one certificate", &Vote{Phase: c.Phase, View: c.View, Digest: c.Digest})
}

func (m *monitor) timeout(t *Timeout) error {
	if slices.Contains(m.liars, t.By) {
		return nil
	}
	was, now := m.ended[t.By], ending{t.Round, t.High.View}
	if now.round > was.round && now.high < was.high || now.round < was.round && now.high > was.high {
		return fmt.Errorf("no oblivion: replica %d saw certificate %d when it ended round %d, and %d when it ended %d",
			t.By, was.high, was.round, now.high, now.round)
	}
	if now.round >= was.round {
		m.ended[t.By] = now
	}
	return nil
}
