// Package supervise keeps child processes running: one that dies is started
// again, and all end with their parent, however that ends (on Linux).
package supervise

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"

	"althing/retry"
)

const (
	// stopTimeout is when a child that was asked to stop is killed.
	stopTimeout = 15 * time.Second
	// steady is how long a child must have lived for its end to be a new one.
	steady = 10 * time.Second
	// maxLine bounds a line of a child's log that is passed on in one piece.
	maxLine = 1 << 20
)

// restarts is how a child that died is started again.
var restarts = retry.Policy{Attempts: 6, Initial: time.Second, Max: 10 * time.Second, Multiplier: 2, Jitter: 0.1}

// Lines passes on whole lines from several writers.
type Lines struct {
	mu sync.Mutex
	to io.Writer
}

// NewLines returns Lines that go to w.
func NewLines(w io.Writer) *Lines { return &Lines{to: w} }

// pass passes on what r says, each line with the name before it. It returns the last line.
func (l *Lines) pass(name string, r io.Reader) (last string) {
	s := bufio.NewScanner(r)
	s.Buffer(nil, maxLine)
	for s.Scan() {
		last = s.Text()
		l.say(name, last)
	}
	_, _ = io.Copy(io.Discard, r) // after a line that is too long, or the child would wait for us
	return last
}

func (l *Lines) say(name, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(l.to, "%s| %s\n", name, text)
}

// A Child is a process that is to run as long as its parent does.
type Child struct {
	Name  string   // as told in Lines
	Path  string   // of the program
	Args  []string // without the program's name
	Lines *Lines   // takes what it writes to standard error, and what becomes of it
	// Final, if set, reports whether a child that has failed with this last line must not be started again.
	Final func(lastLine string) bool

	mu      sync.Mutex
	process *os.Process // nil: none runs
}

// ErrFinal is returned by Run if Child.Final says so.
var ErrFinal = errors.New("the process has ended for good")

var errNone = errors.New("the process does not run")

// Signal sends a signal to the process.
func (c *Child) Signal(s os.Signal) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.process == nil {
		return errNone
	}
	return c.process.Signal(s)
}

func (c *Child) is(p *os.Process) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.process = p
}

// Run keeps the child running until ctx ends. It gives up on one that
// does not stay.
func (c *Child) Run(ctx context.Context) error {
	// The kernel ends a child with the thread that started it: this one must not
	// go before the child does.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	for deaths := 0; ; {
		began := time.Now()
		err := c.once(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrFinal) {
			return err
		}
		if time.Since(began) >= steady {
			deaths = 0
		}
		if deaths++; deaths >= restarts.Attempts {
			return fmt.Errorf("%s ended %d times in a row: %w", c.Name, deaths, err)
		}
		pause := restarts.Delay(deaths+1, rand.Float64()).Round(10 * time.Millisecond)
		c.Lines.say(c.Name, fmt.Sprintf("process ended: %v; restarting in %v", err, pause))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil
		}
	}
}

var errEnded = errors.New("exit code 0")

// once runs the child to its end.
func (c *Child) once(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, c.Path, c.Args...)
	cmd.SysProcAttr = attributes()
	cmd.Cancel = func() error { // one that was paused has to go on to stop
		return errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Process.Signal(syscall.SIGCONT))
	}
	cmd.WaitDelay = stopTimeout
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	c.is(cmd.Process)
	defer c.is(nil)
	c.Lines.say(c.Name, fmt.Sprintf("process %d", cmd.Process.Pid))
	last := c.Lines.pass(c.Name, stderr)
	if err := cmd.Wait(); err != nil {
		if c.Final != nil && c.Final(last) {
			return ErrFinal
		}
		return err
	}
	return errEnded
}
