package nakamoto

import (
	"slices"

	"althing/process"
)

// A keptState is one of the application states that the host keeps. The host drops the oldest for each new one, so a
// state of an abandoned branch still takes up a place: it is the zero value here.
type keptState struct {
	Checkpoint
	usable bool // The digest is known.
}

// mark has the host keep the application's state.
func (r *Nakamoto) mark(out *process.Output) {
	older := r.states[max(0, len(r.states)-process.CertifiedStates+1):]
	r.states = append(older, keptState{Checkpoint: Checkpoint{Ledger: r.ledger}})
	out.Certify(r.ledger.Index)
}

// certified has the blocks of this replica vote for a checkpoint.
func (r *Nakamoto) certified(s *process.State) {
	if i := slices.IndexFunc(r.states, func(k keptState) bool { return !k.usable && k.Index == s.Index }); i >= 0 {
		r.states[i].Content, r.states[i].usable = s.Digest, true
		r.stale = true
	}
}

// lastState returns the last kept state that is in the chain at a wanted height, or nil.
func (r *Nakamoto) lastState(wanted func(height uint64) bool) *Checkpoint {
	for i := len(r.states) - 1; i >= 0; i-- {
		if k := &r.states[i]; k.usable && r.has(k.Place) && wanted(k.Height) {
			return &k.Checkpoint
		}
	}
	return nil
}

// vote returns what the next block says of the state.
func (r *Nakamoto) vote() Vote {
	if r.open != nil {
		return Vote{}
	}
	if c := r.lastState(func(height uint64) bool { return height%checkpointEvery == 0 && height > 0 }); c != nil {
		return Vote{c.Height, c.Digest()}
	}
	return Vote{}
}

// own returns the last state from which this replica can go on without help, or nil.
func (r *Nakamoto) own() *Checkpoint {
	return r.lastState(func(height uint64) bool { return height >= r.low().Height })
}

// forgetStatesBeyond leaves only the states on the way to the one at a height of the chain. locate relies on that.
func (r *Nakamoto) forgetStatesBeyond(height uint64) {
	for i, k := range r.states {
		if !k.usable || k.Height > height || !r.has(k.Place) {
			r.states[i] = keptState{}
		}
	}
}
