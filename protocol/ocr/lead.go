package ocr

import (
	"cmp"
	"slices"

	"althing/oracle"
	"althing/process"
)

// onObservation keeps one observation for each operator: the last to arrive, and not that of the highest round, for a
// clock may have been set back. Step 3
func (o *Operator) onObservation(m *Observation, out *process.Output) {
	if m.Leader != o.self || m.Round <= max(o.settled, o.voted) {
		return
	}
	if len(appendObservation(nil, m)) > o.batch/len(o.group) {
		return // the Proposal quotes it. With the default frame, even oracle.MaxFeeds readings fit.
	}
	i, found := slices.BinarySearchFunc(o.heard, m.By, func(x *Observation, by process.ID) int {
		return cmp.Compare(x.By, by)
	})
	if !found {
		o.heard = slices.Insert(o.heard, i, nil)
	}
	o.heard[i] = m
	switch n := len(o.observations(m.Round)); {
	case n == len(o.group):
		o.propose(m.Round, out)
	case n >= o.group.Quorum() && m.Round > o.gathering:
		o.gathering = m.Round
		out.SetTimer(graceTimer, process.Span{Min: o.grace(), Max: o.grace()})
	}
}

// observations returns those of a round that were sent to this operator.
func (o *Operator) observations(round uint64) []*Observation {
	return slices.DeleteFunc(slices.Clone(o.heard), func(x *Observation) bool { return x.Round != round })
}

// propose computes the report of a round, and votes for it. A report without entries is proposed too, so that the
// others stop waiting, and see who deviates. Step 3
func (o *Operator) propose(round uint64, out *process.Output) {
	o.gathering = 0
	out.StopTimer(graceTimer)
	observations := o.observations(round)
	if len(observations) < o.group.Quorum() {
		return
	}
	o.heard = slices.DeleteFunc(o.heard, func(x *Observation) bool { return x.Round <= round })
	result := o.tally(round, observations)
	if !o.promise(result.report, out) {
		return
	}
	m := &Proposal{&Vote{By: o.self, Head: result.report.Head()}, observations}
	if len(result.report.Entries) > 0 {
		o.draft, o.draftHead = result.report, m.Vote.Head
	}
	o.settle(m, result)
	for _, id := range o.group {
		out.Send(id, m)
	}
}

// onVote adds a signature to the proposed report, and publishes the report when it has a quorum. Step 6
func (o *Operator) onVote(m *Vote, out *process.Output) {
	if o.draft == nil || m.Head != o.draftHead {
		return
	}
	r := *o.draft
	i, found := slices.BinarySearchFunc(r.Signatures, int(m.By), func(s oracle.Signature, by int) int {
		return cmp.Compare(s.Operator, by)
	})
	if found {
		return
	}
	r.Signatures = slices.Insert(slices.Clone(r.Signatures), i, oracle.Signature{Operator: int(m.By), Bytes: m.Sig})
	if o.draft = &r; len(r.Signatures) < o.group.Quorum() {
		return
	}
	o.draft = nil
	published := &Report{By: o.self, Report: &r}
	for _, id := range o.group {
		// Now: each vote in the report left its operator only when the round was durable there.
		out.SendNow(id, published)
	}
}
