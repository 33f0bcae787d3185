package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"althing/cmd/internal/usable"
	"althing/explore"
	"althing/explore/group"
	"althing/internal/campaign"
	"althing/internal/terminal"
	"althing/process"
	"althing/trace"
	"althing/trace/replay"
)

// ExploreCommands are the subcommands of "althing explore".
type ExploreCommands struct {
	States exploreCommand `cmd:"" default:"withargs" help:"Visit every state of a small group (the default command of explore)."`
	Flp    flpCommand     `cmd:"" help:"Construct a run in which a protocol does not decide (FLP), and show what ends it."`
}

type exploreCommand struct {
	Protocol string `arg:"" default:"raft" help:"Protocol to explore."`

	Replicas    int  `default:"3" placeholder:"N" help:"Number of voters (default 3)."`
	Elections   int  `default:"1" placeholder:"N" help:"Number of timeouts at replicas that do not lead (default 1)."`
	Beats       int  `default:"0" placeholder:"N" help:"Number of heartbeat timeouts at a leader."`
	Requests    int  `default:"1" placeholder:"N" help:"Number of commands; each may go to any replica (default 1)."`
	Reads       int  `default:"0" placeholder:"N"`
	Crashes     int  `default:"0" placeholder:"N"`
	Corruptions int  `default:"0" placeholder:"N" help:"Number of the crashes that also damage the disk (raft, dynamo)."`
	Compactions int  `default:"0" placeholder:"N"`
	Duplicates  int  `default:"0" placeholder:"N" help:"Number of messages that arrive twice."`
	Drops       int  `default:"0" placeholder:"N"`
	Seals       int  `default:"0" placeholder:"N" help:"Number of blocks that are mined, for proof-of-work protocols."`
	Liar        int  `default:"0" placeholder:"ID" help:"Byzantine replica: a twin of it runs under the same key."`
	Unordered   bool `help:"Links may reorder messages: many more states."`
	QuickDisks  bool `help:"Records are durable immediately, even with --crashes."`

	Search    string        `default:"breadth" enum:"breadth,depth,walk"`
	Walks     uint64        `placeholder:"N" help:"Number of random runs."`
	MaxDepth  int           `placeholder:"N" help:"Largest number of steps from the start."`
	MaxStates uint64        `placeholder:"N" help:"Stop after this many states."`
	Memory    uint64        `default:"4096" placeholder:"MB"`
	Timeout   time.Duration `placeholder:"TIME" help:"Stop after this time."`
	Workers   int           `placeholder:"N" help:"Number of threads (default: one for each core)."`
	Seed      uint64        `default:"0" help:"Seed of the fingerprints and of the random runs."`
	Part      campaign.Part `placeholder:"I/N"`
	Trace     string        `placeholder:"FILE" help:"Write a counterexample's events to a file, as JSON lines."`
	Short     string        `placeholder:"FILE"`
	Script    string        `placeholder:"FILE" help:"Write a counterexample to a file, as a script that replays it."`

	Checkpoint string `placeholder:"FILE" help:"Save the search to a file every minute, and when it is interrupted."`
	Resume     bool   `help:"Continue from the file of --checkpoint, if it exists."`

	description string // of the bounds
}

// FlagHelp implements terminal.FlagHelper.
func (exploreCommand) FlagHelp() map[string]string {
	return map[string]string{
		"reads":       "Number of reads that bypass the log; each may go to any replica.",
		"crashes":     "Number of crashes, each with a restart; any prefix of unsynced records may survive.",
		"compactions": "Number of times that a replica saves its applied state and compacts its log.",
		"drops":       "Number of messages lost; not with --unordered, where any message may never arrive.",
		"search":      "breadth: shortest counterexamples; depth: less memory; walk: random runs.",
		"memory":      "Stop when the states take this many megabytes (default 4096).",
		"part":        "Run only the I-th of N parts; althing parts join adds up their output.",
		"short":       "Write only the events that cause the violation to a file, as JSON lines.",
	}
}

// Run explores the states and prints the result.
func (e *exploreCommand) Run(to *terminal.Output) error {
	p, err := usable.Explore.Find(e.Protocol)
	if err != nil {
		return terminal.Usage(fmt.Errorf("there is no protocol %q: %w", e.Protocol, err))
	}
	return e.explore(p, to)
}

