package lab

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"althing/process"
	"althing/sim"
	"althing/trace/replay"
)

// SimOptions configure Simulate. For fields that are zero, the defaults named here apply.
type SimOptions struct {
	Seed     uint64        // of the first run, which the others follow: 1
	Runs     int           // number of seeds: 200
	Duration time.Duration // of each run, in virtual time: 10 s
	Progress io.Writer     // if set, receives a line every few seconds
}

const (
	defaultRuns     = 200
	defaultDuration = 10 * time.Second
)

// Simulate runs s under random faults, one run for each seed, until the first violation. It then shrinks that run. The
// same system and options give the same result. It returns an error if they are invalid. If ctx ends, it stops after
// the current run.
func Simulate(ctx context.Context, s System, o SimOptions) (Result, error) {
	p, err := compile(s)
	if err != nil {
		return Result{}, err
	}
	o.Seed, o.Runs, o.Duration = cmp.Or(o.Seed, 1), cmp.Or(o.Runs, defaultRuns), cmp.Or(o.Duration, defaultDuration)
	if o.Runs < 0 || o.Duration < 0 {
		return Result{}, fmt.Errorf("%d runs of %v: expected positive numbers", o.Runs, o.Duration)
	}
	// Lease makes the simulator respect the bound on drift.
	options := sim.Options{Seed: o.Seed, Nodes: len(p.roles), Duration: o.Duration, Faults: p.faults(),
		NoClients: true, Whole: true, Lease: true, Process: process.Config{Drift: p.Drift}}
	var last sim.Result
	var events uint64
	reported := time.Now()
	runs := sim.Swarm(p.protocol(0), o.Runs, options, func(r sim.Result) bool {
		last, events = r, events+r.Events
		if o.Progress != nil && time.Since(reported) >= progressEvery {
			reported = time.Now()
			fmt.Fprintf(o.Progress, "%d of %d runs, %d events\n", r.Seed-o.Seed+1, o.Runs, events)
		}
		return r.Violation == nil && ctx.Err() == nil
	})
	r := Result{Summary: fmt.Sprintf("%s: simulated seeds %d to %d for %v each, %d events; %s",
		p.Name, o.Seed, last.Seed, o.Duration, events, p.describeFaults())}
	options.Seed = last.Seed
	switch {
	case last.Violation != nil:
		r.Verdict, r.Violation, r.Seed = Violated, last.Violation, last.Seed
		err = p.explain(ctx, &r, options)
	case runs < o.Runs:
		p.conclude(&r, fmt.Sprintf("interrupted after %d of %d runs", runs, o.Runs))
	default:
		if p.conclude(&r, ""); runs == 1 {
			r.Trace = p.trace(&r, options, verbose)
		}
	}
	return r, err
}

func (p *program) describeFaults() string {
	if p.faults() == allFaults {
		return "faults: all"
	}
	return fmt.Sprint("faults: ", p.faults())
}

// trace repeats one run, and records it. If the run is too long for that, it returns nil and adds a note to r.
func (p *program) trace(r *Result, o sim.Options, m mode) *replay.Trace {
	var b bytes.Buffer
	o.Trace = &b
	_, _ = sim.Run(p.protocol(m), o) // Only a write can fail, and one to a Buffer does not.
	t, err := replay.Read(&b)
	if err != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("the run cannot be shown: %v", err))
	}
	return t
}

// asynchrony is the faults that explain any schedule in which messages and timeouts are late or missing.
const asynchrony = Loss | Delay | Pause

// explain adds the counterexample to the result of a failing run.
func (p *program) explain(ctx context.Context, r *Result, o sim.Options) error {
	if r.Violation.Name == "Storm" {
		return nil // Its trace would be huge, and no single event causes it.
	}
	t := p.trace(r, o, 0)
	if t == nil {
		return nil
	}
	// A shrunk run must stay within the fault model, or it could break a correct design as well. Leaving out events
	// loses messages and delays timers, which needs asynchrony, and may make a timer fire early, which nothing allows.
	if p.faults()&asynchrony != asynchrony {
		r.Notes = append(r.Notes, "the run is not shrunk, because that needs the faults loss, delay and pause")
	} else if short, err := replay.ShrinkContext(ctx, p.protocol(punctual), t, 0); err == nil {
		t.Events = short.Events // An error means that the run was not repeated, which counterexample reports.
	}
	return p.counterexample(r, t.Header, t.Events)
}
