// Package oraclesim simulates an oracle network with Byzantine sources and operators. The operators are the processes
// of protocol/ocr in a World, and compute their values with package feeds, as live ones do. A seed determines a run.
//
// In the first phase, messages are lost, duplicated and delayed, links are cut, operators crash, and their clocks
// differ by up to a period. In the second phase, only the Byzantine faults continue. A run checks these properties in
// addition to those of the World and of the protocol's monitor:
//
//	SourceRange   a reported value is within the range that honest sources gave in its round
//	Liveness      in the second phase, each round with an honest leader brings its report to all honest operators
//	CatchUp       in the end, each honest operator has a report of each feed that is as new as its heartbeat requires
//
// A Byzantine operator is a Liar with a twin (world.World.Twin). During the first phase, the adversary of package
// sim/adversary also mutates its messages.
//
// A Byzantine source gives each operator a different answer: an outlier, a value just outside the honest range, or
// none.
package oraclesim

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"althing/oracle"
	"althing/process"
	"althing/protocol/ocr"
	"althing/quorum"
	"althing/sim/adversary"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/trace"
	"althing/world"
)

// Options say what to simulate.
type Options struct {
	Seed      uint64
	Operators int // 0: drawn from 4 to 7
	Sources   int // of each feed; 0: drawn from 3 to 7
	Rounds    int // of the first phase; 0: DefaultRounds
	// Liars and LyingSources may be more than a network survives, but one of each stays honest. nil: the most that it
	// survives.
	Liars, LyingSources *int
	Trace               io.Writer // if set, gets a trace: see package trace
}

// DefaultRounds lets each of seven operators lead three times.
const DefaultRounds = 21

// TraceName is the protocol in the header of a trace. Such a trace can be drawn, but only its seed repeats it.
const TraceName = "oracle-trial"

// A Result is the result of a run.
type Result struct {
	Seed                                    uint64
	Operators, Liars, Sources, LyingSources int
	Rounds, Reports, Values                 int
	Accused                                 int // liars against which an honest operator has a proof
	Events, Digest                          uint64
	Faults                                  map[string]int
	Deviations                              map[ocr.DeviationKind]int // of liars, as honest operators saw them
	Violation                               *world.Violation
}

const period = time.Second

// A run is one simulation.
type run struct {
	Result
	w      *world.World
	agenda eventqueue.Queue
	dice   rng.Source
	market *market
	liars  []process.ID

	adversary *adversary.Adversary // nil after the first phase, or if all operators are honest

	faultProfile
	nodes   []node                    // by ID, from 1; twins follow the operators
	votes   map[[2]uint64]oracle.Head // of honest operators, by operator and round
	holders map[uint64][]process.ID   // the honest operators that got the report of a round
}

// Run simulates one seed. It returns an error only if the trace cannot be written.
func Run(o Options) (Result, error) {
	r := newRun(&o)
	var t *trace.Writer
	if o.Trace != nil {
		t = trace.NewWriter(o.Trace, trace.Header{Protocol: TraceName, Seed: o.Seed,
			Options: fmt.Sprintf("operators=%d liars=%v sources=%d", r.Operators, r.liars, r.Sources)})
		r.w.Observe = t.Write
	}
	r.play()
	r.Events, r.Digest, r.Accused = r.w.Events(), r.w.Digest(), len(r.w.Accused())
	if t == nil {
		return r.Result, nil
	}
	if r.Violation != nil {
		t.Write(&trace.Event{Time: r.w.Now(), Seq: r.Events + 1, Kind: "violation", Note: r.Violation.Error()})
	}
	return r.Result, t.Flush()
}

func newRun(o *Options) *run {
	r := &run{dice: rng.New(o.Seed, 0), holders: map[uint64][]process.ID{}, votes: map[[2]uint64]oracle.Head{}}
	r.Result = Result{Seed: o.Seed, Faults: map[string]int{}, Deviations: map[ocr.DeviationKind]int{},
		Operators: cmp.Or(o.Operators, rng.Pick(&r.dice, []int{4, 4, 4, 5, 6, 7})),
		Sources:   cmp.Or(o.Sources, 3+r.dice.Below(5))}
	r.Liars = min(r.Operators-1, *cmp.Or(o.Liars, new(quorum.MostFaults(r.Operators, quorum.Byzantine))))
	r.LyingSources = min(r.Sources-1, *cmp.Or(o.LyingSources, new((r.Sources-1)/2)))
	for len(r.liars) < r.Liars {
		if id := process.ID(1 + r.dice.Below(r.Operators)); !slices.Contains(r.liars, id) {
			r.liars = append(r.liars, id)
		}
	}
	r.faultProfile = drawFaultProfile(&r.dice, cmp.Or(o.Rounds, DefaultRounds))
	r.Rounds = r.faultyRounds + fadingRounds + 2*r.Operators
	r.market = newMarket(rng.New(o.Seed, 1), r.Sources, r.LyingSources)
	r.nodes = make([]node, 1+r.Operators+r.Liars)
	r.w = world.New(r.protocol(), world.Config{Replicas: r.Operators, Seed: o.Seed, Wire: r.dice.Below(8) == 0,
		Process: process.Config{FrameBytes: adversary.FrameBytes}})
	return r
}

// protocol returns the real one, with the Byzantine operators in place and a checker beside its monitor.
func (r *run) protocol() process.Protocol {
	honest := ocr.New(ocr.Options{Period: period, Feeds: r.market.config.Rules()})
	p := honest
	p.New = func(c process.Config) process.Process {
		if slices.Contains(r.liars, c.Self) {
			return Liar(honest.New(c), c.Self)
		}
		return honest.New(c)
	}
	p.Monitor = func() process.Monitor { return checker{honest.Monitor().(monitor), r} }
	return p
}

func (r *run) play() {
	for _, id := range r.liars {
		r.did(r.w.Twin(id))
	}
	for id := range process.ID(r.Operators) {
		r.did(r.w.Restart(id + 1))
	}
	r.startAdversary()
	r.agenda.Push(eventqueue.Event{Kind: evRound, Arg: 1})
	for r.Violation == nil {
		e := r.agenda.Pop()
		if r.w.Advance(e.At); e.At >= time.Duration(r.Rounds+1)*period {
			r.Violation = r.judgeEnd()
			return
		}
		r.happen(&e)
	}
}

// did takes the outcome of an event. One that was not possible, such as a timeout of an operator that is down, is no
// mistake.
func (r *run) did(err error) {
	if v, ok := errors.AsType[*world.Violation](err); ok && r.Violation == nil {
		r.Violation = v
	}
}

// number returns that of the n-th round.
func number(n int) uint64 { return uint64(n) * uint64(period.Milliseconds()) }
