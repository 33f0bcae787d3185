package playground

import (
	"slices"

	"althing/process"
	"althing/trace"
	"althing/trace/replay"
)

// Broken reports whether the run ends in a violation.
func (r *Record) Broken() bool {
	return len(r.Events) > 0 && r.Events[len(r.Events)-1].Kind == "violation"
}

// Shorten finds the events that the violation of a Broken run takes, by playing it without the others. The page then
// offers them as a run of their own, each with what would happen without it.
func (r *Record) Shorten(p process.Protocol) error {
	t := &replay.Trace{Header: r.Header}
	for i := range r.Events {
		t.Events = append(t.Events, r.Events[i].Event)
	}
	s, err := replay.Shrink(p, t, 0)
	if err != nil {
		return err
	}
	steps, err := s.Steps(p)
	if err != nil {
		return err
	}
	last := s.Events[len(s.Events)-1]
	end := trace.Event{Seq: last.Seq + 1, Time: last.Time, Kind: "violation", Note: s.Violation.Error()}
	r.short = &Record{Name: r.Name, Header: r.Header}
	for i, e := range append(slices.Clip(s.Events), end) {
		lines := e.Lines()
		if i < len(steps) && steps[i].Without != "" {
			lines = append(lines, "without it: "+steps[i].Without)
		}
		r.short.Events = append(r.short.Events, Event{e, int(e.Seq), lines})
	}
	return nil
}
