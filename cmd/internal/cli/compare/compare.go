// Package compare is the command "althing sim compare": it measures protocols in the
// simulator, each under the same faults, and prints a table.
package compare

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"althing/cmd/internal/usable"
	"althing/internal/terminal"
	"althing/internal/webui"
	"althing/process"
	"althing/protocol"
	"althing/protocol/dynamo"
	"althing/region"
	"althing/sim"
)

// errViolation says that a guarantee was violated; the details have been printed.
var errViolation = errors.New("a guarantee was violated")

// A Command compares protocols under one scenario after another.
type Command struct {
	Protocols []string      `placeholder:"LIST"`
	Scenario  []string      `default:"leader-crash" placeholder:"LIST"`
	Nodes     int           `default:"5" help:"Number of replicas."`
	Rate      int           `default:"200" placeholder:"N"`
	Reads     int           `default:"0" placeholder:"PERCENT" help:"Percentage of the operations that are reads."`
	Duration  time.Duration `default:"30s" help:"Virtual time of a run. The fault lasts for the middle third."`
	Seed      uint64        `default:"1" help:"Seed of all random choices."`
	Regions   []string      `placeholder:"LIST"`
	Ways      string        `placeholder:"TIMES"`
	Zones     bool          `help:"Make each region or site a zone of dynamo's ring."`
	Lose      int           `placeholder:"N"`
	OneWay    time.Duration `default:"250us" help:"One-way delay of a message, without --regions and --ways."`
	Flush     time.Duration `default:"1ms" help:"Mean time of a disk flush."`
	Heartbeat time.Duration `placeholder:"TIME" help:"Interval between heartbeats (default: from the round trip)."`
	Election  time.Duration `placeholder:"TIME"`
	Retry     time.Duration `placeholder:"TIME"`
	Skew      time.Duration `default:"10ms" help:"How far clocks jump ahead in the scenario clock-skew."`
	Quorums   []int         `placeholder:"Q1,Q2"`
	Bucket    string        `placeholder:"NAME"`
	Output    string        `short:"o" default:"text" placeholder:"FORM" help:"text or json."`
	Page      string        `placeholder:"FILE" help:"Also write the comparison as one HTML page to this file."`
	Wide
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"protocols": "Protocols to compare, separated by commas (default: all with a total order of commits).",
		"scenario":  "Fault in the middle third of the run: leader-crash, partition, slow-disk, wan, …, or all.",
		"rate":      "Operations per second of virtual time, of all clients together.",
		"regions": "Regions of the replicas, in order: VA, CA, OR, IR, …; with more replicas than regions, the list " +
			"starts again.",
		"ways": "Sites of the replicas, as a matrix of one-way delays: a row for each site, with the delay to every " +
			"site, such as 1ms,30ms/30ms,1ms.",
		"lose":     "Region or site that the scenario region-loss stops, counted from 1 (default: a largest one).",
		"election": "Shortest election timeout; the longest is twice that (default: from the round trip).",
		"retry":    "Time after which a client asks another replica (default: 5/4 of the longest election timeout).",
		"quorums": "Quorum sizes of multipaxos: for elections, then for commands (default: majorities). Of dynamo: " +
			"how many replicas a read waits for, then a write (default: most).",
		"bucket": "Bucket of dynamo that the keys are in: lww if the last writer wins, and the number of replicas " +
			"of a key (default 3), as in 5 or lww5.",
	}
}

// measured returns the protocols that are compared by default: those with a total order of commits, whose clients
// have the same guarantees.
func measured() (names []string) {
	for _, p := range protocol.All {
		if p.Facts.Serves() && !p.Facts.Seals {
			names = append(names, p.Name)
		}
	}
	return names
}

func (c *Command) choose() (ps []process.Protocol, ss []sim.Scenario, err error) {
	if len(c.Protocols) == 0 {
		c.Protocols = measured()
	}
	for _, name := range c.Protocols {
		p, err := usable.Compare.Find(name)
		if err != nil {
			return nil, nil, terminal.Wrong("protocols", name, "expected some of %s",
				strings.Join(usable.Compare.Names(), ", "))
		}
		if p, err = c.flexible(p); err != nil {
			return nil, nil, err
		}
		ps = append(ps, p)
	}
	for _, name := range c.Scenario {
		i := slices.IndexFunc(sim.Scenarios, func(s sim.Scenario) bool { return s.Name == name })
		switch {
		case name == "all":
			ss = append(ss, sim.Scenarios...)
		case i < 0:
			return nil, nil, terminal.Wrong("scenario", name, "expected some of %s",
				strings.Join(usable.Scenarios(), ", "))
		default:
			ss = append(ss, sim.Scenarios[i])
		}
	}
	return ps, ss, c.check()
}

