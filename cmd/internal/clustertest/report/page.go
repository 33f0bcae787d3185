package report

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/cluster"
	"althing/history/page"
	"althing/internal/printable"
	"althing/internal/webui"
)

const (
	// LogDir is the directory of the logs, within the results.
	LogDir = "logs"
	// An excerpt has up to linesBefore and linesAfter lines, within excerptSpan of the violation.
	linesBefore, linesAfter = 30, 70
	excerptSpan             = 30 * time.Second
)

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("page").Funcs(template.FuncMap{"style": webui.Style}).Parse(pageText))

// A view has the values of the page's template.
type view struct {
	*Result
	Class, Totals  string
	Charts         []*chart
	Columns        []string
	Rows           [][]string
	Drawing        string // a page of its own, with the violating operations
	Moment         string
	Excerpts       []excerpt
	Left, Right    int
	Top, Bottom    int
	PlotHeight     int
	HasAffectedOps bool
}

// An excerpt has the lines of a log before and after a moment.
type excerpt struct {
	Name, File    string
	Before, After []string
}

// WritePage writes the result to the file that Report names.
func (r *Result) WritePage() error {
	v := &view{Result: r, Class: map[string]string{Holds: "good", Violated: "bad", Inconclusive: "warn"}[r.Verdict],
		Totals: r.totals(), Charts: []*chart{r.latencyChart(), r.throughputChart()}, Columns: faultColumns,
		Left: plotLeft, Right: plotRight, Top: plotTop, Bottom: plotBottom, PlotHeight: plotBottom - plotTop,
		HasAffectedOps: len(r.affected) > 0}
	for i := range r.Faults {
		v.Rows = append(v.Rows, r.Faults[i].row())
	}
	at, violated := r.moment()
	if r.violation != nil {
		var drawing strings.Builder
		if err := around(r.violation).Write(&drawing); err != nil {
			return err
		}
		v.Drawing = drawing.String()
	}
	if v.Moment = "the violation at " + Clock(at); !violated {
		at, v.Moment = r.run.Length, "the end of the workload"
	}
	for _, auxiliary := range []bool{false, true} {
		for _, h := range r.run.Test.Hosts() {
			if h.Auxiliary == auxiliary {
				v.Excerpts = append(v.Excerpts, r.excerpt(h.Name, at))
			}
		}
	}
	f, err := os.Create(r.Report)
	if err != nil {
		return err
	}
	return errors.Join(pageTemplate.Execute(f, v), f.Close())
}

// around returns a page with only the violating operations, and those that were concurrent with one of them.
func around(whole *page.Page) *page.Page {
	p := *whole
	p.Bars, p.Core = nil, nil
	for i, b := range whole.Bars {
		violating := slices.Contains(whole.Core, int32(i))
		if violating {
			p.Core = append(p.Core, int32(len(p.Bars)))
		}
		if violating || len(whole.Core) == 0 || slices.ContainsFunc(whole.Core, func(j int32) bool {
			c := &whole.Bars[j]
			return !b.Open && !c.Open && b.Call <= c.Return && c.Call <= b.Return
		}) {
			p.Bars = append(p.Bars, b)
		}
	}
	return &p
}

func (r *Result) excerpt(node string, at time.Duration) excerpt {
	e := excerpt{Name: node, File: LogDir + "/" + node + ".log"}
	err := cluster.ReadLog(filepath.Join(r.run.Dir, e.File), func(arrived time.Time, line string) {
		t := arrived.Sub(r.run.Began)
		if (t-at).Abs() > excerptSpan || len(e.After) == linesAfter {
			return
		}
		sign := map[bool]string{true: "-", false: " "}[t < 0]
		line = fmt.Sprintf("%s%s.%03d %.500s", sign, Clock(t.Abs()), t.Abs().Milliseconds()%1000,
			printable.String(strings.ReplaceAll(line, "\t", " ")))
		if t < at {
			e.Before = append(e.Before[max(len(e.Before)+1-linesBefore, 0):], line)
		} else {
			e.After = append(e.After, line)
		}
	})
	if err != nil {
		e.After = append(e.After, err.Error())
	}
	return e
}
