package dynamo

import (
	"slices"

	"althing/process"
	"althing/protocol/internal/roster"
)

// rebalance starts the handoff that follows a change of the ring.
func (r *Replica) rebalance() {
	for i := range r.places {
		r.places[i].left, r.places[i].synced = nil, nil
	}
	// Whether a comparison merges keys, and whether it adopts what the peer has seen, both depend on ownership. The two
	// must agree, so no session outlives its ring. The sweep clears the hints of places that this node now owns.
	r.session, r.swept = session{}, false
	r.hasten()
}

// hasten has all places compared immediately, one after the other, for some may have new owners. Each node begins with
// another place, so that several do not send a new owner the same keys.
func (r *Replica) hasten() {
	r.hurry = uint64(len(r.places) * len(r.peers))
	if i := slices.Index(r.group.Members, r.cfg.Self); i > 0 {
		r.turn = r.hurry * uint64(i) / uint64(len(r.group.Members))
	}
}

// handedOff notes that an owner has everything that this former owner holds of a place. Once all owners do, the records
// and what the place has seen are erased together.
func (r *Replica) handedOff(h *holding, owner process.ID, out *process.Output) {
	h.left = roster.Union(h.left, []process.ID{owner})
	if r.retainUntil != 0 { // See retainsRestored.
		return
	}
	for _, id := range r.ring.owners(h.place) {
		if !slices.Contains(h.left, id) {
			return
		}
	}
	*h = holding{place: h.place, count: h.count}
	r.since++
	out.Erase(&Left{h.place}, h.place.span())
}

// Places are some places, in ascending order.
type Places struct{ all []place }

// Has reports whether a leaf, as Listed returns it, is in one of the places.
func (s Places) Has(leaf uint64) bool {
	_, ok := slices.BinarySearch(s.all, place(leaf>>8))
	return ok
}

// HandedOff returns the places that this node still holds, although an owner has all that is here. No delete reaches
// their records, so a listing leaves them out.
func (r *Replica) HandedOff() (s Places) {
	for i := range r.places {
		if len(r.places[i].left) > 0 {
			s.all = append(s.all, r.places[i].place)
		}
	}
	return s
}
