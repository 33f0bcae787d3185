package pnyx

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

const (
	// repeatEvery is how many ticks pass before a replica says again what it knows of a transaction.
	repeatEvery = 4
	// maxCatchUp bounds the decisions that a replica is sent for one Status.
	maxCatchUp = 32
)

// onTick lets time pass: it repeats what may have been lost, and tells the others what is finished here.
func (r *Replica) onTick(out *process.Output) {
	if r.Standing() == Retired {
		r.tickTransfers(out)
		return
	}
	if r.ask(out); !r.group.Has(r.cfg.Self) {
		r.tickTransfers(out)
		return
	}
	for _, m := range r.open {
		if m.known() && m.age < 4*patience+m.grace {
			m.age++
		}
		m.vote.Tick(seat{r, m, out})
		m.news = true
		r.tell(m, out)
		if m.vote.Began() || m.age%repeatEvery == repeatEvery-1 {
			r.repeat(m, out)
		}
	}
	for i := range r.clients {
		r.clients[i].pause = max(r.clients[i].pause, 1) - 1
	}
	if r.mark != nil {
		r.toAll(r.vouch(), out)
	}
	r.toOthers(r.status(), out)
	r.tickTransfers(out)
	r.raise(out)
	r.tickApprovals(out)
}

func (r *Replica) status() *Status {
	m := &Status{By: r.cfg.Self, Upto: r.upto(), Barriers: r.barriers}
	for i := range r.lines {
		for _, number := range r.lines[i].beyond {
			m.Beyond = append(m.Beyond, NewID(r.lines[i].by, number))
		}
	}
	return m
}

// repeat says again what this replica knows and has signed of a matter.
func (r *Replica) repeat(m *pendingTxn, out *process.Output) {
	if m.own != nil && m.transaction == nil {
		r.toAll(m.own, out)
	}
	if m.endorsed != nil && !slices.ContainsFunc(m.said, func(e *Endorsement) bool { return e.By == r.cfg.Self }) {
		r.toAll(m.endorsed.Endorsement, out) // its signature is lost since a restart
	}
	if m.transaction != nil {
		x := &Report{By: r.cfg.Self, Case: m.certificate}
		if x.Case == nil {
			x.Case = &Case{Transaction: m.transaction, Endorsements: slices.Clone(m.said)}
		}
		for _, v := range []*signed.Vote{m.pledge, m.vote.Prevote, m.vote.Precommit} {
			if v != nil {
				x.Votes = append(x.Votes, v)
			}
		}
		r.toAll(x, out)
		return
	}
	for _, v := range []*signed.Vote{m.pledge, m.vote.Prevote, m.vote.Precommit} {
		if v != nil {
			r.toAll(v, out)
		}
	}
}

// onStatus sends a replica the decisions that it lacks; or the data, if those are forgotten here. A replica
// of an earlier era is sent the change that ended it, and then asks for the data itself.
func (r *Replica) onStatus(m *Status, now time.Duration, out *process.Output) {
	if r.removed() {
		r.onGoneOn(m)
	}
	era := eraOf(m.Upto)
	if g := r.votersOf(era); m.By == r.cfg.Self || !g.Has(m.By) || len(m.Upto) != len(g) {
		return
	}
	if era < uint64(len(r.chain)) && r.told.Due(m.By, now, r.cfg.Election.Min) {
		r.sendChange(m.By, era, out)
	}
	s := r.stable
	if s != nil && s.Image.era() == era && m.Barriers < s.Image.Barriers && !covers(m.Upto, s.Image.Upto) {
		r.offerState(m.By, now, out)
		return
	}
	beyond := slices.Sorted(slices.Values(m.Beyond))
	lacks := func(id ID) bool {
		if id.Era() != era { // The sender may be no member in another one.
			return false
		}
		if !slices.ContainsFunc(m.Upto, func(o ID) bool {
			return o.By() == id.By() && o < id && id.Number() <= o.Number()+window
		}) {
			return false
		}
		_, finished := slices.BinarySearch(beyond, id)
		return !finished
	}
	sent, size := 0, 0
	for _, id := range r.history { // in this order, the receiver can finish each decision when it arrives
		if sent < maxCatchUp && size < r.maxTransaction() && lacks(id) {
			d := *r.decided[id]
			sent, size = sent+1, size+d.size()
			d.By = r.cfg.Self
			out.Send(m.By, &d)
		}
	}
}
