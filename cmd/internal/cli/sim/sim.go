// Package sim implements the commands that test a protocol without a server: sim (seeded simulation), explore (model
// checking) and trace. They share the code that replays, shrinks and explains a counterexample.
package sim

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/cli/pow"
	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/usable"
	"althing/internal/campaign"
	"althing/internal/terminal"
	"althing/process"
	"althing/quorum"
	"althing/sim"
	"althing/sim/fault"
	"althing/trace/refine"
	"althing/trace/replay"
)

// Command is "althing sim run".
type Command struct {
	Protocol string `arg:"" default:"raft" help:"Protocol to simulate."`

	Seed      uint64            `default:"1" help:"First seed. The same seed always gives the same run."`
	Seeds     int               `default:"1" placeholder:"N" help:"Number of seeds to run."`
	Part      campaign.Part     `placeholder:"I/N"`
	Nodes     flagutil.Positive `placeholder:"N" help:"Number of voters at the start (default: drawn from the seed)."`
	Quorums   flagutil.Quorums  `placeholder:"Q1,Q2"`
	Faults    string            `default:"all" placeholder:"LIST"`
	Duration  time.Duration     `default:"10s"`
	Liars     int               `aliases:"byzantine" placeholder:"N"`
	TwinsOnly bool
	Clients   flagutil.Positive `placeholder:"N" help:"Number of clients (default: drawn from the seed)."`
	Rate      int               `placeholder:"N"`
	Trace     string            `placeholder:"FILE" help:"Write the run to a file, as JSON lines; only with one seed."`
	Short     string            `placeholder:"FILE"`
	Replay    string            `placeholder:"FILE" help:"Run a trace again and compare; other flags are ignored."`
	TLA       string            `name:"tla" placeholder:"DIR"`
	List      bool              `help:"List the protocols, their fault models and their guarantees."`
	KeepOn    bool              `help:"Continue after a seed that fails."`
	NoShrink  bool              `help:"Do not search for a shorter run when one fails."`

	pow.Race
	pow.Network
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"part":     "Run only the I-th of N parts; althing parts join adds up their output.",
		"quorums":  "Quorum sizes of multipaxos' two phases among --nodes voters, or Q1,Q2,N (default: majorities).",
		"faults":   "Faults to inject, separated by commas: none, net, disk, clock, crash, ops, all, or one kind.",
		"duration": "Virtual time with faults. Afterwards all faults end, and the group must make progress.",
		"liars": "Number of Byzantine replicas, at most as many as the protocol tolerates. An adversary mutates " +
			"their messages. Alias: --byzantine.",
		"twins-only": "Leave out the adversary: each Byzantine replica is only a pair of twins that run honest code.",
		"rate":       "Requests per second of virtual time (default: drawn from the seed).",
		"short":      "If a run fails, write the shortest failing run found to a file, as JSON lines.",
		"tla":        "Check the trace against its protocol's TLA+ specification, and write it to a directory for TLC.",
	}
}

// errViolation reports that a guarantee was violated. The details have been printed.
var errViolation = errors.New("a guarantee was violated")

// Run simulates, and prints any violation.
func (s *Command) Run(to *terminal.Output) error {
	if s.Part.Divided() && (s.List || s.Network.Wanted() || s.Race.Wanted() || s.Replay+s.Trace != "") {
		return terminal.Wrong("part", s.Part,
			"only the seeds of a simulation under faults can be split into parts, without a trace")
	}
	if s.List {
		return printCatalog(to.Out)
	}
	if s.Liars > 0 && (s.Network.Wanted() || s.Race.Wanted()) {
		fmt.Fprintln(to.Err, "Warning: --liars has no effect with --attacker or --regions.")
	}
	if s.Network.Wanted() {
		return s.Network.Spread(s.Protocol, int(s.Nodes), s.Seed, s.Race, to)
	}
	if s.Race.Wanted() {
		return s.Race.Race(s.Protocol, s.Seed, to)
	}
	if s.Replay != "" && s.Quorums == nil {
		return s.replay(to)
	}
	p, o, err := s.options()
	if err != nil {
		return err
	}
	if warning := tooManyByzantine(o.Liars, o.Nodes); warning != "" {
		fmt.Fprintln(to.Err, "Warning:", warning)
	}
	if s.TwinsOnly && s.Liars == 0 {
		fmt.Fprintln(to.Err, "Warning: --twins-only has no effect without --liars.")
	}
	if s.Seeds == 1 && !s.Part.Divided() {
		return s.runSeed(p, o, to)
	}
	return s.runSeeds(p, o, to)
}

