package tendermint

import (
	"althing/process"
	"althing/protocol/internal/signed"
)

// monitor checks what must hold of all honest replicas of a group:
//
//	No Second Vote    no replica signs two proposals, Prevotes or Precommits for a height and round, in
//	                  any of its lives
//	One Certificate   a quorum prevotes one batch in a height and round
//	One Decision      a height is decided with one batch, in whatever round
//	One State         checkpoints of one height are equal
type monitor struct{ signed.Witness }

func newMonitor() process.Monitor { return &monitor{signed.NewWitness()} }

// Clone returns an independent copy.
func (m *monitor) Clone() process.Monitor { return &monitor{m.Copy()} }

// Stepped implements process.Monitor.
// It looks at votes that arrive: one that waited for the disk in a crash was never cast.
func (m *monitor) Stepped(_ process.ID, _ process.Process, in *process.Input, effects []process.Effect) error {
	for i := range effects {
		if c, ok := effects[i].Msg.(*Certified); ok && effects[i].Kind == process.Save {
			if err := m.certified(c.Proof); err != nil {
				return err
			}
		}
	}
	if in.Kind != process.Receive {
		return nil
	}
	switch x := in.Msg.(type) {
	case *Proposal:
		return m.Alone("no second vote", x.Vote())
	case *Vote:
		switch x.Phase {
		case signed.Prevote, signed.Precommit:
			return m.Alone("no second vote", x)
		case signed.Stable:
			return m.Alike("one state", x)
		}
	}
	return nil
}

// certified checks what an honest replica saves with the votes of a quorum.
func (m *monitor) certified(c *Certificate) error {
	if c.Phase == signed.Precommit {
		return m.Alike("one decision", &Vote{Phase: signed.Decided, N: c.N, Digest: c.Digest})
	}
	return m.Alike("one certificate", &Vote{Phase: c.Phase, View: c.View, N: c.N, Digest: c.Digest})
}
