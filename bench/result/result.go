// Package result is what a comparison measured, as a table and as JSON.
package result

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
)

// A Row is one system under one load. Fields that a part of the comparison
// does not measure are 0.
type Row struct {
	Part      string  `json:"part"`   // of the comparison
	System    string  `json:"system"` // who did it
	Load      string  `json:"load"`   // what was asked
	PerSecond float64 `json:"per_second,omitempty"`
	P50       float64 `json:"p50_us,omitempty"`
	P99       float64 `json:"p99_us,omitempty"`
	CPU       float64 `json:"cpu_us_per_op,omitempty"`        // user and system, of all servers
	ClientCPU float64 `json:"client_cpu_us_per_op,omitempty"` // of the process that makes the load
	Allocs    float64 `json:"allocs_per_op,omitempty"`
	Answered  float64 `json:"answered,omitempty"` // of a fixed number of requests
	Gap       float64 `json:"gap_ms,omitempty"`   // the longest time without an answer to small requests
	Elections float64 `json:"elections,omitempty"`
	Seconds   float64 `json:"seconds,omitempty"`      // that something took which happens once
	Memory    float64 `json:"memory_mb,omitempty"`    // the most that one server held
	Core      float64 `json:"core_percent,omitempty"` // the share of one core that one server took
	Files     float64 `json:"open_files,omitempty"`   // of one server
	Errors    uint64  `json:"errors,omitempty"`
}

// columns are the numbers of a row that a table may show.
var columns = []struct {
	name string
	of   func(*Row) *float64
}{
	{"per second", func(r *Row) *float64 { return &r.PerSecond }},
	{"answered", func(r *Row) *float64 { return &r.Answered }},
	{"p50 µs", func(r *Row) *float64 { return &r.P50 }},
	{"p99 µs", func(r *Row) *float64 { return &r.P99 }},
	{"CPU µs/op", func(r *Row) *float64 { return &r.CPU }},
	{"client µs/op", func(r *Row) *float64 { return &r.ClientCPU }},
	{"allocs/op", func(r *Row) *float64 { return &r.Allocs }},
	{"gap ms", func(r *Row) *float64 { return &r.Gap }},
	{"seconds", func(r *Row) *float64 { return &r.Seconds }},
	{"elections", func(r *Row) *float64 { return &r.Elections }},
	{"memory MB", func(r *Row) *float64 { return &r.Memory }},
	{"% of a core", func(r *Row) *float64 { return &r.Core }},
	{"open files", func(r *Row) *float64 { return &r.Files }},
}

// A Verdict is a ratio of two numbers of one run beside what is aimed at.
type Verdict struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Goal  float64 `json:"goal"`
	Most  bool    `json:"at_most"` // Goal is an upper bound; else a lower one
	Met   bool    `json:"met"`
}

// AtLeast judges a value whose goal is a lower bound.
func AtLeast(name string, value, goal float64) Verdict {
	return Verdict{Name: name, Value: value, Goal: goal, Met: value >= goal}
}

// AtMost judges a value whose goal is an upper bound. A value of 0 was not
// measured, and does not meet it.
func AtMost(name string, value, goal float64) Verdict {
	return Verdict{Name: name, Value: value, Goal: goal, Most: true, Met: value > 0 && value <= goal}
}

// A Report is one run of the comparison.
type Report struct {
	Machine  map[string]string `json:"machine"`
	Rows     []Row             `json:"rows"`
	Verdicts []Verdict         `json:"verdicts"`
}

// Medians joins the rows of repeated runs: each number becomes the median of
// those that say the same part, system and load. Errors are added up. Order is
// that of the first appearance.
func Medians(rows []Row) []Row {
	type key struct{ part, system, load string }
	var order []key
	all := make(map[key][]Row)
	for _, r := range rows {
		k := key{r.Part, r.System, r.Load}
		if all[k] == nil {
			order = append(order, k)
		}
		all[k] = append(all[k], r)
	}
	joined := make([]Row, 0, len(order))
	for _, k := range order {
		rs := all[k]
		row := Row{Part: k.part, System: k.system, Load: k.load}
		for _, c := range columns {
			*c.of(&row) = median(rs, c.of)
		}
		for i := range rs {
			row.Errors += rs[i].Errors
		}
		joined = append(joined, row)
	}
	return joined
}