// tooManyByzantine returns a warning if a run may have fewer Byzantine replicas than requested, and otherwise "".
// nodes is 0 if each seed draws the size of the group.
func tooManyByzantine(requested, nodes int) string {
	tolerated := quorum.MostFaults(nodes, quorum.Byzantine)
	limit := quorum.MostFaults(sim.MaxNodes, quorum.Byzantine)
	const drawn = "each seed draws a group, which may tolerate fewer than %d Byzantine replicas. "
	switch {
	case nodes > 0 && requested <= tolerated, nodes == 0 && requested <= 1:
		return ""
	case nodes > 0 && requested > limit:
		return fmt.Sprintf("simulating %d Byzantine replicas. The most is %d, with --nodes %d.", tolerated, limit,
			3*limit+1)
	case nodes > 0:
		return fmt.Sprintf("simulating %d Byzantine replicas, because %d need --nodes %d.", tolerated, requested,
			3*requested+1)
	case requested > limit:
		return fmt.Sprintf(drawn+"The most is %d, with --nodes %d.", requested, limit, 3*limit+1)
	}
	return fmt.Sprintf(drawn+"Add --nodes %d.", requested, 3*requested+1)
}

func (s *Command) options() (p process.Protocol, o sim.Options, err error) {
	p, err = usable.Sim.Find(s.Protocol)
	faults, ferr := fault.Parse(s.Faults)
	switch {
	case err != nil:
		err = terminal.Usage(fmt.Errorf("there is no protocol %q: %w", s.Protocol, err))
	case ferr != nil:
		err = terminal.Wrong("faults", s.Faults, "%v", ferr)
	case s.Seeds < 1:
		err = terminal.Wrong("seeds", s.Seeds, "expected at least 1")
	case s.Nodes > sim.MaxNodes && p.Facts.Seals:
		err = terminal.Wrong("nodes", s.Nodes, "expected from 1 to %d under faults; for thousands of miners "+
			"without faults, add --regions=all", sim.MaxNodes)
	case s.Nodes < 0 || s.Nodes > sim.MaxNodes:
		err = terminal.Wrong("nodes", s.Nodes, "expected from 1 to %d", sim.MaxNodes)
	case s.Duration <= 0 || s.Duration > 24*time.Hour:
		err = terminal.Wrong("duration", s.Duration, "expected more than 0, and at most 24h")
	case s.Liars < 0:
		err = terminal.Wrong("liars", s.Liars, "expected 0 or more")
	case s.Liars > 0 && p.Facts.Faults != process.Byzantine:
		err = terminal.Wrong("liars", s.Liars, "%s tolerates no Byzantine replica; pbft, hotstuff, tendermint, pnyx "+
			"and nakamoto do", p.Name)
	case s.Clients < 0 || s.Clients > sim.MaxClients:
		err = terminal.Wrong("clients", s.Clients, "expected from 1 to %d", sim.MaxClients)
	case s.Rate < 0 || s.Rate > 100_000:
		err = terminal.Wrong("rate", s.Rate, "expected from 1 to 100000, or 0 to draw it from the seed")
	case s.Trace != "" && s.Seeds > 1:
		err = terminal.Wrong("trace", s.Trace, "works only with one seed: a trace holds one run")
	case s.Quorums != nil && s.Trace+s.Short+s.Replay != "":
		err = terminal.Wrong("quorums", s.Quorums, "cannot be combined with --trace, --short or --replay: traces do "+
			"not record quorums")
	case s.TLA != "" && (s.Trace == "" || !slices.Contains(refine.Protocols(), s.Protocol)):
		err = terminal.Wrong("tla", s.TLA, "needs --trace and a protocol with a specification: "+
			"%s", strings.Join(refine.Protocols(), ", "))
	}
	if err == nil {
		p, err = s.Quorums.Apply(p, int(s.Nodes))
	}
	o = sim.Options{Seed: s.Seed, Nodes: int(s.Nodes), Duration: s.Duration, Clients: int(s.Clients), Rate: s.Rate,
		Faults: faults, Liars: s.Liars, TwinsOnly: s.TwinsOnly || s.TLA != ""} // The specifications model twins.
	return p, o, err
}

// runSeed runs one seed.
func (s *Command) runSeed(p process.Protocol, o sim.Options, to *terminal.Output) (err error) {
	var flush func() error
	if s.Trace != "" {
		f, err := os.Create(s.Trace)
		if err != nil {
			return terminal.Wrong("trace", s.Trace, "%v", err)
		}
		w := bufio.NewWriter(f)
		o.Trace, flush = w, func() error { return errors.Join(w.Flush(), f.Close()) }
	}
	r, err := sim.Run(p, o)
	if flush != nil {
		if err = errors.Join(err, flush()); err != nil {
			return fmt.Errorf("write the trace: %w", err)
		}
	}
	o.Trace = nil
	if r.Violation != nil {
		s.reportViolation(p, o, &r, to)
		return errViolation
	}
	t := new(totals)
	t.add(&r)
	t.print(to, p.Name, r.Took)
	fmt.Fprintf(to.Out, "  digest         %016x (the same options always give the same digest)\n", r.Digest)
	if s.Trace != "" {
		fmt.Fprintf(to.Out, "  trace          %s\n", s.Trace)
	}
	if s.TLA != "" {
		return follow(s.Trace, s.TLA, to)
	}
	return nil
}

