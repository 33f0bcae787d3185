package nakamoto

import (
	"slices"

	"althing/process"
)

// In an open network, votes for a state prove little: anybody with enough hash power for a few blocks could cast them.
// So no state ever comes from a peer. A miner that cannot go back to one of its own computes it again from the chain.

// NeedsReplay implements process.Replayer. It is always false in a closed network.
func (r *Nakamoto) NeedsReplay() bool { return r.open != nil && r.open.stuck }

// genesis returns the ledger before the first block. The first entry does nothing; see found.
func (r *Nakamoto) genesis() Ledger { return Ledger{Place: r.at(0).Place, Index: 1} }

// startOpen begins to take part in an open network, whether this replica is in the group or not.
func (r *Nakamoto) startOpen(in *process.Input, out *process.Output) {
	s := in.State
	if r.group = s.Group.Voters; len(r.group) == 0 {
		panic(process.ErrStateLost) // The host has to supply the founders' state.
	}
	r.life = max(r.life+1, uint64(max(in.Date, 0))) // A founder that has lost its disk must not use a number again.
	r.applied, r.open.reached, r.silent = s.Index, s.Index, maxSilent+1
	if r.base.Index == 0 { // It has never run.
		assert(s.Index == 0, "an open network begins with an empty state, which every joiner can compute")
		r.base, r.ledger = r.genesis(), r.genesis()
		out.Checkpoint(r.snapshot())
		out.Send(r.cfg.Self, &Settled{r.settled}) // see found
	} else {
		out.Save(&Life{r.life})
		r.resumeOpen(s, out)
	}
	if r.unregistered() && len(r.chain) == 1 {
		r.lag = in.Date // The chain may be catching up with its schedule; mine takes the lag from its last block.
	}
	r.blind, r.moved = r.alone(), true
	r.setTimer(out)
	r.tickPeers(out)
}

// resumeOpen goes on from what the application has. That is a prefix of the settled blocks, unless these were replaced.
func (r *Nakamoto) resumeOpen(s *process.State, out *process.Output) {
	if r.adrift == nil && !r.has(r.settled) || r.adrift != nil && !r.has(r.adrift.Fork) {
		r.adrift = r.parting(out)
		out.Save(r.adrift)
	}
	if r.adrift != nil && s.Index > 0 {
		r.ledger, r.open.stuck = r.base, true
		return
	}
	if r.adrift != nil || s.Index < r.base.Index && r.base.Height > 0 {
		if r.adrift != nil {
			r.settled, r.adrift = r.adrift.Fork, nil
		}
		r.base = r.genesis()
		r.ledger = r.base
		out.Save(&Replay{r.settled})
		out.Send(r.cfg.Self, &Settled{r.settled}) // With an earlier record, a crash would leave this replica adrift.
		return
	}
	r.ledger = r.base
	r.found(out)
	r.deliver(r.settled.Height, out)
	if r.ledger.Index == r.applied {
		r.mark(out)
	}
}

// seekOpen takes back a state that the application had, or else asks the host for a replay. The host may have dropped
// a state without saying so, so one that does not come counts as gone.
func (r *Nakamoto) seekOpen(out *process.Output) {
	c := r.lastState(func(height uint64) bool { return height <= r.adrift.Fork.Height })
	if c == nil || r.stalled >= statePatience {
		r.open.stuck = true
		return
	}
	out.SendStateAt(r.cfg.Self, &State{By: r.cfg.Self, Checkpoint: *c}, c.Index)
}

// forgetState turns to an earlier state after one did not help. The host names states by their index, so that of an
// abandoned branch may hide it.
func (r *Nakamoto) forgetState(p Place, out *process.Output) {
	if i := slices.IndexFunc(r.states, func(k keptState) bool { return k.usable && k.Place == p }); i >= 0 {
		r.states[i] = keptState{}
		r.seekOpen(out)
	}
}

// statePatience is how many ticks a miner waits for a state of its own.
const statePatience = 120

// loadOpen goes on from a checkpoint of this replica's own. The blocks up to the fork stay settled: it has committed
// them before, and must report it if they are replaced.
func (r *Nakamoto) loadOpen(c *Checkpoint) {
	r.settled = c.Place
	if r.adrift != nil && r.has(r.adrift.Fork) {
		r.settled = r.adrift.Fork
	}
	if !r.has(r.base.Place) || r.base.Height > c.Height {
		r.base = r.genesis()
	}
	r.ledger, r.adrift, r.given = c.Ledger, nil, nil
	r.points = slices.DeleteFunc(r.points, func(p Ledger) bool { return p.Height > c.Height || !r.has(p.Place) })
	r.forgetStatesBeyond(c.Height)
	r.open.due, r.open.archive.asked, r.open.reached = Place{}, 0, c.Index
}

// delivered follows deliver, which may have stopped before the height because a content is not in memory.
func (r *Nakamoto) delivered(height uint64, out *process.Output) {
	if o := r.open; height > o.due.Height || !r.has(o.due) {
		o.due = r.at(height).Place
	}
	if r.open.Archive != 0 { // Only the monitor needs them, and they would keep archived contents in memory.
		r.given = slices.DeleteFunc(r.given, func(e process.Entry) bool { return e.Epoch+1 < r.ledger.Height })
	}
	r.settleAnonymous()
	r.reload(out)
	r.store(out)
}

// backlogged reports whether the application has yet to reach the oldest of the last checkpoints. A miner then asks for
// no more contents: while it syncs, they can come much faster than the application takes them.
func (r *Nakamoto) backlogged() bool {
	return r.open != nil && r.adrift == nil && len(r.states) == process.CertifiedStates &&
		r.states[0].Index > r.open.reached
}

// reach notes that the application has answered a Certify, and goes on if that was awaited.
func (r *Nakamoto) reach(index uint64, out *process.Output) {
	waited := r.backlogged()
	if r.open.reached = max(r.open.reached, index); waited {
		r.fetch(r.other(), out)
		r.reload(out)
	}
}

// tickBacklog ends a long wait for the application, whose host may have failed to compute a digest.
func (r *Nakamoto) tickBacklog() {
	o := r.open
	if !r.backlogged() {
		o.lagged = 0
	} else if o.lagged++; o.lagged == statePatience {
		o.reached = r.applied
	}
}

// lastLedger returns the one from which the entries after a height of the chain are computed. In a closed network that
// is base, because all later contents are in memory.
func (r *Nakamoto) lastLedger(height uint64) Ledger {
	l := r.base
	if r.open == nil {
		return l
	}
	if l.Height > height {
		l = r.genesis()
	}
	for _, p := range r.points {
		if p.Height <= height && r.has(p.Place) {
			l = p
		}
	}
	return l
}

// compactOpen notes how far the application is durable, so that a restart need not go through the blocks before.
func (r *Nakamoto) compactOpen(s *process.State, out *process.Output) {
	for r.adrift == nil && len(r.points) > 0 {
		p := r.points[0]
		if p.Index > s.Index || p.Height+r.open.Recent > r.tip().Height {
			break
		}
		r.given = slices.DeleteFunc(r.given, func(e process.Entry) bool { return e.Epoch <= p.Height })
		r.base, r.points = p, r.points[1:]
	}
	r.checkpointOpen(out)
}
