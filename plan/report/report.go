// Package report shows a plan to people: on a terminal, or as a document that can
// be pasted into a review.
package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"althing/internal/units"
	"althing/plan"
)

// columns is how wide text is.
const columns = 80

// A writer writes paragraphs, and keeps the first error.
type writer struct {
	to  io.Writer
	err error
}

func (w *writer) printf(format string, args ...any) {
	if w.err == nil {
		_, w.err = fmt.Fprintf(w.to, format, args...)
	}
}

// para writes text as a paragraph: the first line starts with the prefix, the others
// are indented by its width.
func (w *writer) para(prefix string, text string) {
	indent := strings.Repeat(" ", utf8.RuneCountInString(prefix))
	at := 0
	for i, word := range strings.Fields(text) {
		width := utf8.RuneCountInString(word)
		switch {
		case i == 0:
			w.printf("%s", prefix)
			at = len(indent)
		case at+1+width > columns:
			w.printf("\n%s", indent)
			at = len(indent)
		default:
			w.printf(" ")
			at++
		}
		w.printf("%s", word)
		at += width
	}
	w.printf("\n")
}

// Text writes a plan for a terminal: the recommendation first, the evidence last.
func Text(to io.Writer, p *plan.Plan) error {
	w := &writer{to: to}
	w.printf("%s\n\n", p.Protocol.Name)
	w.para("  ", p.Protocol.Description)
	w.para("  ", p.Protocol.Guarantee)
	for _, s := range sections(p) {
		w.printf("\n%s\n", s.title)
		wide := 0
		for _, l := range s.lines {
			wide = max(wide, utf8.RuneCountInString(l.name))
		}
		for _, l := range s.lines {
			w.para(fmt.Sprintf("  %-*s  ", wide, l.name), l.text)
		}
	}
	w.printf("\nFailure scenarios\n")
	for i := range p.FailureScenarios {
		s := &p.FailureScenarios[i]
		w.printf("  %s\n", s.Scenario)
		w.para("    ", s.Behavior)
		w.para("    → ", s.Recovery)
		if s.Measured != nil {
			w.para("    ▪ ", measured(s.Measured))
		}
	}
	w.list("\nAlternatives\n", alternatives(p))
	w.list("\nNotes\n", p.Notes)
	w.printf("\nEvidence\n")
	for i := range p.Evidence {
		e := &p.Evidence[i]
		w.para("  - ", claim(e))
		if e.Command != "" {
			w.printf("      $ %s\n", e.Command)
		}
	}
	return w.err
}

func (w *writer) list(title string, items []string) {
	for i, item := range items {
		if i == 0 {
			w.printf("%s", title)
		}
		w.para("  - ", item)
	}
}

func (w *writer) items(title string, items []string) {
	for i, item := range items {
		if i == 0 {
			w.printf("\n## %s\n\n", title)
		}
		w.printf("- %s\n", item)
	}
}

// Markdown writes a plan as a document.
func Markdown(to io.Writer, p *plan.Plan) error {
	w := &writer{to: to}
	w.printf("# %s\n\n%s\n\n%s\n", p.Protocol.Name, p.Protocol.Description, p.Protocol.Guarantee)
	for _, s := range sections(p) {
		w.printf("\n## %s\n\n| | |\n|---|---|\n", s.title)
		for _, l := range s.lines {
			w.printf("| %s | %s |\n", cell(l.name), cell(l.text))
		}
	}
	w.printf("\n## Failure scenarios\n\n| scenario | what happens | recovery | measured |\n|---|---|---|---|\n")
	for i := range p.FailureScenarios {
		s := &p.FailureScenarios[i]
		found := ""
		if s.Measured != nil {
			found = measured(s.Measured)
		}
		w.printf("| %s | %s | %s | %s |\n", s.Scenario, cell(s.Behavior), cell(s.Recovery), cell(found))
	}
	w.items("Alternatives", alternatives(p))
	w.items("Notes", p.Notes)
	w.printf("\n## Evidence\n\n| claim | value | source | command |\n|---|---|---|---|\n")
	for i := range p.Evidence {
		e := &p.Evidence[i]
		command := ""
		if e.Command != "" {
			command = "`" + e.Command + "`"
		}
		w.printf("| %s | %s | %s | %s |\n", cell(e.Claim), cell(e.Value), cell(rests(e)), cell(command))
	}
	return w.err
}

// cell is text that a table of Markdown takes.
func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }

// A section is a title and lines, each with a name.
type section struct {
	title string
	lines []line
}

