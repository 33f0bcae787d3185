package ocr

import (
	"slices"
	"time"

	"althing/oracle"
	"althing/process"
)

// grace returns how long a leader with a quorum of observations waits for the rest. All honest operators must arrive
// within it, or a Byzantine operator that leaves out a feed keeps that feed out of the report. So hosts give their
// sources less time.
func (o *Operator) grace() time.Duration { return o.options.Period / 4 }

// patience returns how long an operator waits for a proposal: until the last honest observation has arrived, and for
// the grace that may begin only then.
func (o *Operator) patience() time.Duration { return 2 * o.grace() }

// observe begins a round, unless a reading is of a feed that this operator does not have. Step 1
func (o *Operator) observe(round uint64, readings []Reading, out *process.Output) bool {
	for i := range readings {
		r := &readings[i]
		f, ok := o.feed(r.Feed)
		if !ok {
			return false
		}
		r.Unit = o.options.Feeds[f].Unit
		r.Due = roundOf(o.latest[f]) < o.endorsed[f] || due(&o.options.Feeds[f], r.Value, round, o.latest[f])
	}
	o.helped = nil
	o.offer(o.group.Turn(o.turn(round)), round, readings, out)
	out.SetTimer(patienceTimer, process.Span{Min: o.patience(), Max: o.patience()})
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

func (o *Operator) offer(leader process.ID, round uint64, readings []Reading, out *process.Output) {
	o.observed = &Observation{By: o.self, Leader: leader, Round: round, Readings: readings}
	// Now: an observation promises nothing. After a crash, another one for the same round is as honest.
	out.SendNow(leader, o.observed)
}

// passOver turns to the next leader, if the round still has no proposal. Step 2
func (o *Operator) passOver(out *process.Output) {
	if m := o.observed; m != nil && m.Round > o.settled {
		o.offer(o.group.Turn(o.turn(m.Round)+1), m.Round, m.Readings, out)
	}
}

// onProposal votes for the report, if it follows from the observations. Step 5
func (o *Operator) onProposal(m *Proposal, out *process.Output) {
	leader, round := m.Vote.By, m.Vote.Head.Round
	if leader == o.self {
		o.onVote(m.Vote, out)
		return
	}
	if o.compare(m.Vote); round <= o.settled {
		return
	}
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
	if len(result.report.Entries) > 0 && o.promise(result.report, out) {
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

// promise saves that this operator votes for a report. It returns false if it has voted in that round or a later one.
func (o *Operator) promise(r *oracle.Report, out *process.Output) bool {
	round := r.Round
	if round <= o.voted {
		return false
	}
	o.voted = round
	for i := range r.Entries {
		if f, ok := o.feed(r.Entries[i].Feed); ok {
			o.endorsed[f] = round
		}
	}
	o.save(&Voted{round}, out)
	return true
}
