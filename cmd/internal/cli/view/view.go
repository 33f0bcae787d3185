// Package view implements "althing view", which serves the protocol playground and recorded runs to a browser.
package view

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/lab/playground"
	"althing/protocol"
)

// Command is "althing view".
type Command struct {
	File   string `arg:"" optional:""`
	Listen string `default:"127.0.0.1:0" placeholder:"HOST:PORT"`
	Output string `short:"o" placeholder:"FILE"`
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"file":   "A trace from sim, explore or a test (--trace). Without one, the playground opens.",
		"listen": "Address to serve the page at. Port 0 picks a free one.",
		"output": "Write the run as one page, which needs no server, to this file instead.",
	}
}

// Help shows an example.
func (Command) Help() string {
	return `Every protocol of the catalogue can be stepped: deliver or lose a message, crash a replica, let a timer
fire, go back. A recorded run is shown with what led to each event:

  $ althing sim raft --seed 7 --trace run.jsonl
  $ althing view run.jsonl
  $ althing view run.jsonl -o run.html    # one file, to send or to attach`
}

// Run serves the page until a signal, or writes it.
func (c *Command) Run(to *terminal.Output) (err error) {
	var record *playground.Record
	if c.File != "" {
		if record, err = c.read(); err != nil {
			return terminal.Ending(fmt.Errorf("%s: %w", c.File, err), terminal.ExitUsage)
		}
		if p, ok := protocol.Find(record.Header.Protocol); ok && record.Broken() {
			fmt.Fprintln(to.Err, "Searching for the events that cause the violation …")
			if err := record.Shorten(p); err != nil {
				fmt.Fprintf(to.Err, "Only the whole run is shown: %v\n", err)
			}
		}
	}
	if c.Output != "" {
		if record == nil {
			return terminal.Wrong("output", c.Output, "name a recorded run, too: there is nothing to write")
		}
		return c.write(record)
	}
	l, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return terminal.Wrong("listen", c.Listen, "%v", err)
	}
	s := &http.Server{Handler: playground.Handler(protocol.Steppable, record), ReadHeaderTimeout: 10 * time.Second}
	fmt.Fprintf(to.Out, "Look at it: http://%s/\nStop it with Ctrl-C.\n", l.Addr())
	ctx, stop := terminal.Interrupted()
	defer stop()
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err = <-done:
		return err
	case <-ctx.Done():
		return s.Close()
	}
}

func (c *Command) read() (*playground.Record, error) {
	f, err := os.Open(c.File)
	if err != nil {
		return nil, err
	}
	r, err := playground.ReadRecord(filepath.Base(c.File), textfile.NewReader(f))
	return r, errors.Join(err, f.Close())
}

func (c *Command) write(r *playground.Record) error {
	page, err := r.Page(protocol.Steppable)
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.Output, page, 0o644); err != nil {
		return terminal.Wrong("output", c.Output, "%v", err)
	}
	return nil
}
