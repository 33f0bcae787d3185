package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"althing/sim/fault"
)

// A search has what sim and explore have in common.
type search struct {
	system  System
	trace   string
	timeout time.Duration
}

// parseSearch adds the flags of a search to those of the subcommand, and parses all.
func (c *command) parseSearch() (search, error) {
	var s search
	var faults Faults
	c.flags.StringVar(&s.trace, "trace", "", "write the counterexample to this `file`, or nowhere if it is empty "+
		"(default: SYSTEM.trace.jsonl)")
	c.flags.DurationVar(&s.timeout, "timeout", 0, "stop after this real time, as inconclusive")
	c.flags.Func("faults", "the `list` of faults, instead of the system's: none, all, or some of "+allFaults.String(),
		func(list string) (err error) {
			faults, err = parseFaults(list)
			return err
		})
	err := c.parse(0)
	if err == nil {
		s.system, err = c.system(c.name)
	}
	if c.given("faults") {
		s.system.Without = allFaults &^ faults
	}
	if !c.given("trace") {
		s.trace = s.system.Name + ".trace.jsonl"
	}
	return s, err
}

func parseFaults(list string) (Faults, error) {
	f, err := fault.Parse(list)
	if err != nil || f != fault.All && f&^allFaults != 0 {
		return 0, fmt.Errorf("expected none, all, or some of %v", allFaults)
	}
	return f & allFaults, nil
}

func (s *search) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, s.timeout)
}

func (c *command) sim(ctx context.Context) (Verdict, error) {
	o := SimOptions{Progress: c.log}
	c.flags.Uint64Var(&o.Seed, "seed", 1, "the seed of the first run")
	c.flags.IntVar(&o.Runs, "runs", defaultRuns, "the number of seeds; with 1, -trace also writes a run that passes")
	c.flags.DurationVar(&o.Duration, "duration", defaultDuration, "the virtual time of each run")
	s, err := c.parseSearch()
	if err != nil {
		return 0, err
	}
	if o.Seed == 0 || o.Runs == 0 || o.Duration == 0 {
		return 0, errors.New("-seed, -runs and -duration must be positive")
	}
	ctx, cancel := s.limit(ctx)
	defer cancel()
	r, err := Simulate(ctx, s.system, o)
	if err != nil {
		return 0, err
	}
	fmt.Fprintln(c.out, r)
	if r.Verdict == Violated {
		fmt.Fprintf(c.out, "To repeat it: sim -system %s -seed %d -runs 1 -duration %v", s.system.Name, r.Seed,
			o.Duration)
		if c.given("faults") {
			fmt.Fprintf(c.out, " -faults %v", s.system.faults())
		}
		fmt.Fprintln(c.out)
	}
	return r.Verdict, c.save(&r, s.trace)
}

func (c *command) explore(ctx context.Context) (Verdict, error) {
	o := ExploreOptions{Progress: c.log}
	var flagged Bounds
	const inherited = " in one run (default: the system's bound)"
	c.flags.IntVar(&flagged.Timeouts, "timeouts", 0, "the number of timers that fire"+inherited)
	c.flags.IntVar(&flagged.Crashes, "crashes", 0, "the number of crashes"+inherited)
	c.flags.IntVar(&flagged.Duplicates, "duplicates", 0, "the number of duplicated messages"+inherited)
	c.flags.IntVar(&flagged.Drops, "drops", 0, "the number of messages lost on FIFO links"+inherited)
	c.flags.Uint64Var(&o.MaxStates, "max-states", defaultMaxStates, "stop after this many states, as inconclusive")
	c.flags.IntVar(&o.Workers, "workers", 0, "the number of threads (default: one for each core)")
	s, err := c.parseSearch()
	if err != nil {
		return 0, err
	}
	b := s.system.bounds()
	override := func(flag string, bound *int, value int) {
		if c.given(flag) {
			*bound = value
		}
	}
	override("timeouts", &b.Timeouts, flagged.Timeouts)
	override("crashes", &b.Crashes, flagged.Crashes)
	override("duplicates", &b.Duplicates, flagged.Duplicates)
	override("drops", &b.Drops, flagged.Drops)
	ctx, cancel := s.limit(ctx)
	defer cancel()
	r, err := exploreWithin(ctx, s.system, b, o)
	if err != nil {
		return 0, err
	}
	fmt.Fprintln(c.out, r)
	return r.Verdict, c.save(&r, s.trace)
}

// save writes the trace of a counterexample, or that of a passing run if the flag asks for it.
func (c *command) save(r *Result, file string) error {
	if file == "" || r.Violation == nil && !c.given("trace") {
		return nil
	}
	if r.Trace == nil {
		fmt.Fprintf(c.log, "There is no trace to write to %s.\n", file)
		return nil
	}
	var b bytes.Buffer
	if err := r.WriteTrace(&b); err != nil {
		return err
	}
	if err := os.WriteFile(file, b.Bytes(), 0o644); err != nil {
		return fmt.Errorf("write the trace: %w", err)
	}
	fmt.Fprintf(c.out, "To examine it: view %s, or replay %[1]s\n", file)
	return nil
}
