package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/process"
	"althing/protocol"
	"althing/script"
	"althing/sim"
	"althing/trace"
	"althing/trace/replay"
)

// loadTrace reads a trace and finds its protocol.
func loadTrace(file string) (*replay.Trace, process.Protocol, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, process.Protocol{}, terminal.Usage(fmt.Errorf("open the trace: %w", err))
	}
	defer f.Close()
	t, err := replay.Read(textfile.NewReader(f))
	if err != nil {
		return nil, process.Protocol{}, terminal.Usage(fmt.Errorf("%s: %w", file, err))
	}
	p, ok := protocol.FindSteppable(t.Header.Protocol)
	if !ok {
		return nil, p, terminal.Usage(fmt.Errorf("%s is a run of the unknown protocol %q", file, t.Header.Protocol))
	}
	return t, p, nil
}

// replay runs a trace again and compares.
func (s *Command) replay(to *terminal.Output) error {
	t, p, err := loadTrace(s.Replay)
	if err != nil {
		return err
	}
	if err = replayTrace(t, p, s.Replay, to); err == nil || errors.Is(err, errViolation) {
		return errors.Join(err, s.resimulate(t, p, to))
	}
	return err
}

// resimulate repeats the simulation that wrote the trace, if one did, and compares the whole file, including the final
// checks.
func (s *Command) resimulate(t *replay.Trace, p process.Protocol, to *terminal.Output) error {
	o, err := sim.ParseOptions(t.Header.Options)
	switch {
	case errors.Is(err, sim.ErrDrawn):
		fmt.Fprintf(to.Out, "Simulated again: %v\n", err)
		return errors.New("this version draws other random choices from the same seed")
	case err != nil:
		return nil // the trace is a schedule: no seed drew it
	}
	f, err := os.Open(s.Replay)
	if err != nil {
		return fmt.Errorf("read the trace: %w", err)
	}
	defer f.Close()
	was, err := io.ReadAll(textfile.NewReader(f))
	if err != nil {
		return fmt.Errorf("read the trace: %w", err)
	}
	var is bytes.Buffer
	o.Trace = &is
	if _, err := sim.Run(p, o); err != nil {
		return err
	}
	if !bytes.Equal(was, is.Bytes()) {
		fmt.Fprintf(to.Out, "Simulated again from seed %d: the run differs: %s", o.Seed,
			script.Diff(was, is.Bytes()))
		return errors.New("the same seed now gives another run")
	}
	fmt.Fprintf(to.Out, "Simulated again from seed %d: the same trace\n", o.Seed)
	return nil
}

func replayTrace(t *replay.Trace, p process.Protocol, file string, to *terminal.Output) error {
	v, err := replay.Run(p, t)
	var d *replay.Departure
	switch {
	case errors.As(err, &d):
		fmt.Fprintf(to.Out, "%s: the replay of %s differs: %v\n", p.Name, file, d)
		return errors.New("this version behaves differently from the trace")
	case err != nil:
		return terminal.Usage(fmt.Errorf("%s: %w", file, err))
	}
	fmt.Fprintf(to.Out, "%s: replayed %d events, all identical\n", p.Name, len(t.Events))
	if v != nil {
		fmt.Fprintf(to.Out, "BROKEN, as before: %v\n", v)
		return errViolation
	}
	return nil
}

// explainViolation shrinks a trace to the events that cause its violation, prints them step by step, and writes them to
// file, unless that is "". It returns ErrPasses if no single event violates the guarantee, but only the whole history.
func explainViolation(p process.Protocol, t *replay.Trace, file string, to *terminal.Output) error {
	ctx, cancel := context.WithTimeout(context.Background(), shrinkTime)
	defer cancel()
	s, err := replay.ShrinkContext(ctx, p, t, 0)
	if err != nil {
		return err
	}
	if ctx.Err() != nil && len(s.Events) > maxExplained {
		fmt.Fprintf(to.Out, "\nEvents that cause it: %v\nThe search ran out of time, and they are too many to list. "+
			"--short FILE saves them for althing view.\n\n", s)
	} else if err := explainSteps(p, s, to); err != nil {
		return err
	}
	for _, line := range s.Events[len(s.Events)-1].Lines()[1:] {
		fmt.Fprintf(to.Out, "      %s\n", line)
	}
	fmt.Fprintf(to.Out, "\n      %v\n", s.Violation)
	if file == "" {
		return nil
	}
	f, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("write the short run: %w", err)
	}
	defer f.Close()
	w := trace.NewWriter(f, s.Header)
	for i := range s.Events {
		w.Write(&s.Events[i])
	}
	w.Write(violationEvent(s.Violation, uint64(len(s.Events)+1)))
	fmt.Fprintf(to.Out, "Written to %s; to replay it: althing sim --replay %[1]s\n", file)
	return w.Flush()
}

// maxExplained bounds the events of an unfinished search that are listed: each costs a replay of all.
const maxExplained = 500

// explainSteps prints each event of a short run, with what happens without it.
func explainSteps(p process.Protocol, s *replay.Shrunk, to *terminal.Output) error {
	steps, err := s.Steps(p)
	if err != nil {
		return err
	}
	fmt.Fprintf(to.Out, "\nEvents that cause it: %v\n\n", s)
	for i := range steps {
		for j, line := range steps[i].Lines() {
			if j == 0 {
				fmt.Fprintf(to.Out, "  %2d. %s\n", i+1, line)
			} else {
				fmt.Fprintf(to.Out, "        %s\n", line)
			}
		}
	}
	return nil
}

func violationEvent(v error, seq uint64) *trace.Event {
	return &trace.Event{Seq: seq, Kind: "violation", Note: v.Error()}
}
