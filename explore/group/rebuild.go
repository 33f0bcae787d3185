package group

import (
	"maps"
	"slices"

	"althing/process"
	"althing/world"
)

// damageable returns how many durable records a corruption can hit.
func (r *replica) damageable() int {
	if _, ok := r.proc.(process.Rebuilder); ok {
		return len(r.durable)
	}
	return r.faults.Covered()
}

// corruptRebuilder replaces records of the log by gaps, and removes records of the data. Other states share both.
func (r *replica) corruptRebuilder(d world.Damage) {
	r.durable, r.stored, r.unaudited = slices.Clone(r.durable), maps.Clone(r.stored), true
	for i := d.First; i < d.First+d.Count; i++ {
		r.durable[i] = record{gap: true}
	}
	maps.DeleteFunc(r.stored, func(key string, _ []byte) bool { return d.Destroys(key) })
}

// audit shows a process its data, if its disk was damaged after its last durable Checkpoint.
func (x *stage) audit() {
	if r := &x.r; r.unaudited && x.o.err == nil {
		defer x.catchPanic()
		r.proc.(process.Rebuilder).Audit(slices.Values(r.data.Records()))
	}
}
