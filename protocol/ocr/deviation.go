package ocr

import (
	"fmt"
	"slices"
	"strings"

	"althing/oracle/aggregate"
	"althing/process"
)

// A Deviation is something that an operator did differently from the others, or against the protocol.
type Deviation struct {
	Kind  DeviationKind
	By    process.ID
	Round uint64

	Said, Agreed Reading    // of FarValue, OtherForm and NoValue
	Leader       process.ID // of Absent
	Proof        *Conflict  // of SignedTwice
}

// A DeviationKind says how an operator deviated.
type DeviationKind string

// Bad sources, a bad network or a Byzantine leader can cause the first six at an honest operator; see Lie.
const (
	FarValue    DeviationKind = "far-value"
	OtherForm   DeviationKind = "other-form"
	NoValue     DeviationKind = "no-value"
	Absent      DeviationKind = "absent"
	PassedOver  DeviationKind = "passed-over"
	Unfinished  DeviationKind = "unfinished"
	Unfounded   DeviationKind = "unfounded-proposal"
	Miscounted  DeviationKind = "wrong-proposal"
	Uncertified DeviationKind = "unsigned-report"
	SignedTwice DeviationKind = "signed-twice"
)

// Lie reports whether only a Byzantine operator deviates in this way.
func (k DeviationKind) Lie() bool {
	return k == Unfounded || k == Miscounted || k == Uncertified || k == SignedTwice
}

var deviationTexts = map[DeviationKind]string{
	Absent:      "has no observation in the round: it is down or late, or was left out by the leader",
	PassedOver:  "made no valid proposal in its turn, so another operator led",
	Unfinished:  "proposed a report, and did not publish it",
	Unfounded:   "proposed a report without a quorum of observations for the round",
	Miscounted:  "proposed a report that does not follow from the observations",
	Uncertified: "published a report that no quorum has signed",
	SignedTwice: "signed two different reports for one round",
}

// String says what the operator did, as a sentence without its subject.
func (d *Deviation) String() string {
	amount := func(r *Reading) string { return strings.TrimSpace(r.Value.String() + " " + r.Unit) }
	switch d.Kind {
	case FarValue:
		return fmt.Sprintf("observed %s for %s, and %s was agreed", amount(&d.Said), d.Agreed.Feed, amount(&d.Agreed))
	case OtherForm:
		return fmt.Sprintf("observed %s for %s, with another unit or other decimals than the agreed %s",
			amount(&d.Said), d.Agreed.Feed, amount(&d.Agreed))
	case NoValue:
		return "has no value for " + d.Agreed.Feed
	}
	return deviationTexts[d.Kind]
}

func (o *Operator) blame(d ...Deviation) { o.news.Deviations = append(o.news.Deviations, d...) }

// judge appends the deviations in a row of readings, if its feed is one of this operator.
func (o *Operator) judge(found []Deviation, from []*Observation, row []*Reading, agreed *Reading) []Deviation {
	f, ok := o.feed(agreed.Feed)
	if !ok {
		return found
	}
	for i, r := range row {
		d := Deviation{Kind: NoValue, By: from[i].By, Round: from[i].Round, Agreed: *agreed}
		switch {
		case r == nil:
		case !r.sameForm(agreed):
			d.Kind, d.Said = OtherForm, *r
		case r.Value.Text != agreed.Value.Text,
			aggregate.Deviates(r.Value.Units, agreed.Value.Units, o.options.Feeds[f].Tolerance):
			d.Kind, d.Said = FarValue, *r
		default:
			continue
		}
		found = append(found, d)
	}
	return found
}

// settle notes the first valid proposal of a round, and tells the host who deviated in it.
func (o *Operator) settle(m *Proposal, result outcome) {
	round := m.Vote.Head.Round
	if round <= o.settled {
		return
	}
	o.settled, o.news.Settled, o.news.Proposed = round, round, result.report.Entries
	o.blame(result.deviations...)
	for _, id := range o.group {
		if !slices.ContainsFunc(m.Observations, func(x *Observation) bool { return x.By == id }) {
			o.blame(Deviation{Kind: Absent, By: id, Round: round, Leader: m.Vote.By})
		}
	}
	for turn := o.turn(round); o.group.Turn(turn) != m.Vote.By; turn++ {
		o.blame(Deviation{Kind: PassedOver, By: o.group.Turn(turn), Round: round})
	}
}

// await notes that a leader owes a report, and blames the one before if it still does.
func (o *Operator) await(v *Vote) {
	if o.awaited != nil {
		o.blame(Deviation{Kind: Unfinished, By: o.awaited.By, Round: o.awaited.Head.Round})
	}
	o.awaited = v
}

// compare keeps the proof if a vote contradicts the one that came with the awaited report's proposal.
func (o *Operator) compare(v *Vote) {
	if o.awaited == nil || !o.awaited.contradicts(v) {
		return
	}
	proof := &Conflict{o.awaited, v}
	o.blame(Deviation{Kind: SignedTwice, By: v.By, Round: v.Head.Round, Proof: proof})
	if !slices.ContainsFunc(o.proofs, func(p process.Proof) bool { return p.Liar == v.By }) {
		o.proofs = append(o.proofs, proof.Accuses())
	}
}

// Accusations implements process.Accuser.
func (o *Operator) Accusations() []process.Proof { return o.proofs }