type line struct{ name, text string }

func sections(p *plan.Plan) []section {
	return slices.DeleteFunc([]section{
		{"Configuration", configure(p)}, {"Capacity", carries(p)}, {"Placement", place(p)}, {"Tolerates", tolerates(p)},
		{"Expected performance", expect(p)},
	}, func(s section) bool { return len(s.lines) == 0 })
}

func configure(p *plan.Plan) (lines []line) {
	add := func(name, format string, args ...any) {
		lines = append(lines, line{name, units.Sprintf(format, args...)})
	}
	c := &p.Configuration
	if p.NRW != nil {
		add("replicas of a key", "N = %d, a read waits for R = %d, a write for W = %d", p.NRW.N, p.NRW.R, p.NRW.W)
	} else if p.CAP == "AP" {
		add("write quorum", "%d of %d nodes", c.Quorum, c.Voters)
	} else if c.Nodes > c.Voters && p.Partitioning != nil {
		add("quorum", "%d of the %d nodes that have a part of the keys; the parts are spread over %d nodes", c.Quorum,
			c.Voters, c.Nodes)
	} else if c.Nodes > c.Voters {
		add("quorum", "%d of %d voters, among %d nodes", c.Quorum, c.Voters, c.Nodes)
	} else {
		add("quorum", "%d of %d nodes", c.Quorum, c.Voters)
	}
	if c.Election > 0 {
		add("after a failure", "%d of %d nodes must be up", c.Election, c.Voters)
	}
	if p.Alone() {
		return append(lines, line{"request timeout", fmt.Sprintf("%d ms", c.RequestMS)})
	}
	add("heartbeat", "%d ms", c.HeartbeatMS)
	if silence := p.Silence(); strings.Contains(silence, "drawn") {
		add("election timeout", "random, %d to %d ms", c.TimeoutMS, 2*c.TimeoutMS)
	} else {
		add("timeout", "%d ms, %s", c.TimeoutMS, strings.TrimPrefix(silence, "Timeout "))
	}
	if c.ClockWaitMS > 0 {
		add("commit wait", "%d ms", c.ClockWaitMS)
	}
	add("request timeout", "%d ms", c.RequestMS)
	r := &p.Retry
	add("retries", "%d attempts; pauses from %d ms, ×%v, to %d ms, "+
		"±%v%%", r.Attempts, r.InitialMS, r.Multiplier, r.MaxMS,
		100*r.Jitter)
	add("results kept", "%d s; a client retries for up to %.4g s", r.DedupWindowS, r.HorizonS)
	return lines
}

func carries(p *plan.Plan) []line {
	c := p.Capacity
	if c == nil {
		return nil
	}
	r := p.Request()
	if r.Workload.Rate == 0 {
		return []line{{"load", c.Verdict}}
	}
	load := fmt.Sprintf("%s writes and %s reads per second, of %d bytes", digits(c.Writes), digits(c.Reads), r.Bytes())
	return []line{{"load", load}, {"verdict", c.Verdict}, {"traffic", fmt.Sprintf("the busiest node sends %s MB/s, "+
		"and each disk writes %s MB/s", digits(c.SendsMB), digits(c.DiskMB))}}
}

func place(p *plan.Plan) (lines []line) {
	if s := p.Partitioning; s != nil {
		text := s.Name + ": " + s.Why
		if s.Points > 0 {
			text += units.Sprintf("; %d points per node, shares deviate by %.2g%%", s.Points, 100*s.Imbalance)
		}
		if s.MovedByOne > 0 {
			text += units.Sprintf("; an additional node takes over %.2g%% of all keys", 100*s.MovedByOne)
		}
		if s.SplitBytes > 0 {
			text += fmt.Sprintf("; a range splits at %d MiB or %v requests per second", s.SplitBytes>>20, s.SplitRate)
		}
		lines = append(lines, line{"keys", text})
		if s.StaleRequest != "" {
			lines = append(lines, line{"epochs", s.StaleRequest})
		}
	}
	if p.Placement == nil {
		return lines
	}
	var regions []string
	for _, l := range p.Latency {
		if n := p.Placement.Replicas[l.Region]; n > 0 {
			regions = append(regions, fmt.Sprintf("%s %d", l.Region, n))
		}
	}
	lines = append(lines, line{"nodes", strings.Join(regions, ", ")})
	if p.Placement.Leader != "" {
		lines = append(lines, line{"leader", p.Placement.Leader + ", the region with the lowest mean latency"})
	}
	return lines
}

