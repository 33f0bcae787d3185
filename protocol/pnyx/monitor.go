package pnyx

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// monitor checks what must hold of all honest replicas of a group:
//
//	No Second Vote   no replica signs two pledges for a transaction, or two votes for it in one round, in any life
//	One Outcome      a transaction is done everywhere, with the same content, or dropped everywhere
//	Once             no replica does a transaction twice, or does one whose effect came to it in an image
//	Complete Image   an image marks as finished every transaction that was done before its barrier
//	One Order        all replicas do two transactions that conflict in the same order
//	One State        after a barrier all have the same data
//
// eraMonitor has the properties of changes.
type monitor struct {
	signed.Witness
	lanes map[process.ID][]*Transaction // what each replica has done, in its order; not what a barrier made it forget
	order map[[2]ID]process.ID          // conflicting transactions in the order in which some replica did them

	passed map[process.ID]uint64 // how many barriers each replica has passed
	epochs map[ID]uint64         // how many barriers came before each transaction that is done

	eras eraMonitor
}

func newMonitor() process.Monitor {
	return &monitor{signed.NewWitness(), map[process.ID][]*Transaction{}, map[[2]ID]process.ID{},
		map[process.ID]uint64{}, map[ID]uint64{}, newEraMonitor()}
}

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor {
	return &monitor{m.Copy(), maps.Clone(m.lanes), maps.Clone(m.order), maps.Clone(m.passed), maps.Clone(m.epochs),
		m.eras.clone()}
}

// Lies is told of a replica whose votes and approvals mean nothing.
func (m *monitor) Lies(id process.ID) {
	m.Witness.Lies(id)
	m.eras.liars = append(m.eras.liars, id)
}

// Crashed implements process.Monitor. What is recovered will be heard of.
func (m *monitor) Crashed(id process.ID) {
	delete(m.lanes, id)
	delete(m.passed, id)
}

// Stepped implements process.Monitor.
func (m *monitor) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	if err := m.eras.stepped(id, p, in, effects); err != nil {
		return err
	}
	if in.Kind == process.Recover {
		return m.recovered(id, in.Msg)
	}
	for i := range effects {
		switch x := effects[i].Msg.(type) {
		case *Decision:
			if effects[i].Kind == process.Save {
				if err := m.decided(id, x); err != nil {
					return err
				}
			}
		case *State:
			if effects[i].Kind == process.Save {
				if err := m.complete(id, x.Image); err != nil {
					return err
				}
			}
		case *Snapshot:
			m.passed[id] = x.Barriers
			if x.Stable != nil && x.Stable.Image.Barriers == x.Barriers && len(x.Since) == 0 {
				m.lanes[id] = nil // it may have been sent the data
			}
		}
	}
	if in.Kind != process.Receive {
		return nil
	}
	switch x := in.Msg.(type) {
	case *Proposal:
		return m.Alone("no second vote", x.Vote)
	case *Report:
		for _, v := range x.Votes {
			if err := m.Alone("no second vote", v); err != nil {
				return err
			}
		}
	case *signed.Vote:
		if x.Phase == signed.Stable {
			return m.Alike("one state", x)
		}
		return m.Alone("no second vote", x)
	}
	return nil
}

func (m *monitor) recovered(id process.ID, msg process.Msg) error {
	switch x := msg.(type) {
	case *Decision:
		return m.decided(id, x)
	case *Snapshot:
		m.lanes[id], m.passed[id] = nil, x.Barriers
		for _, since := range x.Since {
			for _, d := range x.Decided {
				if d.ID == since {
					m.lanes[id] = append(m.lanes[id], d.Case.Transaction)
				}
			}
		}
	}
	return nil
}

// decided checks what became of a transaction at an honest replica.
func (m *monitor) decided(id process.ID, d *Decision) error {
	v := &signed.Vote{Phase: signed.Decided, N: uint64(d.ID), Digest: drop}
	if d.Case != nil {
		v.Digest = d.Case.Transaction.Digest()
	}
	if err := m.Alike("one outcome", v); err != nil || d.Case == nil {
		return err
	}
	t := d.Case.Transaction
	if epoch, ok := m.epochs[t.ID]; ok && epoch != m.passed[id] {
		return fmt.Errorf("once: replica %d does %v after %d barriers, but it was done after %d", id, t.ID,
			m.passed[id], epoch)
	}
	if err := m.eras.done(id, t, m.passed[id], m.lanes[id], m.epochs); err != nil {
		return err
	}
	if m.epochs[t.ID] = m.passed[id]; t.Upto != nil {
		m.passed[id]++
	}
	for _, o := range m.lanes[id] {
		switch {
		case o.ID == t.ID:
			return fmt.Errorf("once: replica %d does %v again", id, t.ID)
		case !o.Conflicts(t):
		default:
			if by, ok := m.order[[2]ID{t.ID, o.ID}]; ok {
				return fmt.Errorf("one order: replica %d does %v before %v, and replica %d after it", id, o.ID, t.ID,
					by)
			}
			m.order[[2]ID{o.ID, t.ID}] = id
		}
	}
	m.lanes[id] = append(slices.Clip(m.lanes[id]), t)
	return nil
}

// complete checks that a replica that loads the image would not do again what the image already contains.
func (m *monitor) complete(id process.ID, image *Image) error {
	var missing []ID
	for done, epoch := range m.epochs {
		if epoch < image.Barriers && done != image.Barrier && !covered(done, image.Upto) &&
			!slices.Contains(image.Beyond, done) {
			missing = append(missing, done)
		}
	}
	if slices.Sort(missing); len(missing) > 0 {
		return fmt.Errorf("complete image: that of replica %d after barrier %d has the effects of %v, but does not "+
			"mark them as finished", id, image.Barriers, IDs(missing))
	}
	return nil
}

// AppendState appends all that m remembers in one canonical form.
func (m *monitor) AppendState(b []byte) []byte {
	b = m.Witness.AppendState(b)
	for _, id := range slices.Sorted(maps.Keys(m.lanes)) {
		b = wire.AppendUints(b, uint64(id), m.passed[id], uint64(len(m.lanes[id])))
		for _, t := range m.lanes[id] {
			b = wire.AppendUints(b, uint64(t.ID))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.epochs)) {
		b = wire.AppendUints(b, uint64(id), m.epochs[id])
	}
	pairs := slices.SortedFunc(maps.Keys(m.order), func(a, b [2]ID) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1]))
	})
	for _, p := range pairs {
		b = wire.AppendUints(b, uint64(p[0]), uint64(p[1]))
	}
	return m.eras.append(b)
}
