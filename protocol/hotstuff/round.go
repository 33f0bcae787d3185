package hotstuff

import (
	"cmp"
	"slices"

	"althing/process"
)

// raise takes in certificates that ended a round; see ends. It returns those that are news.
func (r *HotStuff) raise(c *Certificate, t *TimeoutCertificate) (high *Certificate, timeouts *TimeoutCertificate) {
	if c.View > r.high.View {
		r.high, high = c, c
	}
	if t != nil && t.Round > ended(r.high, r.timeouts) {
		r.timeouts, timeouts = t, t
	}
	if r.timeouts != nil && r.timeouts.Round <= r.high.View {
		r.timeouts = nil
	}
	r.decide()
	return high, timeouts
}

// learn takes in certificates that a replica has shown, saves what is news, and enters the round after
// them. It may ask that replica for blocks.
func (r *HotStuff) learn(c *Certificate, t *TimeoutCertificate, from process.ID, out *process.Output) {
	before := r.round()
	high, timeouts := r.raise(c, t)
	if high != nil {
		out.Save(high)
	}
	if timeouts != nil {
		out.Save(timeouts)
	}
	if round := r.round(); round > before {
		r.votes = slices.DeleteFunc(r.votes, func(v *Vote) bool { return v.View < round })
		r.endings, r.waits = nil, nil
	}
	if r.adopt(out); high != nil && from != r.cfg.Self {
		r.ask(from, out)
	}
}

// proceed does what has become possible: execute what is decided, vote, propose, and wait.
func (r *HotStuff) proceed(out *process.Output) {
	r.adopt(out)
	r.execute(out)
	if b := r.block(r.high); b != nil {
		r.epoch = max(r.epoch, b.Epoch)
	}
	if r.waits != nil {
		r.consider(r.waits, out)
	}
	r.propose(out)
	r.execute(out) // the certificate in a block that was just saved may decide others
	r.watch(out)
}

// execute hands over decided blocks in their order.
func (r *HotStuff) execute(out *process.Output) {
	if r.decide(); r.led.At.N == r.last() {
		return
	}
	for r.led.At.N < r.last() {
		r.led.Execute(r.executed(r.led.At.N+1), &r.pool, out)
	}
	r.settle(out)
}

// executed returns the batch of a decided slot.
func (r *HotStuff) executed(n uint64) []*Bundle { return r.decided[n-r.low].Batch }

// settle drops the bundles that are done with, and asks again for those of this replica that were
// skipped.
func (r *HotStuff) settle(out *process.Output) {
	for _, b := range r.pool.Settle(&r.led.At) {
		r.toAll(b, out)
	}
}

// unfinished reports whether requests are in blocks that have a certificate, and are not decided.
func (r *HotStuff) unfinished() bool {
	return slices.ContainsFunc(r.path(r.high), func(b *Block) bool { return len(b.Batch) > 0 })
}

// propose makes a block, if this replica leads the round, and somebody waits for one: with what clients
// asked for, or empty to decide the blocks before it.
func (r *HotStuff) propose(out *process.Output) {
	round := r.round()
	if round <= max(r.voted, r.timedOut) || r.leader() != r.cfg.Self {
		return
	}
	var batch []*Bundle
	if round <= r.head().Round+maxOpen {
		var proposed [][]*Bundle
		for _, b := range r.path(r.high) {
			proposed = append(proposed, b.Batch)
		}
		r.pool.Proposed(proposed...)
		batch = r.pool.Next(r.cfg.BatchBytes)
		r.pool.Proposed() // another leader may have another branch: each looks again
	}
	if len(batch) == 0 && !r.unfinished() && !r.pool.Waits() {
		return
	}
	parent := r.block(r.high)
	b := &Block{Round: round, N: parent.N + 1, Parent: r.high, Timeouts: r.timeouts,
		Epoch: r.epochAfter(parent, r.timeouts), Line: r.line(parent, round), Batch: batch}
	b.sum = b.hash()
	// Saved as its vote before it leaves: or, after a crash, the round could get another block.
	r.keep(b, true, out)
	for _, id := range r.group {
		if id != r.cfg.Self || r.collects(b) {
			out.Send(id, &Proposal{By: r.cfg.Self, Block: b})
		}
	}
}

// collects reports whether this replica is to lead the round after b, and so gets the votes for b.
func (r *HotStuff) collects(b *Block) bool { return r.turn(b, b.Round+1, 0) == r.cfg.Self }

// keep saves a block that is news, and whether this replica votes for it. It reports whether it saved anything.
func (r *HotStuff) keep(b *Block, vote bool, out *process.Output) bool {
	if !r.insert(b) && !vote {
		return false
	}
	out.Save(&Kept{Voted: vote, Block: b})
	if vote {
		r.voted = b.Round
	}
	r.decide()
	return true
}

