package oraclesim

import (
	"althing/process"
	"althing/protocol/ocr"
	"althing/sim/adversary"
	"althing/world"
)

const (
	// improviseEvery is the mean time between two messages that the adversary sends of its own accord.
	improviseEvery = period / 10
	// floodChance is the chance, in millionths, that it then also floods a copy of an honest operator.
	floodChance = 5000
)

// startAdversary hands the Byzantine operators to the adversary.
func (r *run) startAdversary() {
	if len(r.liars) == 0 {
		return
	}
	for _, id := range r.liars {
		r.did(r.w.Compromise(id))
	}
	r.adversary = adversary.New(adversary.Config{Decode: ocr.Manual.Decode, World: r.w, Replicas: r.liars,
		Frame: adversary.FrameBytes, Seed: r.Seed, Network: tap{r}})
	r.after(period, evImprovise, 0, 0)
}

// A tap is the adversary's access to the network.
type tap struct{ r *run }

func (t tap) Forge(from, to process.ID, data []byte, state uint64) bool {
	err := t.r.w.Forge(from, to, data, state)
	t.r.did(err)
	return err == nil
}

func (t tap) Drop(id world.FlightID) { t.r.did(t.r.w.Drop(id)) }

// improvise lets the adversary act, or stops it when the first phase is over.
func (r *run) improvise() {
	a := r.adversary
	if !r.faulty() {
		r.adversary, r.Violation = nil, a.CheckMemory()
		r.Faults["forgery"], r.Faults["omission"] = a.Forged, a.Omitted
		return
	}
	r.after(1+a.Around(improviseEvery), evImprovise, 0, 0)
	a.Improvise()
	r.routeAll()
	if a.Chance(floodChance) && r.Violation == nil {
		r.Violation = a.Flood()
	}
}
