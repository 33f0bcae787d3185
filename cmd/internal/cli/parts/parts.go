// Package parts implements "althing parts", which distributes a run with --part across machines and joins the results.
package parts

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"althing/internal/campaign"
	"althing/internal/terminal"
	"althing/internal/textfile"
)

// Commands are those of althing parts.
type Commands struct {
	Job  jobCommand  `cmd:"" help:"Print an indexed Job of Kubernetes that runs all parts."`
	Join joinCommand `cmd:"" help:"Add up the results in the output of all parts."`
}

type joinCommand struct {
	Files  []string `arg:"" default:"-" sep:"none" help:"Output of the parts, in any order (default: standard input)."`
	Output string   `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

// Run succeeds only if all parts are there, finished, and without a failure.
func (j *joinCommand) Run(to *terminal.Output) error {
	var results []campaign.Result
	for _, name := range j.Files {
		some, err := read(name)
		if err != nil {
			return terminal.Ending(fmt.Errorf("%s: %w", name, err), terminal.ExitUsage)
		}
		results = append(results, some...)
	}
	whole, err := campaign.Join(results)
	if err != nil {
		return terminal.Ending(err, terminal.ExitUsage)
	}
	if j.Output == "json" {
		err = to.JSON(whole)
	} else {
		show(whole, to)
	}
	switch {
	case len(whole.Failures) > 0:
		return errors.New("a part has found a failure")
	case len(whole.Missing)+len(whole.Stopped) > 0:
		return terminal.Ending(errors.New("no verdict: run the parts again that are missing or have stopped, and add "+
			"their output"), terminal.ExitUnknown)
	}
	return err
}

func read(name string) (_ []campaign.Result, err error) {
	f := os.Stdin
	if name != "-" {
		if f, err = os.Open(name); err != nil {
			return nil, errors.Unwrap(err)
		}
		defer f.Close()
	}
	return campaign.Read(textfile.NewLenient(f))
}

func show(w *campaign.Whole, to *terminal.Output) {
	fmt.Fprintf(to.Out, "%s\n  %-14s %d of %d\n", w.Work, "parts", w.Parts-len(w.Missing), w.Parts)
	for _, name := range slices.Sorted(maps.Keys(w.Counts)) {
		fmt.Fprintf(to.Out, "  %-14s %d\n", name, w.Counts[name])
	}
	if len(w.Missing) > 0 {
		fmt.Fprintf(to.Out, "MISSING: parts %v\n", w.Missing)
	}
	for _, s := range w.Stopped {
		fmt.Fprintln(to.Out, "INCOMPLETE:", s)
	}
	for _, f := range w.Failures {
		fmt.Fprintln(to.Out, "BROKEN:", f)
	}
	if len(w.Missing)+len(w.Stopped)+len(w.Failures) == 0 {
		fmt.Fprintln(to.Out, "All parts are done, and none has found a failure.")
	}
}