func (e *exploreCommand) explore(p process.Protocol, to *terminal.Output) error {
	b := group.Bounds{Replicas: e.Replicas, Elections: e.Elections, Beats: e.Beats, Requests: e.Requests,
		Reads: e.Reads, Crashes: e.Crashes, Compactions: e.Compactions, Duplicates: e.Duplicates, Drops: e.Drops,
		Seals: e.Seals, Corruptions: e.Corruptions,
		Liar: e.Liar, Ordered: !e.Unordered, SlowDisks: !e.QuickDisks && e.Crashes > 0}
	g, err := group.New(p, b)
	switch {
	case err != nil:
		return terminal.Usage(err)
	case e.Resume && e.Checkpoint == "":
		return terminal.Wrong("resume", e.Resume, "expected with --checkpoint")
	case e.Checkpoint != "" && e.Search != "breadth":
		return terminal.Wrong("checkpoint", e.Checkpoint, "expected with --search=breadth")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if e.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, e.Timeout)
		defer cancel()
	}
	o := explore.Options{Workers: e.Workers, Seed: e.Seed, MaxStates: e.MaxStates, MaxBytes: e.Memory << 20,
		MaxDepth: e.MaxDepth, Walks: e.Walks, Checkpoint: e.Checkpoint, Resume: e.Resume}
	switch e.Search {
	case "depth":
		o.Search = explore.Depth
	case "walk":
		o.Search = explore.Walk
	}
	if terminal.Interactive(to.Err) {
		o.Progress = func(p explore.Progress) {
			fmt.Fprintf(to.Err, "\r%d states, %.0f transitions per second, depth %d, %d MB ", p.Distinct,
				float64(p.Generated)/p.Took.Seconds(), p.Depth, p.Bytes>>20)
		}
	}
	e.description = bounds(&b)
	fmt.Fprintf(to.Out, "%s, %s\n", p.Name, e.description)
	m, err := e.selectPart(g, &o)
	if err != nil {
		return err
	}
	r, err := explore.Run(ctx, m, o)
	if o.Progress != nil {
		fmt.Fprintln(to.Err)
	}
	if err != nil {
		return err
	}
	e.summary(p, g, &r, to)
	e.result(p, &o, &r).Print(to.Out)
	if f := r.Broken(); f != nil {
		return errors.Join(errViolation, e.reportViolation(p, g, f, to))
	}
	return nil
}

// stopReasons names the reasons why a search ended early.
var stopReasons = map[explore.Stop]string{
	explore.AtStates:   "the limit on states",
	explore.AtBytes:    "the limit on memory",
	explore.AtDepth:    "the limit on depth",
	explore.AtFinding:  "a counterexample",
	explore.AtContext:  "an interrupt or the time limit",
	explore.AtWalksEnd: "the number of random runs",
}

// bounds describes the limits on events.
func bounds(b *group.Bounds) string {
	parts := []string{count(b.Replicas, "replica")}
	for _, c := range []struct {
		n    int
		what string
	}{
		{b.Elections, "election timeout"}, {b.Beats, "timeout of a leader"}, {b.Requests, "request"}, {b.Reads, "read"},
		{b.Crashes, "crash"}, {b.Compactions, "compaction"}, {b.Duplicates, "duplicate"}, {b.Drops, "loss"},
		{b.Seals, "sealed block"}, {b.Corruptions, "corruption"},
	} {
		if c.n > 0 {
			parts = append(parts, count(c.n, c.what))
		}
	}
	if b.Liar > 0 {
		parts = append(parts, fmt.Sprintf("replica %d is Byzantine", b.Liar))
	}
	links, disks := "links in no order", "quick disks"
	if b.Ordered {
		links = "links in order"
	}
	if b.SlowDisks {
		disks = "slow disks"
	}
	return strings.Join(append(parts, links, disks), ", ")
}

func count(n int, what string) string {
	switch {
	case n == 1:
		return "1 " + what
	case strings.HasSuffix(what, "s") || strings.HasSuffix(what, "sh"):
		what += "e"
	case strings.HasPrefix(what, "timeout "):
		return fmt.Sprintf("%d timeouts%s", n, strings.TrimPrefix(what, "timeout"))
	}
	return fmt.Sprintf("%d %ss", n, what)
}

