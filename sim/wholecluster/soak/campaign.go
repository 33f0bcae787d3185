package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/internal/campaign"
	"althing/sim/wholecluster"
)

// A Campaign runs consecutive seeds of some modes.
type Campaign struct {
	Modes []wholecluster.Mode
	First uint64 // seed
	// A mode is done after Seeds seeds, or once its seeds have used CPU. A limit of 0 does not apply.
	Seeds int
	CPU   time.Duration
	Part  campaign.Part
	// MaxFailures ends a mode early, so that one bug does not fill the disk.
	MaxFailures int
	// RequireReach fails a mode that never reached one of its faults, procedures or rare paths.
	RequireReach bool

	Runner   Runner
	Workers  int
	Journal  *Journal  // nil: the campaign cannot be resumed
	Keep     bool      // the files of seeds that pass
	Progress io.Writer // gets a line for each seed

	mu      sync.Mutex
	tallies []*Tally
}

// A Tally sums up the seeds of one mode.
type Tally struct {
	Mode     wholecluster.Mode
	Passed   int
	Failed   []Outcome
	CPU      time.Duration
	Virtual  time.Duration
	Reached  map[string]int // with 0 for each event that was possible and never reached
	started  int
	nextSeed uint64
}

func (t *Tally) add(o Outcome) {
	if t.CPU, t.Virtual = t.CPU+o.CPU, t.Virtual+o.Virtual; len(o.Failures) > 0 {
		t.Failed = append(t.Failed, o)
	} else {
		t.Passed++
	}
	for event, n := range o.Reached {
		t.Reached[event] += n
	}
}

// Unreached returns the events that were possible, but never happened.
func (t *Tally) Unreached() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.Reached)), func(e string) bool { return t.Reached[e] > 0 })
}

func (t *Tally) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %d seeds passed, %d failed; %v of CPU, %v of virtual time\n", t.Mode.Name, t.Passed,
		len(t.Failed), t.CPU.Round(time.Second), t.Virtual.Round(time.Second))
	for _, event := range slices.Sorted(maps.Keys(t.Reached)) {
		fmt.Fprintf(&b, "%10d  %s\n", t.Reached[event], event)
	}
	return b.String()
}

// Run returns a tally for each mode, and an error for each failed seed and each unreached event.
func (c *Campaign) Run(ctx context.Context) ([]*Tally, error) {
	for _, m := range c.Modes {
		t := &Tally{Mode: m, Reached: make(map[string]int), nextSeed: c.First}
		for _, event := range m.Required {
			t.Reached[event] = 0
		}
		c.tallies = append(c.tallies, t)
	}
	errs := make([]error, c.Workers)
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() { errs[i] = c.work(ctx) })
	}
	workers.Wait()
	if ctx.Err() != nil {
		errs = []error{errors.New("interrupted: the same command resumes the campaign")}
	}
	for _, t := range c.tallies {
		for _, o := range t.Failed {
			errs = append(errs, errors.New(o.String()))
		}
		if missing := t.Unreached(); c.RequireReach && len(missing) > 0 && len(t.Failed) == 0 && ctx.Err() == nil {
			errs = append(errs, fmt.Errorf("%s never reached %q: run a longer campaign, or fix the scenario",
				t.Mode.Name, missing))
		}
	}
	return c.tallies, errors.Join(errs...)
}

func (c *Campaign) work(ctx context.Context) error {
	for t, seed := c.next(); t != nil; t, seed = c.next() {
		o, passedBefore := c.Journal.Passed(t.Mode.Row(seed), seed)
		if !passedBefore {
			var err error
			if o, err = c.run(ctx, t.Mode.Row(seed), seed); err != nil {
				return err
			}
		}
		c.mu.Lock()
		if t.add(o); !passedBefore {
			fmt.Fprintf(c.Progress, "[%s, %v] %v\n", t.Mode.Name, t.CPU.Round(time.Second), o)
		}
		c.mu.Unlock()
	}
	return nil
}

func (c *Campaign) run(ctx context.Context, row string, seed uint64) (Outcome, error) {
	o, err := c.Runner(ctx, row, seed)
	if err != nil || len(o.Failures) > 0 {
		return o, err
	}
	if !c.Keep {
		err, o.Dir = os.RemoveAll(o.Dir), ""
	}
	return o, errors.Join(err, c.Journal.Add(o))
}

// next returns the next seed of the unfinished mode that has had the least CPU; nil if all are finished.
func (c *Campaign) next() (t *Tally, seed uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, other := range c.tallies {
		if !c.finished(other) && (t == nil || other.CPU < t.CPU) {
			t = other
		}
	}
	if t == nil {
		return nil, 0
	}
	// Parts take turns by whole rounds of the rows, so that each part runs every row.
	for !c.Part.Has(int(t.nextSeed / uint64(len(t.Mode.Rows)))) {
		t.nextSeed++
	}
	t.started, t.nextSeed = t.started+1, t.nextSeed+1
	return t, t.nextSeed - 1
}

func (c *Campaign) finished(t *Tally) bool {
	return c.Seeds > 0 && t.started >= c.Seeds || c.CPU > 0 && t.CPU >= c.CPU || len(t.Failed) >= c.MaxFailures
}

// Retry runs one seed until it fails, at most tries times. It returns that failure, or nil.
func Retry(ctx context.Context, run Runner, row string, seed uint64, tries int, progress io.Writer) error {
	for try := 1; try <= tries; try++ {
		o, err := run(ctx, row, seed)
		if err != nil {
			return err
		}
		if len(o.Failures) > 0 {
			return fmt.Errorf("try %d: %v", try, o)
		}
		fmt.Fprintf(progress, "try %d of %d passed\n", try, tries)
		if err := os.RemoveAll(o.Dir); err != nil {
			return err
		}
	}
	return nil
}
