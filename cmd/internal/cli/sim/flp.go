package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"althing/cmd/internal/usable"
	"althing/explore/flp"
	"althing/internal/terminal"
)

type flpCommand struct {
	Protocol string `arg:"" default:"raft"`

	Steps     int    `default:"60" placeholder:"N" help:"Number of events for which the run stays undecided, at least."`
	Draw      uint64 `default:"40" placeholder:"N" help:"Number of events to draw."`
	MaxStates int    `default:"2000000" placeholder:"N" help:"Largest number of states of a model to visit."`
	Mermaid   string `placeholder:"FILE" help:"Write the run to a file, as a Mermaid diagram."`
	Plantuml  string `placeholder:"FILE" help:"Write the run to a file, as a PlantUML diagram."`
	Trace     string `placeholder:"FILE" help:"Write the run to a file, as JSON lines."`
}

// FlagHelp implements terminal.FlagHelper.
func (flpCommand) FlagHelp() map[string]string {
	return map[string]string{
		"protocol": "A protocol, or a model of binary consensus: wait-all, eager, coordinator, ben-or.",
	}
}

// Run shows what FLP says of a protocol.
func (f *flpCommand) Run(to *terminal.Output) error {
	s := flp.Show{Out: to.Out, Steps: f.Steps, Draw: f.Draw, MaxStates: f.MaxStates, Mermaid: f.Mermaid,
		PlantUML: f.Plantuml, Trace: f.Trace}
	model := slices.Contains(flp.Models(), f.Protocol)
	p, err := usable.FLP.Find(f.Protocol)
	switch {
	case errors.Is(err, usable.ErrUnknown) && !model:
		return terminal.Usage(fmt.Errorf("there is no protocol %q: %w, or a model: %s", f.Protocol, err,
			strings.Join(flp.Models(), ", ")))
	case f.MaxStates < 1:
		return terminal.Wrong("max-states", f.MaxStates, "expected at least 1")
	case f.Steps < 1 || f.Steps > flp.MaxSteps:
		return terminal.Wrong("steps", f.Steps, "expected from 1 to %d", flp.MaxSteps)
	case model:
		return s.Model(f.Protocol)
	case err != nil:
		return terminal.Usage(fmt.Errorf("%s: %w", p.Name, err))
	case f.Steps > flp.MaxReal:
		return terminal.Wrong("steps", f.Steps, "expected up to %d for real processes", flp.MaxReal)
	}
	return s.Real(p)
}
