package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"althing/lab/playground"
	"althing/process"
	"althing/trace/replay"
	"althing/world"
)

// eventKinds are the events of the runs that this package records. A System cannot take part in others.
var eventKinds = []string{"start", "restart", "crash", "deliver", "drop", "duplicate", "timeout", "sync", "pause",
	"resume", "cut", "mend", "heal", "clock", "violation"}

// replay runs a trace with the system that it names, or with the one of the flag, which may have a fix.
func (c *command) replay() (Verdict, error) {
	if err := c.parse(1); err != nil {
		return 0, err
	}
	file := c.flags.Arg(0)
	if file == "" {
		return 0, errors.New("expected the file of a trace: replay FILE")
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	t, err := replay.Read(bytes.NewReader(data))
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", file, err)
	}
	p, err := c.program(cmp.Or(c.name, t.Header.Protocol))
	if err != nil {
		return 0, err
	}
	if err := p.accepts(t); err != nil {
		return 0, fmt.Errorf("replay %s: %w", file, err)
	}
	r, err := p.replay(t)
	if err == nil {
		fmt.Fprintln(c.out, r)
	}
	return r.Verdict, err
}

func (c *command) program(name string) (*program, error) {
	s, err := c.system(name)
	if err != nil {
		return nil, err
	}
	return compile(s)
}

// accepts returns an error if t cannot be a run of p.
func (p *program) accepts(t *replay.Trace) error {
	c, err := world.ParseConfig(t.Header.World)
	if err != nil {
		return err
	}
	if c.Replicas != len(p.roles) {
		return fmt.Errorf("the trace has %d nodes, but %s has %d", c.Replicas, p.Name, len(p.roles))
	}
	for i := range t.Events {
		if e := &t.Events[i]; !slices.Contains(eventKinds, e.Kind) {
			return fmt.Errorf("event %d is a %q: expected a trace from sim or explore of this program", e.Seq, e.Kind)
		}
	}
	return nil
}

// replay plays the events of t that are still possible. If some are not, the absence of a violation shows little.
func (p *program) replay(t *replay.Trace) (Result, error) {
	var timing mode
	if t.Header.Seed != 0 { // Only a simulation has a seed, and real durations.
		timing = punctual
	}
	now, v, err := p.record(t.Header, t.Events, timing)
	if err != nil {
		return Result{}, err
	}
	length := func(t *replay.Trace) int {
		if t.Violation() != nil {
			return len(t.Events) - 1
		}
		return len(t.Events)
	}
	r := Result{Trace: now, Violation: v, Summary: fmt.Sprintf("%s: replayed %d of %d events", p.Name, length(now),
		length(t))}
	switch {
	case v != nil && v.Name == earlyTimer:
		r.Violation, r.Notes = nil, []string{"a timer is due later with the current code: run sim again"}
	case v != nil:
		r.Verdict = Violated
	case length(now) == length(t):
		r.Verdict = Passed
	default:
		r.Notes = []string{"the other events are not possible with the current code: run sim or explore again"}
	}
	return r, nil
}

func (c *command) view(ctx context.Context) error {
	listen := c.flags.String("listen", "127.0.0.1:0", "the `address` to serve the page at; port 0 picks a free one")
	output := c.flags.String("o", "", "write the trace to this `file` as a standalone page, instead of serving it")
	if err := c.parse(1); err != nil {
		return err
	}
	var record *playground.Record
	if file := c.flags.Arg(0); file != "" {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if record, err = playground.ReadRecord(filepath.Base(file), bytes.NewReader(data)); err != nil {
			return fmt.Errorf("read %s: %w", file, err)
		}
		c.name = cmp.Or(c.name, record.Header.Protocol)
	}
	p, err := c.program(c.name)
	switch {
	case err != nil:
		return err
	case *output == "":
		return c.serve(ctx, *listen, playground.FixedHandler(p.protocol(verbose), len(p.roles), record))
	case record == nil:
		return errors.New("-o needs a trace: view -o PAGE FILE")
	}
	page, err := record.Page([]process.Protocol{p.protocol(verbose)})
	if err != nil {
		return err
	}
	return os.WriteFile(*output, page, 0o644)
}

// serve serves the viewer until ctx ends.
func (c *command) serve(ctx context.Context, address string, h http.Handler) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	s := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second}
	fmt.Fprintf(c.out, "Open http://%s/ in a browser. Stop with Ctrl-C.\n", l.Addr())
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err = <-done:
		return err
	case <-ctx.Done():
		return s.Close()
	}
}
