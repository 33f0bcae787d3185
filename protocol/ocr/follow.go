package ocr

import (
	"slices"
	"time"

	"althing/oracle"
	"althing/process"
)

// grace returns how long a leader with a quorum of observations waits for the rest. Honest operators must arrive
// within it, or a liar that leaves out a feed keeps that feed out of the report.
func (o *Operator) grace() time.Duration { return o.options.Period / 8 }

// patience returns how long an operator waits for a proposal: the leader's grace, and as long again for the messages.
func (o *Operator) patience() time.Duration { return 2 * o.grace() }

// observe begins a round, unless a reading is of a feed that this operator does not have. Step 1
func (o *Operator) observe(round uint64, readings []Reading, out *process.Output) bool {
	for i := range readings {
		r := &readings[i]
		f, ok := o.feed(r.Feed)
		if !ok {
			return false
		}
		r.Unit, r.Due = o.options.Feeds[f].Unit, due(&o.options.Feeds[f], r.Value, round, o.latest[f])
	}
	o.passed, o.helped = 0, nil
	o.offer(round, readings, out)
	o.sendStatus(round, out)
	return true
}

// due reports whether a feed with this value needs a report after the last one.
func due(f *oracle.Feed, v oracle.Value, round uint64, last *oracle.Report) bool {
	if last == nil || round >= last.Round+uint64(f.Heartbeat.Milliseconds()) {
		return true
	}
	i, _ := last.Find(f.Name)
	return last.Entries[i].Unit != f.Unit || v.Deviates(last.Entries[i].Value, f.Deviation)
}

// offer sends the observation to the first leader of the round that was not passed over.
func (o *Operator) offer(round uint64, readings []Reading, out *process.Output) {
	leader := o.group.Turn(o.turn(round) + uint64(o.passed))
	o.observed = &Observation{By: o.self, Leader: leader, Round: round, Readings: readings}
	// Now: an observation promises nothing. After a crash, another one for the same round is as honest.
	out.SendNow(leader, o.observed)
	if o.passed < o.group.Faults() {
		out.SetTimer(patienceTimer, process.Span{Min: o.patience(), Max: o.patience()})
	}
}

// passOver turns to the next leader, if the round still has no proposal. Step 2
func (o *Operator) passOver(out *process.Output) {
	if o.observed != nil && o.observed.Round > o.settled {
		o.passed++
		o.offer(o.observed.Round, o.observed.Readings, out)
	}
}

// onProposal votes for the report, if it follows from the observations. Step 5
func (o *Operator) onProposal(m *Proposal, out *process.Output) {
	leader, round := m.Vote.By, m.Vote.Head.Round
	if leader == o.self {
		o.onVote(m.Vote, out)
		return
	}
	o.compare(m.Vote)
	if !o.founded(m) {
		o.blame(Deviation{Kind: Unfounded, By: leader, Round: round})
		return
	}
	result := o.tally(round, m.Observations)
	if result.report.Head() != m.Vote.Head {
		o.blame(Deviation{Kind: Miscounted, By: leader, Round: round})
		return
	}
	o.settle(m, result)
	if len(result.report.Entries) > 0 && o.promise(round, out) {
		o.await(m.Vote)
		out.Send(leader, &Vote{By: o.self, Head: m.Vote.Head})
	}
}

// founded reports whether a proposal has a quorum of observations that were made for its round and its leader.
func (o *Operator) founded(m *Proposal) bool {
	foreign := func(x *Observation) bool { return x.Round != m.Vote.Head.Round || x.Leader != m.Vote.By }
	return quorate(o.group, m.Observations, func(x *Observation) process.ID { return x.By }) &&
		!slices.ContainsFunc(m.Observations, foreign)
}

// promise saves that this operator votes in a round. It returns false if it has voted in that one, or in a later one.
func (o *Operator) promise(round uint64, out *process.Output) bool {
	if round <= o.voted {
		return false
	}
	o.voted = round
	o.save(&Voted{round}, out)
	return true
}
