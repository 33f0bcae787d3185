package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"althing/explore"
	"althing/explore/group"
	"althing/trace"
)

// Bounds say how often each kind of event may happen in one run of Explore, at all nodes together. Messages may always
// be delayed for ever, which covers loss, partitions and pauses.
type Bounds struct {
	Timeouts   int // timers that fire
	Crashes    int // crashes, each with a restart
	Duplicates int // messages that arrive twice
	Drops      int // messages that are lost while later ones of the link arrive; only for FIFO links
}

// ExploreOptions configure Explore. For fields that are zero, the defaults named here apply.
type ExploreOptions struct {
	MaxStates uint64    // number of states after which the search is inconclusive: 2,000,000
	Workers   int       // goroutines: one for each core. With one, the counterexample is always the same.
	Progress  io.Writer // if set, receives a line every few seconds
}

const (
	// defaultTimeouts is enough for a retry, an expiry and one more, and keeps most searches within seconds.
	defaultTimeouts = 3
	// defaultMaxStates ends the search of an infinite state space before it fills the memory of a laptop.
	defaultMaxStates = 2_000_000
)

func (s *System) fifo() bool { return !s.faults().Has(Reorder | Delay) }

// bounds returns the Bounds of s or the default ones, less the faults that s excludes.
func (s *System) bounds() Bounds {
	b := cmp.Or(s.Bounds, Bounds{Timeouts: defaultTimeouts, Crashes: 1, Duplicates: 1, Drops: 1})
	if !s.faults().Has(Crash) {
		b.Crashes = 0
	}
	if !s.faults().Has(Duplicate) {
		b.Duplicates = 0
	}
	if !s.faults().Has(Loss|Partition|Crash) || !s.fifo() {
		b.Drops = 0 // Links that are not FIFO may lose any number of messages.
	}
	return b
}

// Explore visits every state of s within its Bounds, and returns a shortest counterexample if there is one. It returns
// an error if s is invalid.
func Explore(ctx context.Context, s System, o ExploreOptions) (Result, error) {
	return exploreWithin(ctx, s, s.bounds(), o)
}

func exploreWithin(ctx context.Context, s System, b Bounds, o ExploreOptions) (Result, error) {
	p, err := compile(s)
	if err != nil {
		return Result{}, err
	}
	g, err := p.model(b)
	if v := (*Violation)(nil); errors.As(err, &v) {
		// The model has no initial state, but it can still play the start of the nodes.
		r := Result{Summary: p.Name + ": the violation happens as the nodes start"}
		err = p.refute(&r, g, &explore.Finding{Err: v})
		return r, err
	}
	if err != nil {
		return Result{}, err
	}
	options := explore.Options{Workers: o.Workers, MaxStates: cmp.Or(o.MaxStates, defaultMaxStates)}
	if o.Progress != nil {
		options.Every = progressEvery
		options.Progress = func(at explore.Progress) {
			fmt.Fprintf(o.Progress, "%d states, depth %d\n", at.Distinct, at.Depth)
		}
	}
	found, err := explore.Run(ctx, g, options)
	if err != nil {
		return Result{}, err
	}
	r := Result{Summary: fmt.Sprintf("%s: explored %d states; %s", p.Name, found.Distinct, p.describeBounds(b))}
	if f := found.Broken(); f != nil {
		if p.readClock.Load() {
			r.Notes = []string{"timers may fire at any moment here; only sim models bounded clock drift"}
		}
		err = p.refute(&r, g, f)
		return r, err
	}
	p.conclude(&r, whyStopped(&found))
	if p.readClock.Load() {
		r.Notes = append(r.Notes, "clocks advanced only when a timer fired, so a deadline without a timer never passed")
	}
	return r, nil
}

func (p *program) model(b Bounds) (*group.Model, error) {
	if all := []int{b.Timeouts, b.Crashes, b.Duplicates, b.Drops}; slices.Min(all) < 0 ||
		slices.Max(all) > group.MaxBound {
		return nil, fmt.Errorf("the bounds %+v: expected each from 0 to %d", b, group.MaxBound)
	}
	if b.Drops > 0 && !p.fifo() {
		return nil, errors.New("a bound on drops needs FIFO links, because on others any message may be lost: " +
			"remove it, or exclude the faults reorder and delay")
	}
	// No node claims to lead, so the model counts every timeout as an election.
	return group.New(p.protocol(0), group.Bounds{Replicas: len(p.roles), Elections: b.Timeouts, Crashes: b.Crashes,
		Duplicates: b.Duplicates, Drops: b.Drops, Ordered: p.fifo(), SlowDisks: b.Crashes > 0})
}

func (p *program) describeBounds(b Bounds) string {
	text := fmt.Sprintf("bounds: timeouts=%d crashes=%d duplicates=%d", b.Timeouts, b.Crashes, b.Duplicates)
	if p.fifo() {
		text += fmt.Sprintf(" drops=%d, FIFO links", b.Drops)
	}
	return text
}

func whyStopped(r *explore.Result) string {
	switch r.Stopped {
	case "":
		return ""
	case explore.AtStates:
		return fmt.Sprintf("stopped at depth %d by the limit on states: raise it, or lower the bounds", r.Depth)
	}
	return fmt.Sprintf("interrupted at depth %d", r.Depth)
}

// refute adds a finding of the search to its result.
func (p *program) refute(r *Result, g *group.Model, f *explore.Finding) error {
	if !errors.As(f.Err, &r.Violation) {
		return f.Err
	}
	r.Verdict = Violated
	var events []trace.Event
	if _, _, err := g.Replay(f.Trace, func(e *trace.Event) { events = append(events, *e) }); err != nil {
		r.Notes = append(r.Notes, err.Error())
	}
	c := g.World()
	return p.counterexample(r, trace.Header{Protocol: p.Name, World: c.String()}, events)
}
