package hotstuff

import (
	"slices"

	"althing/process"
)

// onStable counts a checkpoint vote: a quorum of matching ones makes the checkpoint stable.
func (r *HotStuff) onStable(v *Vote, out *process.Output) {
	if r.led.OnVote(v, r.cfg.Self, out) {
		r.trim()
	}
}

// trim drops the blocks that no replica needs from here any more, but for the last one of them: it tells
// who leads after it.
func (r *HotStuff) trim() {
	low := r.led.Low()
	switch {
	case low <= r.low:
		return
	case low <= r.last():
		r.decided = slices.Clone(r.decided[low-r.low:])
	default:
		r.decided = []*Block{{N: low, Parent: first}} // this replica lacks it
	}
	r.low = low
	r.prune()
}

// onCompact truncates the log up to the application's durable state.
func (r *HotStuff) onCompact(s *process.State, out *process.Output) {
	if r.led.Compact(s, r.cfg.Trailing, r.executed) {
		r.trim()
		out.Checkpoint(r.snapshot())
	}
}

func (r *HotStuff) snapshot() *Snapshot {
	return &Snapshot{Position: Position{Life: r.pool.Life, Voted: r.voted, TimedOut: r.timedOut}, High: r.high,
		Timeouts: r.timeouts, Base: r.led.Base, Stable: r.led.Stable, Marks: slices.Clone(r.led.Marks),
		Decided: slices.Clone(r.decided), Open: slices.Clone(r.open)}
}

// onState installs a stable checkpoint, and the application's snapshot if this replica is behind it.
func (r *HotStuff) onState(m *State, s *process.State, out *process.Output) {
	if r.led.Adopt(m, r.cfg.Self, out) {
		r.trim()
		return
	}
	if r.led.Load(m, s, r.group, &r.pool, out) {
		r.trim()
		out.Checkpoint(r.snapshot())
		r.settle(out)
		r.proceed(out)
	}
}