func tolerates(p *plan.Plan) []line {
	t := &p.FaultTolerance
	reached, text := t.Crashes, count(t.Crashes, "node")+" down"
	if t.Liars > 0 {
		reached, text = t.Liars, count(t.Liars, "Byzantine node")
	}
	if r := p.Request(); reached != t.Asked && r.Cluster.Tolerance != nil {
		text += fmt.Sprintf(" (requested: %d)", t.Asked)
	}
	if t.Condition != "" {
		text += ": " + t.Condition
	}
	if p.Stepwise() {
		text = t.Condition
	}
	disks := "none: with one lost disk, acknowledged writes may be lost"
	if t.Durable > 0 {
		disks = fmt.Sprintf("%d, without losing acknowledged writes", t.Durable)
	}
	lines := []line{{"failures", text}, {"lost disks", disks}}
	if p.Placement != nil {
		region := p.RegionLoss()
		if t.Then != nil {
			region += ", and " + count(*t.Then, "node") + " besides"
		}
		lines = append(lines, line{"loss of a region", region})
	}
	return append(lines, line{"class", p.CAP + " (CAP), " + p.PACELC + " (PACELC)"})
}

func expect(p *plan.Plan) (lines []line) {
	for _, l := range p.Latency {
		name := "latency"
		if l.Region != "" {
			name += " in " + l.Region
		}
		lines = append(lines, line{name, fmt.Sprintf("write %s ms, read %s ms", digits(l.WriteMS), digits(l.ReadMS))})
	}
	lines = append(lines, line{"availability", fmt.Sprintf("writes %s%%, reads %s%%; writes fail for %s a year",
		percent(p.Availability.Write), percent(p.Availability.Read), minutes(p.Availability.DownMinutes))})
	switch s := p.Staleness; {
	case s == nil:
	case s.Bound != "":
		lines = append(lines, line{"staleness", s.Bound})
	default:
		lines = append(lines, line{"staleness", fmt.Sprintf("%s%% of reads see a write right after it, 99.9%% after "+
			"%s ms; 999 of 1,000 reads are at most %s behind", digits(100*s.Fresh), digits(s.WithinMS),
			count(s.Versions, "version"))})
	}
	return lines
}

func alternatives(p *plan.Plan) (items []string) {
	for _, a := range p.Alternatives {
		text := fmt.Sprintf("%s: %s; but %s.", a.Name, a.For, a.Lost)
		if a.Simulated != "" {
			text += " " + a.Simulated
		}
		items = append(items, text)
	}
	return items
}

func measured(m *plan.Measured) string {
	text := fmt.Sprintf("measured: p50 %s ms, p99 %s ms, no answer for %s ms; ", digits(m.P50MS), digits(m.P99MS),
		digits(m.OutageMS))
	if m.LostWrites == 0 && m.StaleReads == 0 {
		text += "no lost writes, no stale reads"
	} else {
		text += fmt.Sprintf("%s lost, %s stale", count(m.LostWrites, "write"), count(m.StaleReads, "read"))
	}
	if m.Violation != "" {
		text += "; BROKEN: " + m.Violation
	}
	if m.Contradicts != "" {
		text += "; CONTRADICTS: " + m.Contradicts
	}
	return fmt.Sprintf("%s (seed %d)", text, m.Seed)
}

func claim(e *plan.Evidence) string {
	text := fmt.Sprintf("%s: %s [%s]", e.Claim, e.Value, rests(e))
	if e.Verdict == plan.Contradicted {
		return "CONTRADICTED: " + text
	}
	return text
}

func rests(e *plan.Evidence) string {
	text := e.Source
	if e.Formula != "" {
		text = e.Formula + "; " + text
	}
	if e.Seed != 0 {
		text += fmt.Sprintf("; seed %d", e.Seed)
	}
	if e.Verdict != plan.Computed {
		text += "; " + e.Verdict
	}
	return text
}

func count(n int, what string) string {
	switch n {
	case 0:
		return "no " + what
	case 1:
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// percent shows no more digits than a forecast has.
func percent(x float64) string { return units.Sprintf("%.5g", 100*x) }

// minutes is a time in a year, in the unit that people would use.
func minutes(m float64) string {
	switch {
	case m >= 2*24*60:
		return units.Sprintf("%.2g days", m/24/60)
	case m >= 2*60:
		return units.Sprintf("%.2g hours", m/60)
	}
	return units.Sprintf("%.2g minutes", m)
}

// digits are four of a number, or all before its point.
func digits(x float64) string { return units.Sprintf("%.4g", x) }
