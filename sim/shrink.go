package sim

import (
	"context"
	"errors"

	"althing/process"
	"althing/sim/schedule"
	"althing/trace"
	"althing/world"
)

// A Shrunk is a short version of a failing run.
type Shrunk struct {
	Violation *world.Violation // of the short run: the same property
	Options   string           // of the run that the schedule was cut from
	Steps     []string         // the schedule as people read it, each with what it led to
	Length    int              // things done in it
	Before    int              // things done in the run that was given
	Replays   int              // schedules tried

	// Header and Events are the short run as a trace, which can be played again.
	Header trace.Header
	Events []trace.Event
}

// ErrPasses is returned for a run without a violation.
var ErrPasses = errors.New("shrink: the run has no violation")

// DefaultReplays is the number of schedules that Shrink tries at most. Replaying ten
// thousand events of Raft takes some ten milliseconds; a run with an adversary takes far longer.
const DefaultReplays = 4000

// Shrink searches for a short run of p that violates the same property as the run that o
// describes. First it removes kinds of faults, clients and time, as long as the run still
// fails; then parts of the schedule. A violation of Liveness happens at no particular
// event, so only the first part applies to it. Shrink tries at most replays schedules; 0
// means DefaultReplays.
func Shrink(p process.Protocol, o Options, replays int) (Shrunk, error) {
	return ShrinkContext(context.Background(), p, o, replays)
}

// ShrinkContext is Shrink, but returns the shortest run found so far soon after ctx ends.
func ShrinkContext(ctx context.Context, p process.Protocol, o Options, replays int) (Shrunk, error) {
	set(&replays, DefaultReplays)
	o.Trace, o.record = nil, true
	o.defaults()
	s, _ := run(p, o)
	if s.violation == nil {
		return Shrunk{}, ErrPasses
	}
	result := Shrunk{Before: len(s.schedule)}
	if s = simpler(ctx, p, s); s.violation.Name == "Simulator" {
		result.Violation, result.Options = s.violation, s.opt.String()
		return result, nil
	}
	// fails plays a schedule, and tells whether it still breaks the property.
	fails := func(steps []schedule.Action) ([]schedule.Action, bool) {
		if ctx.Err() != nil {
			return nil, false
		}
		result.Replays++
		r := schedule.Play(p, s.config(), steps, false)
		return r.Done, r.Violation != nil && r.Violation.Name == s.violation.Name
	}
	steps := s.schedule
	if _, ok := fails(steps); ok {
		steps, _ = minimize(steps, replays-1, fails)
	}
	r := schedule.Play(p, s.config(), steps, true)
	result.Violation, result.Options = s.violation, s.opt.String()
	result.Steps, result.Length, result.Events = r.Lines, len(r.Done), r.Events
	c := s.config()
	result.Header = trace.Header{Protocol: p.Name, Seed: o.Seed, Options: "shrunk from " + s.opt.String(),
		World: c.String()}
	if r.Violation != nil {
		result.Violation = r.Violation
	}
	return result, nil
}

// simpler returns the run with the fewest faults, clients and seconds that
// still fails like s.
func simpler(ctx context.Context, p process.Protocol, s *sim) *sim {
	try := func(change func(*Options)) {
		if ctx.Err() != nil {
			return
		}
		o := s.opt
		change(&o)
		if t, _ := run(p, o); t.violation != nil && t.violation.Name == s.violation.Name {
			s = t
		}
	}
	for i := range faultKinds {
		if kind := Faults(1 << i); s.plan.faults.Has(kind) {
			try(func(o *Options) { o.off |= kind })
		}
	}
	for n := 1; n < s.plan.clients; n++ {
		before := s
		if try(func(o *Options) { o.Clients = n }); s != before {
			break
		}
	}
	if s.plan.nodes > 3 {
		try(func(o *Options) { o.Nodes = 3 })
	}
	if s.violation.Name == "Linearizability" { // it shows only at the end
		for range 6 {
			try(func(o *Options) { o.Duration /= 2 })
		}
	}
	return s
}
