package pnyx

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// trusted returns the group of which f+1 replicas are enough to vouch for an image: the latest that this replica knows,
// or the one that the operator of a joiner has named.
func (r *Replica) trusted() signed.Group {
	if r.era == 0 {
		return signed.Named(&r.cfg)
	}
	return r.latestGroup()
}

// believes reports whether a certificate is a reason to load or fetch an image.
//
// The members of an ended era may have been removed for a reason. Their certificate is the last resort for when the
// latest members cannot vouch for any image, because they need this replica for that.
func (r *Replica) believes(c *signed.Certificate) bool {
	if r.trusted().Valid(c, signed.Stable) {
		return true
	}
	if r.stalled < 2*patience || slices.ContainsFunc(r.marks, r.vouched) {
		return false
	}
	return slices.ContainsFunc(r.chain[r.era-1:], func(era *Configuration) bool {
		return signed.Group(era.Voters).Valid(c, signed.Stable)
	})
}

// certifies reports whether those who signed an image may speak for it: a quorum of the trusted group, or of its era.
func (r *Replica) certifies(c *signed.Certificate, image *Image) bool {
	g := r.votersOf(image.era())
	return r.trusted().Valid(c, signed.Stable) || g != nil && image.era() >= r.era && g.Valid(c, signed.Stable)
}

// vouched reports whether a vote is for an image ahead of this replica, and f+1 of the trusted group have cast it.
func (r *Replica) vouched(v *signed.Vote) bool {
	g := r.trusted()
	return v.N > r.barriers && len(r.vouchers(g, v.N, v.Digest).Votes) > g.Faults()
}

// knows reports whether a replica is or was a member. Only those are heard.
func (r *Replica) knows(id process.ID) bool {
	return r.trusted().Has(id) ||
		slices.ContainsFunc(r.chain, func(c *Configuration) bool { return slices.Contains(c.Voters, id) })
}

// ask tells the latest group what this replica lacks for taking part in the latest era, or for leaving, if anything.
// A late replica asks for an image only once decisions bring it no further: they tell it what became of its clients.
func (r *Replica) ask(out *process.Output) {
	m := &Lacks{By: r.cfg.Self, Barriers: r.barriers}
	switch r.Standing() {
	case Joining:
		m.Image = true
	case Late, Leaving:
		r.stalled = min(r.stalled+1, 4*patience)
		m.Eras, m.Image = []uint64{uint64(len(r.chain))}, r.stalled >= patience && !r.removed()
	default:
		if r.asked = max(r.asked, 1) - 1; r.asked > 0 || !slices.Contains(r.changes, nil) {
			return
		}
		r.asked = patience // The host may lack the keys for good, so this is slow.
		for i, d := range r.changes {
			if d == nil && len(m.Eras) < maxCatchUp {
				m.Eras = append(m.Eras, uint64(i+1))
			}
		}
	}
	for _, id := range r.trusted() {
		if id != r.cfg.Self {
			out.Send(id, m)
		}
	}
}

// onLacks sends a replica the changes that it asks for. A member is offered the data too. One that was removed gets no
// data, but a Status, which tells it only the era of this replica. An honest replica asks once in a tick.
func (r *Replica) onLacks(m *Lacks, now time.Duration, out *process.Output) {
	if r.era == 0 || len(m.Eras) > maxCatchUp || !ascending(m.Eras) || !r.helped.Due(m.By, now, r.cfg.Heartbeat/2) {
		return
	}
	size := 0
	for _, era := range m.Eras {
		if size < r.maxTransaction() {
			size += r.sendChange(m.By, era, out)
		}
	}
	switch last := r.latest(); {
	case r.era == 1:
	case !r.group.Has(m.By):
		out.Send(m.By, &Status{By: r.cfg.Self, Upto: origins(r.group, r.era)})
	case m.Image && m.Barriers < last.Barriers:
		r.offerState(m.By, now, out)
	}
}

// sendChange sends the Decision that ended an era, if this replica has it, and returns its size.
func (r *Replica) sendChange(to process.ID, era uint64, out *process.Output) int {
	if era == 0 || era > uint64(len(r.changes)) || r.changes[era-1] == nil {
		return 0
	}
	d := *r.changes[era-1]
	d.By = r.cfg.Self
	out.Send(to, &d)
	return d.size()
}

// learn keeps the Decision that ended an era, even if this replica cannot do the change yet or has passed it in an
// image. A quorum of that era proves it, and an era has only one.
func (r *Replica) learn(d *Decision, out *process.Output) {
	era, next := d.ID.Era(), d.Next()
	g := r.votersOf(era)
	if next == nil || g == nil || next.Era != era+1 || era < uint64(len(r.chain)) && r.changes[era-1] != nil ||
		d.wrong(g) != nil {
		return
	}
	// The host of a later receiver must be able to verify all of it, so only the members' endorsements stay.
	if c := d.Case.quorate(g); c != nil {
		l := &Link{Decision: &Decision{By: r.cfg.Self, ID: d.ID, Case: c, Proof: d.Proof}}
		r.link(l.Decision)
		r.save(l, out)
		r.stalled = 0
	}
}

// onGoneOn notes that a member takes part in the latest era that this replica, which was removed, knows.
func (r *Replica) onGoneOn(m *Status) {
	if eraOf(m.Upto) >= uint64(len(r.chain)) && !r.begun.Has(m.By) {
		r.begun = append(slices.Clip(r.begun), m.By)
	}
}