// onProposal takes in the certificates that a block brings, and votes for it.
func (r *HotStuff) onProposal(m *Proposal, out *process.Output) {
	b := m.Block
	if !r.valid(b) || m.By != b.Line[0] {
		return
	}
	r.examine(m)
	r.learn(b.Parent, b.Timeouts, m.By, out)
	r.consider(m, out)
	if r.collects(b) {
		r.onVote(m.vote(), out)
	}
	r.hold(b)
	r.proceed(out)
}

// consider votes for a block of this round, unless this replica voted in it or ended it. The vote goes
// to the next leader.
func (r *HotStuff) consider(m *Proposal, out *process.Output) {
	b := m.Block
	if b.Round != r.round() || b.Round <= max(r.voted, r.timedOut) {
		return
	}
	parent := r.block(b.Parent)
	if parent == nil {
		r.waits = m // learn, or a later Status, asks for it
		return
	}
	r.waits = nil
	if !r.follows(b, parent) || len(b.Batch) > 0 && b.Round > r.head().Round+maxOpen {
		return
	}
	r.keep(b, true, out)
	out.Send(r.turn(b, b.Round+1, 0), b.vote(r.cfg.Self))
}

// onVote counts the votes for a block. With a quorum of them this replica has a certificate: it shows
// it with the next block, or else alone.
func (r *HotStuff) onVote(v *Vote, out *process.Output) {
	if v.View < r.round() || !r.group.Has(v.By) {
		return
	}
	i, found := slices.BinarySearchFunc(r.votes, v.By,
		func(v *Vote, by process.ID) int { return cmp.Compare(v.By, by) })
	switch {
	case !found:
		r.votes = slices.Insert(r.votes, i, v)
	case r.votes[i].View < v.View:
		r.votes[i] = v
	default:
		r.evidence.Compare(r.votes[i], v)
		return
	}
	c := v.Collect(r.votes)
	if len(c.Votes) < r.group.Quorum() {
		return
	}
	r.learn(c, nil, v.By, out)
	r.proceed(out)
	if r.high == c && r.voted <= c.View {
		r.toOthers(r.advance(), out)
	}
}

func (r *HotStuff) advance() *Advance {
	return &Advance{By: r.cfg.Self, High: r.high, Timeouts: r.timeouts}
}

// watch sets the timer of the round while requests wait, and stops it when none do.
func (r *HotStuff) watch(out *process.Output) {
	round := r.round()
	switch waits := r.timedOut < round && (r.pool.Waits() || r.unfinished()); {
	case waits && r.timed != round:
		r.timed = round
		s, lost := r.cfg.Election, min(round-1-r.high.View, maxPatience)
		out.SetTimer(roundTimer, process.Span{Min: s.Min << lost, Max: s.Max << lost})
	case !waits && r.timed > 0:
		r.timed = 0
		out.StopTimer(roundTimer)
	}
}

func (r *HotStuff) onTimer(in *process.Input, out *process.Output) {
	switch in.Timer {
	case roundTimer:
		r.timed = 0
		r.end(out)
	case statusTimer:
		r.tell(out)
		out.SetTimer(statusTimer, process.Span{Min: r.cfg.Heartbeat, Max: r.cfg.Heartbeat})
	}
}

// end stops voting in the present round, and says so.
func (r *HotStuff) end(out *process.Output) {
	r.timedOut = r.round()
	r.savePosition(out)
	r.toAll(r.timeout(), out)
	r.watch(out)
}

func (r *HotStuff) timeout() *Timeout {
	return &Timeout{By: r.cfg.Self, Round: r.round(), High: r.high, Timeouts: r.timeouts}
}

// onTimeout counts the replicas that end the round. It joins f+1, for one of them is honest; a quorum of
// them ends the round for all.
func (r *HotStuff) onTimeout(m *Timeout, out *process.Output) {
	if !r.ends(m.High, m.Timeouts) || m.Round != ended(m.High, m.Timeouts)+1 {
		return
	}
	r.learn(m.High, m.Timeouts, m.By, out)
	if m.Round == r.round() {
		i, found := slices.BinarySearchFunc(r.endings, m.By,
			func(m *Timeout, by process.ID) int { return cmp.Compare(m.By, by) })
		if !found {
			r.endings = slices.Insert(r.endings, i, m)
		}
		if len(r.endings) > r.group.Faults() && r.timedOut < m.Round {
			r.end(out)
		}
		if len(r.endings) >= r.group.Quorum() {
			t := &TimeoutCertificate{Round: m.Round}
			for _, o := range r.endings {
				t.Votes = append(t.Votes, TimeoutVote{By: o.By, High: o.High.View, Sig: o.Sig})
			}
			r.learn(r.high, t, m.By, out)
		}
	}
	r.proceed(out)
}
