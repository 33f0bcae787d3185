package world

import (
	"slices"

	"althing/process"
	"althing/process/simsig"
)

// Twin makes a replica lie: a second copy of it starts with what is on its disk, under the
// same ID and key, and is replica number Replicas. The others cannot tell the two apart, and
// a message to their ID reaches both; Cut decides which of them each replica deals with. So
// they vote twice, tell different members different things, and forget what they said.
//
// The second copy has two disks, and changes to the other one with each Restart. So it goes on where it was some time
// ago, and quotes what others signed until then as the newest that it knows.
//
// Neither is checked from then on, and their answers reach no client. A Monitor that has a
// method Lies(process.ID) is told.
func (w *World) Twin(id process.ID) error {
	r := w.replica(id)
	switch {
	case r == nil:
		return errNobody
	case r.lost:
		return errGone
	case len(w.replicas) == MaxReplicas:
		return errFull
	}
	t := w.add(process.Group{})
	t.name, t.lies, w.twins = r.name, true, true
	w.distrust(r)
	t.disk = r.disk.clone()
	t.disk.crash(0)
	t.other = t.disk.clone()
	return w.boot(t, "twin")
}

// Lies reports whether the replica is Byzantine: it is compromised, has a twin, or is one.
func (w *World) Lies(id process.ID) bool { r := w.replica(id); return r != nil && r.lies }

// Name returns the ID that the others know a replica by: its own, or that of its twin.
func (w *World) Name(id process.ID) process.ID { return w.replica(id).name }

// Accused returns the liars against which some replica has had a proof, in the order found.
func (w *World) Accused() []process.ID { return slices.Clip(w.check.accused) }

// hear checks the proofs that r did not have before.
func (w *World) hear(r *replica, proofs []process.Proof) error {
	for ; r.proofs < len(proofs); r.proofs++ {
		p := &proofs[r.proofs]
		if l := w.replica(p.Liar); l == nil || !l.lies || !simsig.Holds(p.Msg, p.Liar) {
			return violation("Evidence", "replica %d says without a proof that %s", r.id, p.Text)
		}
		if !slices.Contains(w.check.accused, p.Liar) {
			w.check.accused = append(w.check.accused, p.Liar)
		}
	}
	return nil
}

// receivers returns the replicas that a message of r to an ID reaches.
func (w *World) receivers(r *replica, to process.ID) (ids []process.ID) {
	switch {
	case w.replica(to) == nil:
		return nil
	case to == r.name:
		return []process.ID{r.id}
	}
	for _, o := range w.replicas {
		if o.name == to {
			ids = append(ids, o.id)
		}
	}
	return ids
}
