package oracle

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"althing/internal/campaign"
	"althing/internal/parallel"
	"althing/internal/terminal"
	"althing/oracle"
	"althing/protocol/ocr"
	"althing/quorum"
	"althing/sim/oraclesim"
)

// Sim is the command althing sim oracle.
type Sim struct {
	Seed         uint64        `default:"1"`
	Seeds        int           `default:"1" placeholder:"N"`
	Part         campaign.Part `placeholder:"I/N"`
	Nodes        int           `placeholder:"N"`
	Liars        *int          `aliases:"byzantine" placeholder:"N"`
	Sources      int           `placeholder:"N"`
	LyingSources *int          `placeholder:"N"`
	Rounds       int           `default:"21" placeholder:"N"`
	Trace        string        `placeholder:"FILE"`
}

// FlagHelp implements terminal.FlagHelper.
func (Sim) FlagHelp() map[string]string {
	return map[string]string{
		"seed":  "First seed.",
		"seeds": "Number of seeds.",
		"part":  "Run only the I-th of N parts; althing parts join adds up their output.",
		"nodes": "Number of operators (default: from 4 to 7, by the seed).",
		"liars": "Number of Byzantine operators (default: the most below a third). With more, reports can be wrong. " +
			"Alias: --byzantine.",
		"sources": "Number of sources of each feed (default: from 3 to 7, by the seed).",
		"lying-sources": "Number of sources that report false values or fail (default: the most below a half). With " +
			"more, reports can be wrong.",
		"rounds": "Rounds with crashes and a bad network; some without them follow.",
		"trace":  "Write the run to this file, for althing view.",
	}
}

const (
	maxSources = 49 // a feed of the simulation trims 49 %, which must be all but the middle
	maxRounds  = 100_000
)

func (s *Sim) check() error {
	switch {
	case s.Seeds < 1:
		return terminal.Wrong("seeds", s.Seeds, "expected at least 1")
	case s.Nodes < 0 || s.Nodes > oracle.MaxOperators:
		return terminal.Wrong("nodes", s.Nodes, "expected from 1 to %d", oracle.MaxOperators)
	case s.Sources < 0 || s.Sources > maxSources:
		return terminal.Wrong("sources", s.Sources, "expected from 1 to %d", maxSources)
	case s.Liars != nil && (*s.Liars < 0 || *s.Liars >= cmp.Or(s.Nodes, 4)):
		return terminal.Wrong("liars", *s.Liars, "expected 0 or more, and --nodes above it")
	case s.LyingSources != nil && (*s.LyingSources < 0 || *s.LyingSources >= cmp.Or(s.Sources, 3)):
		return terminal.Wrong("lying-sources", *s.LyingSources, "expected 0 or more, and --sources above it")
	case s.Rounds < 1 || s.Rounds > maxRounds:
		return terminal.Wrong("rounds", s.Rounds, "expected from 1 to %d", maxRounds)
	case s.Trace != "" && s.Seeds > 1:
		return terminal.Wrong("trace", s.Trace, "works only with one seed: a trace holds one run")
	}
	return nil
}

func (s *Sim) options(i int) oraclesim.Options {
	return oraclesim.Options{Seed: s.Seed + uint64(i), Operators: s.Nodes, Liars: s.Liars, Sources: s.Sources,
		LyingSources: s.LyingSources, Rounds: s.Rounds}
}

