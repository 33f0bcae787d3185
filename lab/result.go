package lab

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"althing/lab/internal/plain"
	"althing/process"
	"althing/trace"
	"althing/trace/replay"
)

// A Verdict is the conclusion of a Result.
type Verdict uint8

// The verdicts. The zero value is not a success.
const (
	Inconclusive Verdict = iota // no violation was found, but the check was cut short or a goal was never reached
	Passed                      // the whole check ran, found no violation and reached every goal
	Violated                    // there is a counterexample
)

// String returns the verdict in lower case.
func (v Verdict) String() string { return [...]string{"inconclusive", "passed", "violated"}[v] }

// A Result is what Simulate or Explore found.
type Result struct {
	Verdict   Verdict
	Violation *Violation // nil unless the Verdict is Violated
	Seed      uint64     // of the simulation that found the Violation
	Summary   string     // what was checked, in one line
	Notes     []string   // why the Verdict is Inconclusive, and what else limits it

	// Trace is the counterexample, or the run of a simulation with one seed. It is nil if there is neither.
	Trace *replay.Trace
}

const (
	// maxSteps is how many steps of a counterexample are printed. The last ones are nearest to the cause.
	maxSteps = 60
	// progressEvery is the time between two lines of progress.
	progressEvery = 2 * time.Second
)

// String returns the report that the commands print, with the steps of a counterexample.
func (r Result) String() string {
	lines := []string{r.Summary}
	if r.Violation == nil {
		lines = append(lines, strings.ToUpper(r.Verdict.String()))
	} else {
		lines = append(lines, "VIOLATED "+r.Violation.Error())
		if r.Trace != nil {
			lines = append(lines, steps(r.Trace.Events)...)
		}
	}
	for _, note := range r.Notes {
		lines = append(lines, "note: "+note)
	}
	return strings.Join(lines, "\n")
}

// WriteTrace writes the Trace in the format that the subcommands replay and view read.
func (r Result) WriteTrace(w io.Writer) error {
	if r.Trace == nil {
		return errors.New("write the trace: the result has none")
	}
	t := trace.NewWriter(w, r.Trace.Header)
	for i := range r.Trace.Events {
		t.Write(&r.Trace.Events[i])
	}
	return t.Flush()
}

// conclude gives the verdict on a check that found no violation. It was complete unless stopped says why not.
func (p *program) conclude(r *Result, stopped string) {
	if stopped != "" {
		r.Notes = append(r.Notes, stopped)
	}
	for i, name := range p.goals {
		if !p.reached[i].Load() {
			r.Notes = append(r.Notes, fmt.Sprintf("the goal %s was never reached", name))
		}
	}
	if len(r.Notes) == 0 {
		r.Verdict = Passed
	}
}

// record plays events again to get a trace that shows the state of each node, and ends with the violation.
func (p *program) record(h trace.Header, events []trace.Event, extra mode) (*replay.Trace, *Violation, error) {
	protocol, m := p.protocol(verbose|extra), p.newMonitor()
	protocol.Monitor = func() process.Monitor { return m }
	events, v, err := replay.Play(protocol, h, events)
	if err != nil {
		return nil, nil, fmt.Errorf("record the run: %w", err)
	}
	if v != nil {
		last := &events[len(events)-1]
		if p.Invariants[v.Name] != nil { // A World does not record the state that a violating step leads to.
			last.Role = plain.Describe(m.state.nodes[last.Node-1].node)
		}
		events = append(events, trace.Event{Seq: last.Seq + 1, Time: last.Time, Kind: "violation", Note: v.Error()})
	}
	return &replay.Trace{Header: h, Events: events}, v, nil
}

// counterexample adds the events that led to the Violation of r, if they still do.
func (p *program) counterexample(r *Result, h trace.Header, events []trace.Event) error {
	t, v, err := p.record(h, events, 0)
	switch {
	case err != nil:
		return err
	case v == nil || v.Name != r.Violation.Name:
		r.Notes = append(r.Notes, "the run cannot be repeated, so a handler or an invariant is not deterministic")
	default:
		r.Trace, r.Violation = t, v
	}
	return nil
}

// steps describes a run in one line for each event, with the state of the node if the event changed it.
func steps(events []trace.Event) []string {
	var lines []string
	timed := events[len(events)-1].Time > 0
	states := map[ID]string{}
	for i := range events {
		e := &events[i]
		text := describe(e)
		if text == "" {
			continue
		}
		if e.Role != "" && (e.Role != states[e.Node] || e.Kind == "restart") {
			states[e.Node] = e.Role
			text = fmt.Sprintf("%-36s  %d: %s", text, e.Node, e.Role)
		}
		if timed {
			text = fmt.Sprintf("%9.4fs  %s", e.Time.Seconds(), text)
		}
		lines = append(lines, fmt.Sprintf("%4d. %s", len(lines)+1, text))
	}
	if earlier := len(lines) - maxSteps; earlier > 0 {
		return append([]string{fmt.Sprintf("      (%d earlier steps are in the trace)", earlier)}, lines[earlier:]...)
	}
	return lines
}

// describe returns "" for an event that is no step of the protocol.
func describe(e *trace.Event) string {
	switch e.Kind {
	case "violation":
		return ""
	case "clock":
		if e.N == 0 {
			return "" // The explorer moves a clock by a nanosecond before each timeout.
		}
		return fmt.Sprintf("the clock of %d runs %.1f %% fast", e.Node, float64(e.N)/1e4)
	case "deliver":
		return fmt.Sprintf("%d→%d %s{%s}", e.From, e.Node, e.Msg, e.Fields)
	case "drop", "duplicate":
		return fmt.Sprintf("%s %d→%d %s{%s}", e.Kind, e.From, e.To, e.Msg, e.Fields)
	case "timeout":
		return fmt.Sprintf("timer at %d: %s", e.Node, e.Note)
	case "sync":
		return fmt.Sprintf("sync the disk of %d", e.Node)
	case "crash", "restart":
		return fmt.Sprintf("%s %d", e.Kind, e.Node)
	}
	return e.String()
}
