package ocr

import (
	"slices"
	"strings"
	"time"

	"althing/internal/wire"
	"althing/oracle"
	"althing/process"
	"althing/protocol/internal/signed"
)

// Name is that of the protocol on the command line.
const Name = "oracle"

// Options are the settings of one operator.
type Options struct {
	// Period is the time from round to round, in whole milliseconds. All operators must have the same.
	Period time.Duration
	// Feeds are those of this operator, each name once.
	Feeds []oracle.Feed
	// After is a round up to which the operator does not vote. A host that may have lost its disk sets it to the last
	// round in which it can have voted.
	After uint64
}

// New returns the protocol with these options. Its processes are Operators, and its commands are made by Observe and
// Reconfigure.
func New(o Options) process.Protocol {
	o.Period, o.Feeds = max(o.Period, time.Millisecond), sortedFeeds(o.Feeds)
	return process.Protocol{
		Name:  Name,
		Paper: "Breidenbach, Cachin, Coventry, Juels and Miller, Chainlink Off-chain Reporting Protocol, 2021",
		New: func(c process.Config) process.Process {
			return &Operator{self: c.Self, options: &o, batch: signed.LimitsOf(&c).Batch(), voted: o.After,
				latest: make([]*oracle.Report, len(o.Feeds))}
		},
		Decode:  decode,
		Monitor: newMonitor,
		Facts: process.Facts{Faults: process.Byzantine, Order: process.Eventual, Rounds: 4,
			Replicas: func(f int) int { return 3*f + 1 }, Messages: func(n int) int { return 4*(n-1) + n }},
	}
}

// Observe returns the command that begins a round at an operator. The round is a multiple of the period. Of the
// readings only Feed and Value count; a feed without a value is left out.
func Observe(round uint64, readings []Reading) []byte {
	m := Observation{Round: round, Readings: slices.Clone(readings)}
	slices.SortFunc(m.Readings, func(a, b Reading) int { return strings.Compare(a.Feed, b.Feed) })
	return appendObservation([]byte{tagObservation}, &m)
}

const (
	patienceTimer process.Timer = iota + 1 // an operator waits for a proposal
	graceTimer                             // a leader waits for the last observations
)

// An Operator is one replica.
type Operator struct {
	self    process.ID
	options *Options
	batch   int // bytes that the observations of a Proposal may have together
	group   signed.Group
	applied uint64 // index of the host's application, which stays as it is

	// Saved.
	voted  uint64           // the last round in which this operator voted
	latest []*oracle.Report // for each of options.Feeds; nil: none

	// endorsed has, for each feed, the last round in which this operator may have voted for a value of it. The feed is
	// due until a report of that round or a later one is here: a leader could show its report to readers alone, who
	// would keep that value while the operators compare theirs with an older one.
	endorsed []uint64

	// As a follower.
	observed *Observation // its last one
	settled  uint64       // the last round with a valid proposal
	awaited  *Vote        // the leader's, of the last proposal that this operator voted for, until its report arrives

	// As a leader.
	heard     []*Observation // the last one from each operator, ascending by operator
	gathering uint64         // the round for which graceTimer runs
	draft     *oracle.Report // proposed, and with too few signatures; replaced, never changed
	draftHead oracle.Head

	helped      []process.ID // operators whose Status was answered in this round
	loggedItems int          // see save
	proofs      []process.Proof

	news News
}

// News is what an operator found in one Step. It is for the host, and no part of the state.
type News struct {
	Reports    []*oracle.Report // that are now the latest of a feed; at Start, all of those
	Settled    uint64           // a round in which the operators agreed, if only that nothing is due; 0: none
	Deviations []Deviation
	// Proposed has the values of the settled round, without signatures. Its report may never reach this operator.
	Proposed []oracle.Entry
}

// News returns what the last Step found.
func (o *Operator) News() News { return o.news }