// Run simulates until the first seed that violates a guarantee.
func (s *Sim) Run(to *terminal.Output) error {
	if err := s.check(); err != nil {
		return err
	}
	if s.Trace != "" {
		if err := s.record(); err != nil {
			return terminal.Wrong("trace", s.Trace, "%v", err)
		}
	}
	var last oraclesim.Result
	sum := oraclesim.Result{Faults: map[string]int{}, Deviations: map[ocr.DeviationKind]int{}}
	began, show := time.Now(), terminal.Interactive(to.Err)
	first, share := s.Part.Share(uint64(s.Seeds))
	seeds := parallel.InOrder(int(share), func(i int) oraclesim.Result {
		r, _ := oraclesim.Run(s.options(int(first) + i)) // without a trace there is no error
		return r
	}, func(r oraclesim.Result) bool {
		last = r
		if add(&sum, &r); show {
			done := int(r.Seed-s.Seed-first) + 1
			fmt.Fprintf(to.Err, "\r%s %d/%d seeds ", terminal.Bar(done, int(share)), done, share)
		}
		return r.Violation == nil
	})
	if show {
		fmt.Fprintln(to.Err)
	}
	fmt.Fprintf(to.Out, "oracle: %d of %d seeds, %d events in %v\n", seeds, s.Seeds, sum.Events,
		time.Since(began).Round(time.Millisecond))
	fmt.Fprintf(to.Out, "  Byzantine      %d of %d operators, %d of %d sources\n", sum.Liars, sum.Operators,
		sum.LyingSources, sum.Sources)
	fmt.Fprintf(to.Out, "  reports        %d in %d rounds, with %d values\n", sum.Reports, sum.Rounds, sum.Values)
	fmt.Fprintf(to.Out, "  faults         %s\n  noticed        %s\n", counts(sum.Faults), counts(sum.Deviations))
	fmt.Fprintf(to.Out, "  proofs         that %d of %d Byzantine operators equivocated\n", sum.Accused, sum.Liars)
	s.result(seeds, &sum, &last).Print(to.Out)
	if last.Violation == nil {
		fmt.Fprintln(to.Out, "Each value lies within what honest sources said in its round.")
		return nil
	}
	fmt.Fprintf(to.Out, "\nBROKEN: %v\n  repeat: %s --trace run.jsonl\n  look:   althing view run.jsonl\n",
		last.Violation, s.line(last.Seed))
	if most := quorum.MostFaults(last.Operators, quorum.Byzantine); last.Liars > most {
		fmt.Fprintf(to.Out, "  note:   %d operators tolerate %d Byzantine ones, and this run has %d\n", last.Operators,
			most, last.Liars)
	}
	return errors.New("a guarantee was violated")
}

// line returns the command that runs one seed with these options.
func (s *Sim) line(seed uint64) string {
	line := fmt.Sprintf("althing sim oracle --seed %d --rounds %d", seed, s.Rounds)
	if s.Nodes != 0 {
		line += fmt.Sprintf(" --nodes %d", s.Nodes)
	}
	if s.Liars != nil {
		line += fmt.Sprintf(" --liars %d", *s.Liars)
	}
	if s.Sources != 0 {
		line += fmt.Sprintf(" --sources %d", s.Sources)
	}
	if s.LyingSources != nil {
		line += fmt.Sprintf(" --lying-sources %d", *s.LyingSources)
	}
	return line
}

// result returns what a part of the seeds has found.
func (s *Sim) result(seeds int, sum, last *oraclesim.Result) campaign.Result {
	r := campaign.Result{Part: s.Part, Work: fmt.Sprintf("%s --seeds %d", s.line(s.Seed), s.Seeds),
		Counts: map[string]uint64{"seeds": uint64(seeds), "events": sum.Events, "reports": uint64(sum.Reports)}}
	if last.Violation != nil {
		r.Failures = []string{last.Violation.Name + ": " + s.line(last.Seed)}
	}
	return r
}

// record writes the trace of the seed.
func (s *Sim) record() error {
	f, err := os.Create(s.Trace)
	if err != nil {
		return err
	}
	o := s.options(0)
	o.Trace = f
	_, err = oraclesim.Run(o)
	return errors.Join(err, f.Close())
}

func add(sum, r *oraclesim.Result) {
	sum.Operators += r.Operators
	sum.Liars += r.Liars
	sum.Sources += r.Sources
	sum.LyingSources += r.LyingSources
	sum.Rounds += r.Rounds
	sum.Reports += r.Reports
	sum.Values += r.Values
	sum.Accused += r.Accused
	sum.Events += r.Events
	for name, n := range r.Faults {
		sum.Faults[name] += n
	}
	for kind, n := range r.Deviations {
		sum.Deviations[kind] += n
	}
}

func counts[K ~string](m map[K]int) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, fmt.Sprintf("%s %d", k, m[k]))
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}
