package pnyx

import (
	"maps"
	"slices"

	"althing/process"
	"althing/protocol/internal/signed"
)

// covers reports whether all of others is finished where upto is.
func covers(upto, others []ID) bool {
	return !slices.ContainsFunc(others, func(o ID) bool { return !covered(o, upto) })
}

// covered reports whether upto names this transaction or a later one of its submitter, or is of a later era.
func covered(id ID, upto []ID) bool {
	return id.Era() < eraOf(upto) || slices.ContainsFunc(upto, func(o ID) bool { return o.By() == id.By() && o >= id })
}

// raise submits a barrier when one is due. The replicas take turns; if one does not do it, the next will.
func (r *Replica) raise(out *process.Output) {
	if !r.due(1) {
		r.overdue = 0
		return
	}
	r.overdue++
	turn := r.distance(r.barrier.By())
	if !r.mayIssue(0) || r.late() {
		return
	}
	if r.overdue%r.pause(0) == 1+turnTicks*turn {
		r.issue(&Transaction{ID: NewID(r.cfg.Self, r.number+1), Upto: r.upto()}, out)
	}
}

// distance returns how many replicas take their turn between another one and this.
func (r *Replica) distance(from process.ID) uint64 {
	n := len(r.group)
	return uint64((slices.Index(r.group, r.cfg.Self) - slices.Index(r.group, from) - 1 + n) % n)
}

// latest returns the image after the last barrier, or nil if there was none.
func (r *Replica) latest() *Image {
	if r.mark == nil && r.stable != nil {
		return r.stable.Image
	}
	return r.mark
}

// pass records that a barrier is done, and takes the image. All honest replicas have done the same transactions at
// this point, and the image names them all: its receiver must do none of them again.
func (r *Replica) pass(t *Transaction) {
	upto, past := slices.Clone(t.Upto), Past{}
	if last := r.latest(); last != nil { // a barrier may cover less than the one before, whose outcomes are forgotten
		for i := range upto {
			upto[i] = max(upto[i], last.Upto[i])
		}
		past = last.Past
	}
	var beyond []ID
	for _, id := range upto {
		beyond = r.line(id.By()).appendKept(beyond, id.Number())
	}
	beyond = slices.DeleteFunc(beyond, func(id ID) bool { return id == t.ID })
	slices.Sort(beyond)
	r.barriers, r.transfers.doubted = r.barriers+1, 0
	r.mark = &Image{Barriers: r.barriers, Barrier: t.ID, Upto: upto, Beyond: beyond, Data: maps.Clone(r.data),
		Past: past}
	if t.Next != nil {
		r.mark = opening(r.mark, r.chain[:t.Next.Era:t.Next.Era])
		r.enter(r.mark)
	}
	r.markDigest = r.mark.digest()
	r.barrier, r.since, r.sinceSize, r.drops = t.ID, nil, 0, 0
	r.forgetPaces(barrierRank)
}

// precedesImage reports whether a certified transaction was done before the stable image, so that the data contain
// its effect already. An image that release 0.2 certified may fail to name such a transaction.
//
// The certificates of a transaction and of the barrier before it share an honest replica, whose endorsement depends
// on that barrier. So a certificate without such a dependency belongs to an earlier time.
func (r *Replica) precedesImage(c *Case) bool {
	return r.stable != nil && !slices.ContainsFunc(c.Endorsements, func(e *Endorsement) bool {
		return slices.Contains(e.Deps, r.barrier) || slices.Contains(e.Deps, r.stable.Image.Barrier)
	})
}

// vouch returns this replica's vote for its latest image.
func (r *Replica) vouch() *signed.Vote {
	d := r.markDigest
	if r.mark == nil {
		d = r.stable.Proof.Digest
	}
	return &signed.Vote{Phase: signed.Stable, By: r.cfg.Self, N: r.barriers, Digest: d}
}

// vouchers returns the votes of a group for an image.
func (r *Replica) vouchers(g signed.Group, barriers uint64, d signed.Digest) *signed.Certificate {
	c := (&signed.Vote{Phase: signed.Stable, N: barriers, Digest: d}).Collect(r.marks)
	c.Votes = slices.DeleteFunc(c.Votes, func(v signed.Voter) bool { return !g.Has(v.By) })
	return c
}

// onStable counts the replicas that had the same data after a barrier. With a quorum, what came before it may go.
func (r *Replica) onStable(v *signed.Vote, out *process.Output) {
	i := slices.IndexFunc(r.marks, func(o *signed.Vote) bool { return o.By == v.By })
	switch {
	case i < 0:
		r.marks = append(r.marks, v)
	case r.marks[i].N <= v.N:
		r.marks[i] = v
	}
	if r.mark == nil {
		return
	}
	if c := r.vouchers(r.group, r.barriers, r.markDigest); len(c.Votes) >= r.group.Quorum() {
		r.stable, r.mark = &State{By: r.cfg.Self, Image: r.mark, Proof: c}, nil
		r.save(r.stable, out)
		r.forget()
	}
}

// forget drops the decisions that the stable image stands for. It keeps in mind for one more image what became of
// them. The last decisions of an era stay for one more image too: a replica that is only a little late needs them to
// answer its clients.
func (r *Replica) forget() {
	for _, id := range r.stable.Image.Upto {
		l := r.line(id.By())
		l.forget(l.next)
		l.next = id.Number()
	}
	r.history = slices.DeleteFunc(r.history, func(id ID) bool {
		gone := covered(id, r.stable.Image.Upto) && !slices.Contains(r.since, id)
		if ended := r.stable.Image.Barrier.Era(); ended < r.era {
			gone = id.Era() < ended
		}
		if gone {
			delete(r.decided, id)
		}
		return gone
	})
}
