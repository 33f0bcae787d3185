package reconfig

import (
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// keep records that the host has a certified state for others.
func (r *Replica) keep(s *process.State) {
	older := r.certified[max(0, len(r.certified)-process.CertifiedStates+1):]
	r.certified = append(slices.Clip(older), &process.State{Index: s.Index, Digest: s.Digest})
}

// kept returns the certified state at an index; nil if the host does not have it.
func (r *Replica) kept(index uint64) *process.State {
	if i := slices.IndexFunc(r.certified, func(s *process.State) bool { return s.Index == index }); i >= 0 {
		return r.certified[i]
	}
	return nil
}

// sendState sends a replica a state with which it can take part in the latest era: a stable checkpoint, or the state at
// the link, or an offer. The last two need no quorum, which the group may lack until that replica takes part.
func (r *Replica) sendState(to process.ID, news *News, out *process.Output) {
	l := r.link()
	if r.applied == l.Index {
		out.SendStateAt(to, news, l.Index)
		if r.kept(l.Index) == nil {
			out.Certify(l.Index) // This is for the next time.
		}
		return
	}
	if r.now == nil {
		return
	}
	mark := len(out.Effects)
	did := func(kind process.EffectKind) bool {
		return slices.ContainsFunc(out.Effects[mark:], func(x process.Effect) bool { return x.Kind == kind })
	}
	led, _ := r.now.Parts()
	led.Send(to, r.cfg.Self, out)
	r.dress(r.now, mark, out)
	switch current := r.kept(r.applied); {
	case did(process.SendState) || led.Low() > 0: // Without a checkpoint, the receiver needs all slots of the era.
	case r.kept(l.Index) != nil:
		out.SendStateAt(to, news, l.Index)
	case current != nil:
		offer := &In{l.Era, &signed.State{By: r.cfg.Self, Proof: &signed.Certificate{Phase: signed.Stable},
			Checkpoint: signed.Checkpoint{Summary: signed.Summary{Index: current.Index}, Content: current.Digest}}}
		out.Send(to, offer) // The receiver's host reads no state until f+1 have offered it.
		out.SendStateAt(to, offer, current.Index)
	case !did(process.Certify):
		out.Certify(r.applied)
	}
}

// isOffer reports whether a State is only the claim of its sender that the application had that state.
func isOffer(m *signed.State) bool { return len(m.Proof.Votes) == 0 }

func offered(m *signed.State) claim {
	return claim{m.By, signed.Hash("offer", wire.AppendBytes(wire.AppendUints(nil, m.Summary.Index), m.Content))}
}

// onState takes in a state of the latest era, in which this replica does not take part yet.
func (r *Replica) onState(m *signed.State, in *process.Input, out *process.Output) {
	l, s := r.link(), in.State
	if !l.Voters.Has(r.cfg.Self) || !l.Voters.Has(m.By) {
		return
	}
	if !isOffer(m) {
		if s != nil {
			r.adopt(m, in, out)
		}
		return
	}
	c := offered(m)
	r.claims = r.claims.with(c)
	if m.Describes(s) && s.Index > max(r.applied, l.Index) && r.claims.prove(l.Voters, c.digest, nil) {
		r.load(in, out)
	}
}

// load gives the application the state that came with the input, and begins the latest era at its first slot. Entries
// that the state already contains are not applied again.
func (r *Replica) load(in *process.Input, out *process.Output) {
	out.LoadState()
	r.applied, r.safe = in.State.Index, in.State.Index
	r.begin(in, out)
	r.past = nil
}

// adopt takes part in the latest era from a checkpoint on, whose state has come. An instance that has just
// been founded takes the state in; its records are those of a replica that crashed.
func (r *Replica) adopt(m *signed.State, in *process.Input, out *process.Output) {
	e, scratch := r.newEra(r.link()), process.Output{Chooser: out.Chooser}
	voters := process.Group{Voters: r.link().Voters}
	began := process.State{Index: r.link().Index, Group: voters}
	e.Step(process.Input{Kind: process.Start, Now: in.Now, State: &began}, &scratch)
	scratch.Reset()
	// The instance takes a checkpoint at the link's index without any state, so the comparison is not left to it.
	if !m.Describes(in.State) || in.State.Index <= r.applied {
		return
	}
	e.Step(process.Input{Kind: process.Receive, Now: in.Now, From: in.From, Msg: m, State: in.State}, &scratch)
	var saved process.Msg
	for i := range scratch.Effects {
		if x := &scratch.Effects[i]; x.Kind == process.Checkpoint {
			saved = x.Msg
		}
	}
	if saved == nil {
		return // no quorum signed it
	}
	r.leave(out)
	out.LoadState()
	r.applied, r.safe = in.State.Index, in.State.Index
	r.now, r.past = r.newEra(r.link()), nil
	r.now.Step(process.Input{Kind: process.Recover, Msg: saved}, &scratch)
	out.Checkpoint(&Snapshot{slices.Clone(r.links), saved})
	r.step(r.now, process.Input{Kind: process.Start, Now: in.Now,
		State: &process.State{Index: r.applied, Group: voters}}, out)
}
