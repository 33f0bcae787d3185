// Package report turns a recorded test into a verdict, and writes it as text, as JSON and as a web page.
package report

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"althing/cmd/internal/clustertest/nemesis"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/clustertest/workload"
	"althing/history"
	"althing/history/format"
	"althing/history/invariant"
	"althing/history/judge"
	"althing/history/page"
	"althing/internal/units"
)

// The verdicts.
const (
	Holds        = "holds"
	Violated     = "violated"
	Inconclusive = "inconclusive"
)

// A run that falls short of one of these proves too little to pass.
const (
	minWrites       = 20 // that were acknowledged
	minReads        = 20 // that succeeded, if the workload has reads
	minAvailability = 0.2
)

// A Run is the record of a test.
type Run struct {
	Test     *testfile.Test
	Dir      string // of the results
	Began    time.Time
	Length   time.Duration // of the workload, without the final reads
	Attempts []workload.Attempt
	Homes    []string // the node of each client
	Faults   []nemesis.Injection
	Settled  bool // The history ends with reads on which the clients agree.
	Notes    []string
	Doubts   []string // reasons why the run cannot pass, as clauses
}

// A Result is the outcome of a test, in the form of its JSON output.
type Result struct {
	Name         string        `json:"name"`
	Verdict      string        `json:"verdict"`
	Summary      string        `json:"summary"`
	Workload     string        `json:"workload"`
	Model        string        `json:"model"`
	Seed         uint64        `json:"seed"`
	Seconds      float64       `json:"seconds"`
	Checks       []Check       `json:"checks"`
	Operations   Operations    `json:"operations"`
	Availability float64       `json:"availability"`
	WriteOutage  float64       `json:"longest_write_outage_seconds"`
	Faults       []FaultImpact `json:"faults"`
	Errors       []ErrorCount  `json:"errors"`
	Notes        []string      `json:"notes"`
	Report       string        `json:"report"`
	History      string        `json:"history"`

	run       *Run
	violation *page.Page // nil unless the verdict is Violated
	violated  string     // the guarantee
	affected  []page.Bar
}

// A Check is the verdict on one guarantee.
type Check struct {
	Guarantee string   `json:"guarantee"`
	Verdict   string   `json:"verdict"`
	Reasons   []string `json:"reasons,omitempty"`
}

