package trial

import (
	"cmp"

	"althing/protocol/ocr"
	"althing/sim/adversary"
	"althing/sim/schedule"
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
	r.adversary = adversary.New(adversary.Config{Decode: ocr.Manual.Decode, World: r.w, Replicas: r.liars,
		Frame: adversary.FrameBytes, Seed: r.Seed, Do: func(a *schedule.Action) bool {
			done, v := schedule.Do(r.w, a)
			r.Violation = cmp.Or(r.Violation, v)
			return done
		}})
	r.after(period, evImprovise, 0, 0)
}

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
