package world

import (
	"maps"
	"slices"

	"althing/partition"
	"althing/process"
)

// keyClasses is the number of bits in Damage.Keys.
const keyClasses = 8

// Destroys reports whether the damage removes the record with this key from the data of a process.Rebuilder.
func (d Damage) Destroys(key string) bool {
	return d.State || d.Keys>>(uint64(partition.HashString(key))%keyClasses)&1 != 0
}

// damageRebuilder replaces records of the log by gaps, and removes records of the data.
func (d *disk) damageRebuilder(x Damage) {
	for i := x.First; i < x.First+x.Count; i++ {
		d.records[i] = record{gap: true}
	}
	maps.DeleteFunc(d.data, func(key string, _ []byte) bool { return x.Destroys(key) })
	d.damages++
	d.unaudited = true
}

// skipGap tells a process that a record of its log is unreadable.
func (r *replica) skipGap() { r.proc.(process.Rebuilder).Gap(r.disk.damages) }

// audit shows a process its data, if its disk was damaged after its last durable Checkpoint.
func (r *replica) audit() {
	if r.disk.unaudited {
		r.proc.(process.Rebuilder).Audit(slices.Values(r.data.Records()))
	}
}

// Rebuilding reports whether a running process.Rebuilder has yet to finish its start or a repair.
func (w *World) Rebuilding(id process.ID) bool {
	p, ok := w.replica(id).proc.(process.Rebuilder)
	return ok && p.Rebuilding()
}
