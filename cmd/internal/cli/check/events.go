package check

import (
	"errors"
	"fmt"
	"strings"

	"althing/history"
)

// An eventCounter counts the kinds of events in a history, so that no verdict is given on input that was not
// understood.
type eventCounter struct {
	add     func(*history.Event) error
	open    map[int]bool // processes that wait for an answer
	clients int          // events of clients
	others  int          // events of faults
	missed  int          // outcomes without an invocation
	first   string       // describes the first of those
	names   []string     // of the processes, if they have any
}

// record counts an event and passes it on.
func (w *eventCounter) record(e *history.Event) error {
	if e.Name != "" && e.Process == len(w.names) {
		w.names = append(w.names, e.Name)
	}
	switch {
	case e.Outside:
		w.others++
	case e.Type == history.Info && !w.open[e.Process]:
		if w.missed++; w.missed == 1 {
			w.first = fmt.Sprintf("line %d: process %d has an outcome without a call", e.Line, e.Process)
		}
	default:
		w.clients++
		w.open[e.Process] = e.Type == history.Invoke
	}
	return w.add(e)
}

// validate returns an error if the events that were read cannot support a verdict.
func (w *eventCounter) validate() error {
	switch {
	case w.missed > 0:
		return fmt.Errorf("%s; %d events were passed over for this reason: add the calls, or remove these events",
			w.first, w.missed)
	case w.clients == 0 && w.others > 0:
		return fmt.Errorf("no event of a client was found, only %d of faults", w.others)
	case w.clients == 0:
		return errors.New("no event was found: expected a history in one of the formats of --format")
	}
	return nil
}

// legend maps the numbers of the clients to their names.
func legend(names []string) string {
	all := make([]string, len(names))
	for i, n := range names {
		all[i] = fmt.Sprintf("%d is %s", i, n)
	}
	return "clients: " + strings.Join(all, ", ")
}
