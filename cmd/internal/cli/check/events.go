package check

import (
	"errors"
	"fmt"
	"strings"

	"althing/history"
)

// A eventCounter counts the events of a history, for there is no verdict about what was not understood.
type eventCounter struct {
	add     func(*history.Event) error
	open    map[int]bool // processes that wait for an answer
	clients int          // events of clients
	others  int          // events of faults
	missed  int          // events that say nothing, as the call is missing
	first   string       // of these
	names   []string     // of the processes, if they have any
}

// take hands on an event.
func (w *eventCounter) take(e *history.Event) error {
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

// verdict returns an error if the history cannot be judged by what was read.
func (w *eventCounter) verdict() error {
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

// legend tells which client has which name.
func legend(names []string) string {
	all := make([]string, len(names))
	for i, n := range names {
		all[i] = fmt.Sprintf("%d is %s", i, n)
	}
	return "clients: " + strings.Join(all, ", ")
}
