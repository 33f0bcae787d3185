package judge

import (
	"fmt"
	"time"

	"althing/history"
	"althing/history/invariant"
	"althing/history/page"
)

// invariants checks the models of package invariant.
type invariants struct{ invariant.Collector }

func newInvariants(model string) Judge {
	return &invariants{invariant.Collector{Model: invariant.Model(model)}}
}

func (c *invariants) Judge(guarantee string, _ time.Duration) Verdict {
	ops := c.Ops()
	var r invariant.Report
	switch g := invariant.Guarantee(guarantee); c.Model {
	case invariant.Counter:
		r = invariant.Counters(ops, g)
	case invariant.Bank:
		r = invariant.Banks(ops, g)
	default:
		r = invariant.Locks(ops, c.Timed())
	}
	return ofInvariant(r, fmt.Sprintf("%d operations", len(ops)), func(i int32) string { return ops[i].String() },
		func() *page.Page {
			p := &page.Page{Marks: c.Marks(), Counted: !c.Timed()}
			for i := range ops {
				o := &ops[i]
				p.Bars = append(p.Bars, page.Bar{Client: o.Client, Call: o.Call, Return: o.Return, Object: o.Key,
					Open: o.Outcome == history.Info, Reads: o.F == "read", Label: o.Label(), Text: o.String()})
			}
			return p
		})
}

// maxLine bounds the description of an operation, which may be a read of many lists.
const maxLine = 300

// ofInvariant returns the verdict of a report. draw returns a page with all operations.
func ofInvariant(r invariant.Report, how string, describe func(int32) string, draw func() *page.Page) Verdict {
	v := Verdict{Verdict: r.Verdict, How: how, Direct: true}
	switch r.Verdict {
	case history.Unknown:
		v.Reasons = []string{r.Reason}
	case history.Illegal:
		v.Summary, v.Affected = r.Reason, r.Affected
		v.Reasons = []string{r.Reason, r.Details + ":"}
		for _, i := range r.Core {
			v.Reasons = append(v.Reasons, fmt.Sprintf("  %.*s", maxLine, describe(i)))
		}
	}
	v.Page = func() *page.Page {
		p := draw()
		p.Verdict, p.Why, p.Core = v.Verdict, v.Reasons, r.Core
		return p
	}
	return v
}
