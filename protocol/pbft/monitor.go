package pbft

import (
	"fmt"
	"maps"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// monitor checks what must hold of all honest replicas of a group:
//
//	One Digest      what is prepared for a slot in a view is one digest
//	One Decision    a slot is decided with one digest, in whatever view
//	Decision Kept   no view after that of a decision proposes another digest for the slot
//	One State       checkpoints of one slot are equal
//	No Second Vote  no replica accepts two digests for a slot in a view, in any of its lives
type monitor struct {
	signed.Witness
	liars  []process.ID
	latest map[uint64]*Vote // by slot, the Commit of the highest view; it follows from the Witness
}

func newMonitor() process.Monitor {
	return &monitor{Witness: signed.NewWitness(), latest: map[uint64]*Vote{}}
}

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor {
	return &monitor{m.Copy(), slices.Clone(m.liars), maps.Clone(m.latest)}
}

// Lies is told of a Byzantine replica.
func (m *monitor) Lies(id process.ID) {
	m.Witness.Lies(id)
	m.liars = append(m.liars, id)
}

// Stepped implements process.Monitor.
// It looks at votes that arrive: one that waited for the disk in a crash was never cast.
func (m *monitor) Stepped(_ process.ID, p process.Process, in *process.Input, _ []process.Effect) error {
	if in.Kind != process.Receive || slices.Contains(m.liars, in.From) {
		return nil
	}
	v, ok := in.Msg.(*Vote)
	if p, is := in.Msg.(*PrePrepare); is {
		v, ok = p.Vote(), true
	}
	if !ok || v.Phase > signed.Stable {
		return nil
	}
	if err := m.kept(p, v); err != nil {
		return err
	}
	if v.Phase == signed.Prepare {
		return m.Alone("no second vote", v)
	}
	return m.Alike([...]string{signed.Commit: "one digest", signed.Decided: "one decision",
		signed.Stable: "one state"}[v.Phase], v)
}

// kept checks the invariant of the view change, which fails long before two replicas execute different batches. A
// decision needs an honest Commit, so its view is at most the latest view with one.
func (m *monitor) kept(p process.Process, v *Vote) error {
	latest := m.latest[v.N]
	if v.Phase > signed.Commit || latest != nil && v.View <= latest.View {
		return nil
	}
	if v.Phase == signed.Commit {
		m.latest[v.N] = v
	}
	r, ok := p.(*PBFT)
	if !ok || latest == nil || v.N <= r.low || v.N > r.last() {
		return nil
	}
	if s := &r.slots[v.N-r.low-1]; s.Decided && s.Decision != v.Digest {
		return fmt.Errorf("decision kept: slot %d was decided with %v by view %d, but replica %d accepts %v in view %d",
			v.N, s.Decision, latest.View, v.By, v.Digest, v.View)
	}
	return nil
}
