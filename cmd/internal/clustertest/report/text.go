package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"althing/internal/units"
)

// maxReasons bounds the lines of a violation on the terminal. The page has all.
const maxReasons = 12

var faultColumns = []string{"from", "to", "available", "no writes for", "recovered after", "fault"}

func (f *FaultImpact) row() []string {
	clock := func(s float64) string { return Clock(time.Duration(s * float64(time.Second))) }
	recovery := "not yet"
	if f.Recovery != nil {
		recovery = fmt.Sprintf("%.1f s", *f.Recovery)
	}
	return []string{clock(f.Start), clock(f.End), percent(f.Availability), fmt.Sprintf("%.1f s", f.WriteOutage),
		recovery,
		f.Type + ": " + f.Description}
}

func (r *Result) totals() string {
	o := r.Operations
	return fmt.Sprintf("%s operations succeeded, %s were refused, %s failed, and %s have an unknown outcome. "+
		"Availability was %s, and the longest time without a write was %.1f s.", units.Count(o.OK),
		units.Count(o.Refused), units.Count(o.Failed), units.Count(o.Unknown), percent(r.Availability),
		r.WriteOutage)
}

// WriteText writes the result for a terminal.
func (r *Result) WriteText(w io.Writer) {
	if len(r.Faults) > 0 {
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, strings.ToUpper(strings.Join(faultColumns, "\t")))
		for i := range r.Faults {
			fmt.Fprintln(table, strings.Join(r.Faults[i].row(), "\t"))
		}
		table.Flush()
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, strings.Replace(r.totals(), ". ", ".\n", 1))
	if r.Verdict == Inconclusive && len(r.Errors) > 0 {
		fmt.Fprintf(w, "The most frequent error (%s times): %s\n", units.Count(r.Errors[0].Count), r.Errors[0].Error)
	}
	for _, note := range r.Notes {
		fmt.Fprintln(w, "Note:", note)
	}
	fmt.Fprintf(w, "\n%s: %s\n", strings.ToUpper(r.Verdict), r.Summary)
	if r.violation != nil {
		why := r.violation.Why
		for _, line := range why[:min(len(why), maxReasons)] {
			fmt.Fprintf(w, "  %.300s\n", line)
		}
		if len(why) > maxReasons {
			fmt.Fprintf(w, "  and %d more lines in the report\n", len(why)-maxReasons)
		}
	}
	fmt.Fprintf(w, "\nReport:  %s\nHistory: althing check --model %s --consistency %s %s\n", r.Report, r.Model,
		cmp.Or(r.violated, r.run.Test.Workload.Consistency), r.History)
}