// runSeeds runs many seeds on all cores.
func (s *Command) runSeeds(p process.Protocol, o sim.Options, to *terminal.Output) error {
	var t totals
	var failed []sim.Result
	began, told := time.Now(), time.Time{}
	show := terminal.Interactive(to.Err)
	first, share := s.Part.Share(uint64(s.Seeds))
	o.Seed += first
	n := int(share)
	sim.Swarm(p, n, o, func(r sim.Result) bool {
		if t.add(&r); r.Violation != nil {
			failed = append(failed, r)
		}
		if now := time.Now(); show && (now.Sub(told) > 100*time.Millisecond || t.seeds == n) {
			told = now
			fmt.Fprintf(to.Err, "\r%s %d/%d seeds, %d failed ", terminal.Bar(t.seeds, n), t.seeds, n, len(failed))
		}
		return s.KeepOn || len(failed) == 0
	})
	if show {
		fmt.Fprintln(to.Err)
	}
	t.print(to, p.Name, time.Since(began))
	s.result(p, o, &t, failed).Print(to.Out)
	if len(failed) == 0 {
		return nil
	}
	var seeds []string
	for i := range failed {
		seeds = append(seeds, fmt.Sprint(failed[i].Seed))
	}
	fmt.Fprintf(to.Out, "\nSeeds that failed: %s. The first:\n", strings.Join(seeds, " "))
	o.Seed = failed[0].Seed
	s.reportViolation(p, o, &failed[0], to)
	return errViolation
}

// result returns what a part of the seeds has found.
func (s *Command) result(p process.Protocol, o sim.Options, t *totals, failed []sim.Result) campaign.Result {
	o.Seed = s.Seed
	r := campaign.Result{Part: s.Part, Work: fmt.Sprintf("%s --seeds %d", s.commandLine(p, o), s.Seeds),
		Counts: map[string]uint64{"seeds": uint64(t.seeds), "events": t.events, "elections": t.elections,
			"committed": uint64(t.entries), "answered": uint64(t.done)}}
	for i := range failed {
		o.Seed = failed[i].Seed
		r.Failures = append(r.Failures, fmt.Sprintf("%s: %s", failed[i].Violation.Name, s.commandLine(p, o)))
	}
	return r
}

// shrinkTime bounds each of the two searches for a shorter run: of the schedule, and of its trace.
const shrinkTime = 30 * time.Second

// reportViolation prints the violation, the command that repeats it, and the shortest run
// found that shows it.
func (s *Command) reportViolation(p process.Protocol, o sim.Options, r *sim.Result, to *terminal.Output) {
	fmt.Fprintf(to.Out, "\nBROKEN: %v\n  %s\n", r.Violation, r.Options)
	fmt.Fprintf(to.Out, "  repeat: %s\n", s.commandLine(p, o))
	if s.NoShrink {
		return
	}
	fmt.Fprintf(to.Err, "Searching for a shorter run for up to %v; --no-shrink skips this.\n", 2*shrinkTime)
	ctx, cancel := context.WithTimeout(context.Background(), shrinkTime)
	defer cancel()
	short, err := sim.ShrinkContext(ctx, p, o, 0)
	if err != nil {
		fmt.Fprintf(to.Out, "  no shorter run found: %v\n", err)
		return
	}
	fmt.Fprintf(to.Out, "\nShortest failing run found: %d steps of %d, after %d tries: %v\n  %s\n",
		short.Length, short.Before, short.Replays, short.Violation, short.Options)
	err = explainViolation(p, &replay.Trace{Header: short.Header, Events: short.Events}, s.Short, to)
	switch {
	case errors.Is(err, replay.ErrPasses): // The client history is wrong as a whole, so show all of it.
		fmt.Fprintln(to.Out)
		for _, step := range short.Steps {
			fmt.Fprintln(to.Out, "  "+step)
		}
	case err != nil:
		fmt.Fprintf(to.Out, "  its causes could not be determined: %v\n", err)
	}
}

// commandLine returns the command that runs one seed with these options.
func (s *Command) commandLine(p process.Protocol, o sim.Options) string {
	again := fmt.Sprintf("althing sim %s --seed %d --faults %s --duration %v", p.Name, o.Seed, o.Faults,
		o.Duration)
	if o.Nodes != 0 {
		again += fmt.Sprintf(" --nodes %d", o.Nodes)
	}
	if o.Liars != 0 {
		again += fmt.Sprintf(" --liars %d", o.Liars)
	}
	if o.TwinsOnly && o.Liars != 0 {
		again += " --twins-only"
	}
	if s.Quorums != nil {
		again += " --quorums " + s.Quorums.String()
	}
	if o.Clients != 0 {
		again += fmt.Sprintf(" --clients %d", o.Clients)
	}
	if o.Rate != 0 {
		again += fmt.Sprintf(" --rate %d", o.Rate)
	}
	return again
}
