package pnyx

import (
	"maps"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// onState takes in the data of others, if this replica is behind that barrier. What it has done itself came before
// it.
func (r *Replica) onState(m *State, out *process.Output) {
	i, c := m.Image, m.Proof
	if i.Barriers <= r.barriers || c.N != i.Barriers || c.Digest != i.digest() || !r.group.Valid(c, signed.Stable) {
		return
	}
	r.data, r.barriers, r.barrier, r.since = maps.Clone(i.Data), i.Barriers, i.Barrier, nil
	r.stable, r.mark = m, nil
	for _, id := range i.Upto {
		r.line(id.By()).pass(id.Number())
	}
	for _, id := range append(slices.Clone(i.Beyond), i.Barrier) {
		r.line(id.By()).finish(id.Number(), false)
	}
	r.forget()
	r.open = slices.DeleteFunc(r.open, func(m *matter) bool { return r.outcome(m.id) != unfinished })
	r.clients = slices.DeleteFunc(r.clients, func(c client) bool {
		o := r.outcome(c.id)
		if o != unfinished && c.id != 0 {
			out.Unsure(c.req, "this replica was behind, and has got the data from others: read it again")
		}
		return o != unfinished && c.id != 0
	})
	r.records = 0
	out.Checkpoint(r.snapshot())
}
