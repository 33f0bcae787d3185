package tendermint

import (
	"slices"

	"althing/process"
)

// onStable counts a checkpoint vote: a quorum of matching ones makes the checkpoint stable.
func (r *Tendermint) onStable(v *Vote, out *process.Output) {
	if r.led.OnVote(v, r.cfg.Self, out) {
		r.trim()
	}
}

// trim drops the heights that no replica needs from here any more.
func (r *Tendermint) trim() {
	if low := r.led.Low(); low > r.low {
		r.log = slices.Clone(r.log[min(low-r.low, uint64(len(r.log))):])
		r.low = low
	}
}

// onCompact truncates the log up to the application's durable state.
func (r *Tendermint) onCompact(s *process.State, out *process.Output) {
	if r.led.Compact(s, r.cfg.Trailing, r.decided) {
		r.trim()
		out.Checkpoint(r.snapshot())
	}
}

func (r *Tendermint) snapshot() *Snapshot {
	return &Snapshot{Started: Started{Life: r.pool.Life}, Cast: r.cast, Valid: r.valid, Base: r.led.Base,
		Stable: r.led.Stable, Marks: slices.Clone(r.led.Marks), Log: slices.Clone(r.log)}
}

// onState installs a stable checkpoint, and the application's snapshot if this replica is behind it.
func (r *Tendermint) onState(m *State, s *process.State, out *process.Output) {
	if r.led.Adopt(m, r.cfg.Self, out) {
		r.trim()
		return
	}
	began := r.height()
	if !r.led.Load(m, s, r.group, &r.pool, out) {
		return
	}
	r.trim()
	r.stopTimers(out)
	r.shift(r.height() - began)
	r.cast, r.valid, r.round = Cast{}, nil, 1
	out.Checkpoint(r.snapshot())
	for _, b := range r.pool.Settle(&r.led.At) {
		r.toAll(b, out)
	}
	out.Send(m.By, r.position())
}
