package nakamoto

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"althing/blocks"
	"althing/internal/wire"
	"althing/process"
)

// monitor checks what holds of all honest replicas of a group, however blocks are delayed. It does not ask that two
// replicas have committed the same: with some probability, which package confirm computes, they have not. What it asks
// makes that the only reason.
//
//	Most Work     a replica's chain has as much work as any that it knows whole
//	Depth         what is committed has Config.Depth blocks in the chain at that time, its own among them
//	One Ledger    the same block leads to the same index and accounts at all replicas, in whatever order they got it
//	Once          no transaction is executed twice on the way to a block
type monitor struct {
	ledgers map[blocks.Hash]string // by block
	liars   []process.ID
}

func newMonitor() process.Monitor {
	return &monitor{ledgers: map[blocks.Hash]string{}}
}

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor {
	return &monitor{maps.Clone(m.ledgers), slices.Clone(m.liars)}
}

// Crashed implements process.Monitor: a crash changes nothing of what was said.
func (m *monitor) Crashed(process.ID) {}

// Lies is told of a replica whose transactions may say anything.
func (m *monitor) Lies(id process.ID) { m.liars = append(m.liars, id) }

// Stepped implements process.Monitor.
func (m *monitor) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	r, ok := p.(*Nakamoto)
	if !ok || in.Kind == process.Recover {
		return nil
	}
	for i := range effects {
		e, err := &effects[i], error(nil)
		switch s := e.Msg.(type) {
		case *Kept:
			err = most(id, r)
		case *Settled:
			if tip := r.tip(); e.Kind == process.Save && s.Height+uint64(r.cfg.Depth) > tip.Height+1 {
				err = fmt.Errorf("depth: replica %d commits block %v below %v, and its depth is %d", id, s.Place,
					tip.Place, r.cfg.Depth)
			}
		}
		if e.Kind == process.Commit && r.adrift == nil {
			err = m.commit(id, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// most checks that no block that r has whole has more work than the end of its chain.
func most(id process.ID, r *Nakamoto) error {
	tip := r.tip()
	for _, n := range r.nodes {
		if n.linked && tip.work.Less(n.work) {
			return fmt.Errorf("most work: replica %d stays at block %v, but has %v with more work", id, tip.Place,
				n.Place)
		}
	}
	return nil
}

// commit checks what r has committed.
func (m *monitor) commit(id process.ID, r *Nakamoto) error {
	l := string(r.ledger.append(nil))
	if was, ok := m.ledgers[r.ledger.Hash]; ok && was != l {
		return fmt.Errorf("one ledger: block %v leads replica %d to %+v, and another one elsewhere", r.ledger.Place, id,
			r.ledger)
	}
	m.ledgers[r.ledger.Hash] = l
	return m.once(id, r.given)
}

// once checks that no request in the last block that was committed had been executed before.
func (m *monitor) once(id process.ID, given []process.Entry) error {
	for i := len(given) - 1; i >= 0 && given[i].Epoch == given[len(given)-1].Epoch; i-- {
		e := &given[i]
		if e.Req.Kind != process.Command || e.Req.Client != 0 || slices.Contains(m.liars, e.By) ||
			e.By == process.Anonymous && len(m.liars) > 0 {
			continue // clients with a session may ask twice
		}
		if slices.ContainsFunc(given[:i], func(f process.Entry) bool {
			return f.By == e.By && f.Req.Kind == e.Req.Kind && f.Req.Seq == e.Req.Seq &&
				bytes.Equal(f.Req.Cmd, e.Req.Cmd)
		}) {
			return fmt.Errorf("once: replica %d executes %q of %d twice", id, e.Req.Cmd, e.By)
		}
	}
	return nil
}

// AppendState appends all that m remembers in one canonical form.
func (m *monitor) AppendState(b []byte) []byte {
	for _, h := range slices.SortedFunc(maps.Keys(m.ledgers), func(a, b blocks.Hash) int {
		return slices.Compare(a[:], b[:])
	}) {
		b = wire.AppendString(append(b, h[:]...), m.ledgers[h])
	}
	return b
}