// Step implements process.Process.
func (o *Operator) Step(in process.Input, out *process.Output) {
	o.news = News{}
	switch in.Kind {
	case process.Recover:
		o.recover(in.Msg)
	case process.Start:
		o.group, o.applied = slices.Clone(in.State.Group.Voters), in.State.Index
		o.endorsed = slices.Repeat([]uint64{o.voted}, len(o.latest))
		o.news.Reports = distinct(o.latest)
	case process.Submit:
		for _, q := range in.Reqs {
			o.submit(q, out)
		}
	case process.Receive:
		if o.group.Has(in.From) && o.group.Has(o.self) {
			o.receive(in.Msg, out)
		}
	case process.Timeout:
		if in.Timer == graceTimer {
			o.propose(o.gathering, out)
		} else {
			o.passOver(out)
		}
	case process.Compact:
		o.checkpoint(out)
	}
}

func (o *Operator) submit(q process.Request, out *process.Output) {
	if q.Kind != process.Command || !o.group.Has(o.self) {
		out.Refuse([]process.Request{q}, process.Unsupported, 0)
		return
	}
	if feeds, ok := decodeFeeds(q.Cmd); ok {
		o.reconfigure(feeds)
		out.Reply(q, nil)
		return
	}
	m, err := decode(q.Cmd)
	if own, ok := m.(*Observation); err != nil || !ok || !o.observe(own.Round, own.Readings, out) {
		out.Refuse([]process.Request{q}, process.Invalid, 0)
		return
	}
	out.Reply(q, nil)
}

func (o *Operator) receive(m process.Msg, out *process.Output) {
	switch m := m.(type) {
	case *Observation:
		o.onObservation(m, out)
	case *Proposal:
		o.onProposal(m, out)
	case *Vote:
		o.onVote(m, out)
	case *Report:
		o.onReport(m, out)
	case *Status:
		o.onStatus(m, out)
	}
}

// feed returns the index of one of this operator's feeds.
func (o *Operator) feed(name string) (int, bool) {
	return slices.BinarySearchFunc(o.options.Feeds, name, func(f oracle.Feed, name string) int {
		return strings.Compare(f.Name, name)
	})
}

// turn returns how many periods have passed before a round.
func (o *Operator) turn(round uint64) uint64 { return round / uint64(o.options.Period.Milliseconds()) }

// quorate reports whether the items are from a quorum, in ascending order, and so each from another operator.
func quorate[T any](g signed.Group, items []T, by func(T) process.ID) bool {
	for i, x := range items {
		if !g.Has(by(x)) || i > 0 && by(items[i-1]) >= by(x) {
			return false
		}
	}
	return len(items) >= g.Quorum()
}

// Status implements process.Process. The epoch is the round.
func (o *Operator) Status() process.Status {
	s := process.Status{Role: "operator", Last: o.applied, Commit: o.applied}
	if o.observed != nil {
		s.Epoch, s.Leader = o.observed.Round, o.observed.Leader
	}
	if s.Leader == o.self {
		s.Role = "leader"
	}
	return s
}

// Progress implements process.Process. There is no log to follow.
func (o *Operator) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process.
func (o *Operator) Clone() process.Process {
	c := *o
	c.latest, c.endorsed, c.heard = slices.Clone(o.latest), slices.Clone(o.endorsed), slices.Clone(o.heard)
	c.helped, c.proofs = slices.Clone(o.helped), slices.Clone(o.proofs)
	return &c
}

// AppendState implements process.Process.
func (o *Operator) AppendState(b []byte) []byte {
	appendID := func(b []byte, id process.ID) []byte { return wire.AppendUints(b, uint64(id)) }
	b = wire.AppendUints(b, uint64(o.self), o.applied, o.voted, o.settled, o.gathering, uint64(o.loggedItems))
	b = wire.AppendUints(signed.AppendList(b, o.options.Feeds, appendFeed), o.endorsed...)
	b = signed.AppendList(signed.AppendList(b, o.group, appendID), o.helped, appendID)
	b = signed.AppendList(b, distinct(o.latest), signed.Append)
	b = signed.AppendOptional(b, o.observed, appendObservation)
	b = signed.AppendOptional(b, o.awaited, appendVote)
	b = signed.AppendList(b, o.heard, appendObservation)
	b = signed.AppendOptional(b, o.draft, signed.Append)
	return signed.AppendList(b, o.proofs, func(b []byte, p process.Proof) []byte { return appendID(b, p.Liar) })
}