// Total joins the rows of equally long turns of one load. The rate and the CPU times are of all turns together, so work
// that falls into few turns counts. The other numbers are medians.
func Total(turns []Row) Row {
	row := Medians(turns)[0]
	var rates, cpu, clientCPU float64
	for _, r := range turns {
		rates, cpu, clientCPU = rates+r.PerSecond, cpu+r.CPU*r.PerSecond, clientCPU+r.ClientCPU*r.PerSecond
	}
	if rates > 0 {
		row.PerSecond, row.CPU, row.ClientCPU = rates/float64(len(turns)), cpu/rates, clientCPU/rates
	}
	return row
}

// median is the lower one of the two in the middle, if there are two.
func median(rows []Row, of func(*Row) *float64) float64 {
	values := make([]float64, len(rows))
	for i := range rows {
		values[i] = *of(&rows[i])
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// Find returns the row of that name; ok is false if it was not measured.
func Find(rows []Row, part, system, load string) (row Row, ok bool) {
	for _, r := range rows {
		if r.Part == part && r.System == system && r.Load == load {
			return r, true
		}
	}
	return Row{}, false
}

// WriteTables writes the measurements as one Markdown table per part. A table omits the
// columns in which none of its rows has a number.
func (r *Report) WriteTables(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
	for rest := r.Rows; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(row Row) bool { return row.Part != rest[0].Part })
		if n < 0 {
			n = len(rest)
		}
		writePart(t, rest[:n])
		rest = rest[n:]
	}
	return t.Flush()
}

// WriteVerdicts writes the verdicts as a Markdown table, or nothing if there are none.
func (r *Report) WriteVerdicts(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 1, ' ', 0)
	if len(r.Verdicts) > 0 {
		fmt.Fprintf(t, "\n**goals**\n\n| what\t| measured\t| goal\t| met\t|\n|---\t|---:\t|---:\t|---\t|\n")
	}
	for _, v := range r.Verdicts {
		sign, met := "≥", "no"
		if v.Most {
			sign = "≤"
		}
		if v.Met {
			met = "yes"
		}
		fmt.Fprintf(t, "| %s\t| %.2f\t| %s %g\t| %s\t|\n", v.Name, v.Value, sign, v.Goal, met)
	}
	return t.Flush()
}

// writePart writes the table of one part.
func writePart(w io.Writer, rows []Row) {
	shown := slices.Clone(columns)
	for i := len(shown) - 1; i >= 0; i-- {
		if !slices.ContainsFunc(rows, func(row Row) bool { return *shown[i].of(&row) != 0 }) {
			shown = slices.Delete(shown, i, i+1)
		}
	}
	fmt.Fprintf(w, "\n**%s**\n\n| system\t| load\t|", rows[0].Part)
	for _, c := range shown {
		fmt.Fprintf(w, " %s\t|", c.name)
	}
	fmt.Fprintf(w, " errors\t|\n|---\t|---\t|%s\n", strings.Repeat("---:\t|", len(shown)+1))
	for i := range rows {
		fmt.Fprintf(w, "| %s\t| %s\t|", rows[i].System, rows[i].Load)
		for _, c := range shown {
			fmt.Fprintf(w, " %s\t|", Number(*c.of(&rows[i])))
		}
		fmt.Fprintf(w, " %d\t|\n", rows[i].Errors)
	}
}

// Replace puts text between the lines "<!-- begin NAME -->" and "<!-- end NAME
// -->" of a document, in place of what is there. It fails, and changes nothing,
// if the document has no such lines.
func Replace(path, name, text string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read the document: %w", err)
	}
	begin, end := "<!-- begin "+name+" -->\n", "<!-- end "+name+" -->\n"
	head, rest, ok := strings.Cut(string(b), begin)
	_, tail, ended := strings.Cut(rest, end)
	if !ok || !ended {
		return fmt.Errorf("write tables into %s: it has no lines %q and %q", path, begin, end)
	}
	text = head + begin + "\n" + strings.Trim(text, "\n") + "\n\n" + end + tail
	return os.WriteFile(path, []byte(text), 0o644) // for all to read
}

// Number writes v with three digits that matter, nothing for 0.
func Number(v float64) string {
	switch {
	case v == 0:
		return ""
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.*f", cmp.Or(min(int(10/v), 2), 1), v)
}