func (e *exploreCommand) summary(p process.Protocol, g *group.Model, r *explore.Result, to *terminal.Output) {
	seen := "complete"
	if e.Part.Divided() {
		seen = fmt.Sprintf("all of part %v", e.Part)
	}
	if r.Stopped != "" {
		seen = "incomplete: stopped at " + stopReasons[r.Stopped]
	}
	if e.Search != "walk" {
		fmt.Fprintf(to.Out, "  states         %d distinct, %d transitions", r.Distinct, r.Generated)
	} else {
		fmt.Fprintf(to.Out, "  steps          %d", r.Generated)
	}
	if r.Depth > 1 {
		fmt.Fprintf(to.Out, ", depth %d", r.Depth)
	}
	if r.Stopped != "" && e.Checkpoint != "" {
		seen += "; continue with --resume"
	}
	replicas, messages, pasts := g.Parts()
	fmt.Fprintf(to.Out, ": %s\n  made of        %d states of one replica, %d messages, %d histories\n", seen,
		replicas, messages, pasts)
	fmt.Fprintf(to.Out, "  took           %v, %.0f transitions per second", r.Took.Round(time.Millisecond),
		float64(r.Generated)/max(r.Took.Seconds(), 1e-9))
	if r.Distinct > 0 {
		fmt.Fprintf(to.Out, ", %d bytes per state\n  fingerprints   hid a state with a probability below %.1g\n",
			r.Bytes/r.Distinct, r.Missed)
	} else {
		fmt.Fprintln(to.Out)
	}
	var kinds []string
	for k, n := range r.Kinds {
		if n > 0 {
			kinds = append(kinds, fmt.Sprintf("%s %d", g.Kinds()[k], n))
		}
	}
	fmt.Fprintf(to.Out, "  transitions    %s\n", strings.Join(kinds, ", "))
	checked := "Order, Validity, Staleness, Status, Contract, Codec, Panic"
	switch {
	case !p.Facts.Order.One():
		checked = "Integrity, " + checked
	case p.Facts.Loses:
		checked = "Agreement, " + checked
	default:
		checked = "Agreement, Linearizability, " + checked
	}
	if g.Watched() {
		checked += ", and the protocol's own"
	}
	if r.Broken() == nil {
		fmt.Fprintf(to.Out, "  nothing broken %s\n", checked)
	}
	for _, gap := range g.Unchecked() {
		fmt.Fprintf(to.Out, "  not checked    %s\n", gap)
	}
}

// reportViolation prints a counterexample, step by step and as the World shows it.
func (e *exploreCommand) reportViolation(
	p process.Protocol, g *group.Model, f *explore.Finding, to *terminal.Output,
) error {
	how := "Steps that lead to it"
	if e.Search == "breadth" && !e.Part.Divided() {
		how = "The fewest steps that lead to it"
	}
	fmt.Fprintf(to.Out, "\nBROKEN: %v\n%s (%s):\n\n", f.Err, how, count(len(f.Trace)-1, "step"))
	for i, s := range f.Trace[1:] {
		fmt.Fprintf(to.Out, "  %2d. %s\n", i+1, s.Text)
	}
	fmt.Fprintf(to.Out, "\nEach replica before the last step: %s\n", g.Show(f.Trace[len(f.Trace)-2].State))
	c := g.World()
	all := &replay.Trace{Header: trace.Header{Protocol: p.Name, Options: e.description, World: c.String()}}
	_, broken, err := g.Replay(f.Trace, func(v *trace.Event) { all.Events = append(all.Events, *v) })
	switch {
	case err != nil:
		return err
	case broken != nil:
		fmt.Fprintf(to.Out, "Replayed: %d events, then %v\n", len(all.Events), broken)
		all.Events = append(all.Events, *violationEvent(broken, uint64(len(all.Events)+1)))
		if err := explainViolation(p, all, e.Short, to); err != nil && !errors.Is(err, replay.ErrPasses) {
			return err
		}
	default:
		fmt.Fprintf(to.Out, "Replayed: %d events\n", len(all.Events))
	}
	return e.save(g, f, all, to)
}

// save writes the counterexample where the flags say.
func (e *exploreCommand) save(g *group.Model, f *explore.Finding, all *replay.Trace, to *terminal.Output) error {
	if e.Trace != "" {
		file, err := os.Create(e.Trace)
		if err != nil {
			return fmt.Errorf("write the trace: %w", err)
		}
		defer file.Close()
		w := trace.NewWriter(file, all.Header)
		for i := range all.Events {
			w.Write(&all.Events[i])
		}
		if err := w.Flush(); err != nil {
			return err
		}
		fmt.Fprintf(to.Out, "The events are in %s\n", e.Trace)
	}
	if e.Script == "" {
		return nil
	}
	text, err := g.Script(f.Trace, f.Err.Error())
	if err == nil {
		err = os.WriteFile(e.Script, []byte(text), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the script: %w", err)
	}
	fmt.Fprintf(to.Out, "A script that replays it is in %s\n", e.Script)
	return nil
}