// flexible returns p with the quorums that were asked for, if any were.
func (c *Command) flexible(p process.Protocol) (process.Protocol, error) {
	switch {
	case c.Quorums == nil:
		return p, nil
	case len(c.Quorums) != 2:
		return p, terminal.Wrong("quorums", c.Quorums, "expected the sizes of phase 1 and of phase 2, such as 4,2")
	case p.Facts.Quorums && slices.Min(c.Quorums) > 0 && slices.Max(c.Quorums) <= c.copies():
		return p, nil // each request says so
	case p.Facts.Quorums:
		return p, terminal.Wrong("quorums", c.Quorums, "expected how many of a key's %d replicas a read and a write "+
			"wait for, such as 1,2", c.copies())
	case p.Flexible == nil:
		return p, terminal.Wrong("quorums", c.Quorums, "%s has fixed quorums: expected multipaxos or dynamo", p.Name)
	}
	f, err := p.Flexible(c.Nodes, c.Quorums[0], c.Quorums[1])
	if err != nil {
		return p, terminal.Wrong("quorums", c.Quorums, "expected quorums that share a replica: %v", err)
	}
	return f, nil
}

// copies returns how many replicas a key of dynamo has.
func (c *Command) copies() int {
	n, err := strconv.Atoi(strings.TrimPrefix(c.Bucket, "lww"))
	if err != nil {
		n = 3
	}
	return min(n, c.Nodes)
}

// buckets are those of dynamo that hold plain values.
var buckets = regexp.MustCompile(`^(lww)?([1-9]|1[0-5])?$`)

func (c *Command) check() error {
	switch {
	case c.Nodes < 1 || c.Nodes > sim.MaxNodes:
		return terminal.Wrong("nodes", c.Nodes, "expected from 1 to %d", sim.MaxNodes)
	case c.Rate < 1 || c.Rate > 10_000:
		return terminal.Wrong("rate", c.Rate, "expected from 1 to 10000")
	case c.Reads < 0 || c.Reads > 100:
		return terminal.Wrong("reads", c.Reads, "expected from 0 to 100, in percent")
	case c.Duration < 3*time.Second || c.Duration > time.Hour:
		return terminal.Wrong("duration", c.Duration, "expected from 3s to 1h: a third each before, during and "+
			"after the fault")
	case !buckets.MatchString(c.Bucket):
		return terminal.Wrong("bucket", c.Bucket, "expected lww, a number of copies up to 15, or both, as in lww5")
	case c.Output != "text" && c.Output != "json":
		return terminal.Wrong("output", c.Output, "expected text or json")
	}
	for name, d := range map[string]time.Duration{"one-way": c.OneWay, "flush": c.Flush, "heartbeat": c.Heartbeat,
		"election": c.Election, "retry": c.Retry, "skew": c.Skew} {
		if d < 0 || d > 10*time.Minute {
			return terminal.Wrong(name, d, "expected a time up to 10m")
		}
	}
	return nil
}

// places returns the regions that were asked for.
func (c *Command) places() (rs []region.Region, err error) {
	for _, name := range c.Regions {
		r, err := region.Parse(name)
		if err != nil {
			return nil, terminal.Wrong("regions", name, "%s", strings.TrimPrefix(err.Error(), "region: "))
		}
		rs = append(rs, r)
	}
	return rs, nil
}

// trial is what the flags say of one.
func (c *Command) trial() (sim.Trial, error) {
	t := sim.Trial{Seed: c.Seed, Nodes: c.Nodes, Rate: c.Rate, Reads: c.Reads, Duration: c.Duration, OneWay: c.OneWay,
		Flush: c.Flush, Retry: c.Retry, Skew: c.Skew, Lose: c.Lose}
	t.Process.Heartbeat, t.Process.Election = c.Heartbeat, process.Span{Min: c.Election, Max: 2 * c.Election}
	if len(c.Quorums) == 2 {
		t.Read, t.Write = c.Quorums[0], c.Quorums[1]
	}
	t.Bucket = c.Bucket
	rs, err := c.places()
	if err != nil {
		return t, err
	}
	if len(rs) > 0 {
		t.Between = region.Between(rs, min(len(rs), c.Nodes))
	}
	if c.Ways == "" {
		return t, nil
	}
	rows := strings.Split(c.Ways, "/")
	t.Between = make([][]time.Duration, len(rows))
	for i, row := range rows {
		for way := range strings.SplitSeq(row, ",") {
			d, err := time.ParseDuration(way)
			if err != nil || d < 0 || d > time.Minute {
				return t, terminal.Wrong("ways", way, "expected times up to 1m, as in 1ms,30ms/30ms,1ms")
			}
			t.Between[i] = append(t.Between[i], d)
		}
		if len(t.Between[i]) != len(rows) {
			return t, terminal.Wrong("ways", row, "expected as many times in each row as there are rows, %d", len(rows))
		}
	}
	return t, nil
}