// Operations counts the attempts by outcome.
type Operations struct {
	OK      int `json:"ok"`
	Refused int `json:"refused"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	Writes  int `json:"acknowledged_writes"`
}

// Evaluate checks the saved history, as "althing check" would, with a time limit for each object.
func Evaluate(run *Run, timeout time.Duration) *Result {
	t := run.Test
	r := &Result{Name: t.Name, Workload: t.Workload.Type, Model: t.Workload.Model(), Seed: t.Seed,
		Seconds: seconds(run.Length), Checks: []Check{}, Notes: append([]string{}, run.Notes...), run: run,
		Report: filepath.Join(run.Dir, "report.html"), History: filepath.Join(run.Dir, workload.JSONFile)}
	r.measure()
	doubts := append(slices.Clone(run.Doubts), r.shortfalls()...)
	j, err := load(r.History, r.Model)
	if err != nil {
		r.Verdict, r.Summary = Inconclusive, fmt.Sprintf("The history cannot be checked: %s: %v.", r.History, err)
		return r
	}
	for _, guarantee := range t.Workload.Guarantees() {
		if guarantee == string(invariant.Durable) && !run.Settled { // The last read may only be stale.
			r.Checks = append(r.Checks, Check{guarantee, Inconclusive, []string{"the end state is unknown"}})
			continue
		}
		v := j.Judge(guarantee, timeout)
		word := map[history.Verdict]string{history.OK: Holds, history.Illegal: Violated,
			history.Unknown: Inconclusive}[v.Verdict]
		r.Checks = append(r.Checks, Check{guarantee, word, v.Reasons})
		if word == Violated && r.violation == nil {
			r.explain(guarantee, &v)
		} else if word == Inconclusive {
			doubts = append(doubts, fmt.Sprintf("%s could not be decided (%s)", guarantee,
				strings.Join(v.Reasons, " ")))
		}
	}
	switch {
	case r.violation != nil:
		r.Verdict = Violated
		for _, doubt := range run.Doubts {
			r.Notes = append(r.Notes, sentence(doubt))
		}
	case len(doubts) > 0:
		r.Verdict, r.Summary = Inconclusive, sentence(strings.Join(doubts, "; "))
	default:
		r.Verdict, r.Summary = Holds, r.success()
	}
	return r
}

func load(path, model string) (judge.Judge, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	j := judge.New(model)
	return j, format.Read(f, format.JSON, j.Add)
}

// shortfalls says in which ways too few operations have succeeded.
func (r *Result) shortfalls() (reasons []string) {
	reads := r.Operations.OK - r.Operations.Writes
	switch w := r.run.Test.Workload; {
	case r.Operations.Writes < minWrites:
		reasons = append(reasons, fmt.Sprintf("only %d writes were acknowledged, and a pass needs %d",
			r.Operations.Writes, minWrites))
	case reads < minReads && w.Type != testfile.Lock && w.Consistency != string(invariant.Durable):
		reasons = append(reasons, fmt.Sprintf("only %d reads succeeded, and a pass needs %d", reads, minReads))
	case r.Availability < minAvailability:
		reasons = append(reasons, fmt.Sprintf("the clients were served %s of the time, and a pass needs %s",
			percent(r.Availability), percent(minAvailability)))
	default:
		reasons = r.neverSucceeded()
	}
	return reasons
}

// neverSucceeded names the kinds of operations that always ended in an error, such as one that an adapter lacks.
func (r *Result) neverSucceeded() (reasons []string) {
	answered, lastError := map[string]bool{"": true}, map[string]string{}
	for _, a := range r.run.Attempts {
		answered[a.F], lastError[a.F] = answered[a.F] || a.Outcome.Answered(), a.Error
	}
	for _, f := range slices.Sorted(maps.Keys(answered)) {
		if !answered[f] {
			reasons = append(reasons, fmt.Sprintf("every %s ended in an error (%s)", f, lastError[f]))
		}
	}
	return reasons
}

func (r *Result) success() string {
	var claims []string
	durable := "none of " + units.Count(r.Operations.Writes) + " acknowledged writes was lost"
	if r.Workload == testfile.Bank || r.Workload == testfile.Counter { // An unknown update can stand in for a lost one.
		durable = "the end state is within the bounds of " + units.Count(r.Operations.Writes) + " acknowledged writes"
	}
	for _, c := range r.Checks {
		claims = append(claims, map[string]string{
			string(invariant.Durable):      durable,
			string(invariant.Bounded):      "every read of the counter was within its bounds",
			string(invariant.Conservation): "every read saw the right total",
			string(invariant.NoOverdraft):  "every read saw the right total and no overdraft",
			string(invariant.Fencing):      "the lock had one holder at a time, and its tokens increased",
		}[c.Guarantee])
		if last := &claims[len(claims)-1]; *last == "" {
			*last = fmt.Sprintf("the history of %s successful operations %s", units.Count(r.Operations.OK),
				satisfies(c.Guarantee, "is", "satisfies"))
		}
	}
	faults := map[int]string{0: "no injected fault", 1: "1 fault"}[len(r.Faults)]
	if faults == "" {
		faults = fmt.Sprint(len(r.Faults), " faults")
	}
	return sentence(fmt.Sprintf("%s, in %s with %s", strings.Join(claims, ", and "), Clock(r.run.Length), faults))
}

// satisfies puts the verb that fits before a guarantee, which is an adjective or a noun.
func satisfies(guarantee, adjective, noun string) string {
	if strings.HasSuffix(guarantee, "izable") {
		return adjective + " " + guarantee
	}
	return noun + " " + guarantee
}

// explain sets the summary of a violation.
func (r *Result) explain(guarantee string, v *judge.Verdict) {
	r.violation = v.Page()
	r.violation.Title = r.Name + ": " + guarantee
	r.violated = guarantee
	r.nameClients()
	summary := v.Summary
	if v.Reasons[0] == summary {
		r.violation.Why = r.violation.Why[1:]
	}
	for _, i := range v.Affected {
		r.affected = append(r.affected, r.violation.Bars[i])
	}
	if len(r.affected) > 0 {
		where, separator := locate(r.affected, r.run.Faults), ", "
		if unicode.IsDigit(rune(where[0])) {
			separator = ": "
		}
		r.Summary = sentence(summary + separator + where)
		return
	}
	if summary == "" {
		summary = "the history " + satisfies(guarantee, "is not", "violates")
		if anomaly, _, _ := strings.Cut(v.Reasons[0], ":"); r.Workload == testfile.ListAppend {
			summary += ": it has the anomaly " + anomaly + anomalies[anomaly]
		}
		if at, ok := r.moment(); ok {
			summary += ", first found " + locate([]page.Bar{{Call: at, Return: at}}, r.run.Faults)
		}
	}
	r.Summary = sentence(summary)
}

// nameClients adds the nodes of the violating operations' clients to the explanation.
func (r *Result) nameClients() {
	var legend []string
	for _, i := range r.violation.Core {
		process := r.violation.Bars[i].Client
		entry := fmt.Sprintf("client %d of %s", process, r.run.Homes[process%len(r.run.Homes)])
		if !slices.Contains(legend, entry) {
			legend = append(legend, entry)
		}
	}
	if len(legend) > 0 {
		r.violation.Why = append(slices.Clone(r.violation.Why), "("+strings.Join(legend, ", ")+")")
	}
}

var anomalies = map[string]string{"G0": " (dirty write)", "G1a": " (aborted read)", "G1b": " (intermediate read)",
	"G1c": " (circular information flow)", "G-single": " (read skew or lost update)", "G2-item": " (write skew)"}

// moment returns the time of the violation: that of the first affected operation, or else of the last in the core.
func (r *Result) moment() (at time.Duration, ok bool) {
	if len(r.affected) > 0 {
		return slices.MinFunc(r.affected, func(a, b page.Bar) int { return int(a.Call - b.Call) }).Call, true
	}
	if r.violation == nil {
		return 0, false
	}
	for _, i := range r.violation.Core {
		at, ok = max(at, r.violation.Bars[i].Call), true
	}
	return at, ok
}

func sentence(s string) string { return strings.ToUpper(s[:1]) + s[1:] + "." }

// Clock formats a time of the history, as in 1:05.
func Clock(d time.Duration) string {
	s := int(max(d, 0) / time.Second)
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

// percent rounds down, so that only complete availability reads 100%.
func percent(share float64) string { return fmt.Sprintf("%d%%", int(share*100+1e-9)) }