// place checks the flags that refer to the sites, and gives dynamo its zones.
func (c *Command) place(ps []process.Protocol, sites int) error {
	if c.Lose < 0 || c.Lose > sites {
		return terminal.Wrong("lose", c.Lose, "expected one of the %d sites of --regions or --ways", sites)
	}
	if !c.Zones {
		return nil
	}
	i := slices.IndexFunc(ps, func(p process.Protocol) bool { return p.Name == dynamo.Protocol.Name })
	if i < 0 || sites == 0 {
		return terminal.Wrong("zones", c.Zones, "expected with --protocols dynamo, and --regions or --ways")
	}
	ps[i] = dynamo.Zoned(c.Nodes, sites)
	return nil
}

// Run measures each protocol under each scenario.
func (c *Command) Run(to *terminal.Output) error {
	if err := c.Wide.defaults(); err != nil {
		return err
	}
	if c.Wide.Wide {
		return c.besides(to)
	}
	ps, ss, err := c.choose()
	if err != nil {
		return err
	}
	trial, err := c.trial()
	if err != nil {
		return err
	}
	if err := c.place(ps, min(len(trial.Between), c.Nodes)); err != nil {
		return err
	}
	var all []sim.Measured
	var sections []webui.Section
	broken := false
	for _, s := range ss {
		for _, p := range ps {
			trial.Scenario = s
			m := sim.Measure(p, trial)
			all = append(all, m)
			broken = broken || m.Violation != ""
		}
		section := table(&s, all[len(all)-len(ps):])
		sections = append(sections, section)
		if c.Output == "text" {
			fmt.Fprintf(to.Out, "%s: %s\n", s.Name, s.About)
			printTable(to.Out, section, tabwriter.AlignRight)
			fmt.Fprintln(to.Out)
		}
	}
	method := fmt.Sprintf("%d replicas, %d operations per second, %d%% reads, %v of virtual time in thirds: before,\n"+
		"during and after the fault. Latency as a client sees it; outage: the longest time without an\n"+
		"answer; messages, bytes and flushes of all replicas per answer.\n", c.Nodes, c.Rate, c.Reads, c.Duration)
	if c.Output == "text" {
		fmt.Fprint(to.Out, method)
	} else if err := to.JSON(all); err != nil {
		return err
	}
	sections = append(sections, webui.Section{Title: "Method", Text: []string{method}})
	if err := c.page("Protocols under the same fault", sections); err != nil {
		return err
	}
	if broken {
		return errViolation
	}
	return nil
}

// table returns the measurements under one scenario.
func table(s *sim.Scenario, ms []sim.Measured) webui.Section {
	t := webui.Section{Title: s.Name, Text: []string{s.About}, Columns: []string{"protocol", "p50", "p99", "p50 during",
		"p99 during", "outage", "elections", "messages", "bytes", "flushes", "lost"}}
	for i := range ms {
		m := &ms[i]
		if m.Unable != "" {
			row := make([]webui.Cell, len(t.Columns))
			row[0].Text, row[len(row)-1].Text = m.Protocol, "not run: "+m.Unable
			t.Rows = append(t.Rows, row)
			continue
		}
		keys := len(slices.Compact(slices.Clone(m.Lost)))
		lost := fmt.Sprintf("%d writes of %d keys", len(m.Lost), keys)
		if keys == 0 {
			lost = "nothing"
		}
		if m.Stale > 0 {
			lost += fmt.Sprintf(", %d stale reads", m.Stale)
		}
		if m.Refused {
			lost += ", change refused"
		}
		if m.Violation != "" {
			lost += ", BROKEN: " + m.Violation
		}
		t.Rows = append(t.Rows, []webui.Cell{{Text: m.Protocol}, timeCell(m.Phases[0].P50), timeCell(m.Phases[0].P99),
			timeCell(m.Phases[1].P50), timeCell(m.Phases[1].P99), timeCell(m.Outage),
			numberCell(float64(m.Elections), 0), numberCell(m.Messages, 1), numberCell(m.Bytes, 0),
			numberCell(m.Flushes, 1), {Text: lost, Bad: keys > 0 || m.Stale > 0 || m.Violation != ""}})
	}
	return t
}

// brief is a time in three digits.
func brief(d time.Duration) string {
	switch {
	case d == 0:
		return "-"
	case d < time.Second:
		return strconv.FormatFloat(float64(d)/1e6, 'g', 3, 64) + " ms"
	}
	return strconv.FormatFloat(float64(d)/1e9, 'g', 3, 64) + " s"
}
