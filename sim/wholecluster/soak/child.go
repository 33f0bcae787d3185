// Package soak runs campaigns of whole-cluster simulations. Each seed runs in a child process with a watchdog, because
// a member's panic ends its process, and a process can have only one bubble.
package soak

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"althing/sim/wholecluster"
	"althing/sim/wholecluster/bubble"
)

const (
	// childVariable tells a child its row, seed and directory.
	childVariable = "ALTHING_SOAK_CHILD"
	resultFile    = "result.json"
	outputFile    = "output.txt"
	// watchdog is the real time after which a child counts as hung. It then prints its goroutines.
	watchdog = 3 * time.Minute
)

// Child runs the seed that the parent process has named. In any other process it skips the test.
func Child(t *testing.T) {
	job := strings.SplitN(os.Getenv(childVariable), ":", 3)
	if len(job) != 3 {
		t.Skip("runs only in the child process of a campaign")
	}
	mode, badMode := wholecluster.Find(job[0])
	seed, badSeed := strconv.ParseUint(job[1], 10, 64)
	if err := errors.Join(badMode, badSeed); err != nil {
		t.Fatal(err)
	}
	var result wholecluster.Result
	bubble.Run(t, func() { result = wholecluster.Run(mode, seed, job[2]) })
	text, err := json.Marshal(result)
	if err = errors.Join(err, os.WriteFile(filepath.Join(job[2], resultFile), text, 0o644)); err != nil {
		t.Fatal(err)
	}
}

// An Outcome is the result of one child.
type Outcome struct {
	wholecluster.Result
	Row  string        `json:"row"`
	Seed uint64        `json:"seed"`
	CPU  time.Duration `json:"cpu"`
	Dir  string        `json:"dir,omitempty"` // has the timeline, the histories and the logs
}

func (o Outcome) String() string {
	text := fmt.Sprintf("%s seed %d", o.Row, o.Seed)
	if len(o.Failures) > 0 {
		return fmt.Sprintf("%s FAILED: %s\n    files: %s\n    again: make soak MODES=%s SEED=%d RETRY=100", text,
			o.Failures[0], o.Dir, o.Row, o.Seed)
	}
	text += fmt.Sprintf(" passed: %v of virtual time in %v", o.Virtual.Round(time.Second), o.CPU.Round(time.Second/10))
	return strings.TrimSpace(text + " " + o.Dir)
}

// A Runner runs one seed. Its error means that the seed could not be run, and says nothing about the members.
type Runner func(ctx context.Context, row string, seed uint64) (Outcome, error)

// Children run seeds in child processes.
type Children struct {
	Binary   string // of tests, built with bubble.BuildFlags, whose TestChild calls Child
	Dir      string // gets a directory for each seed
	CoverDir string // collects the children's coverage counters; empty if Binary has none
}

// Run is a Runner.
func (c Children) Run(ctx context.Context, row string, seed uint64) (o Outcome, err error) {
	o.Row, o.Seed = row, seed
	if o.Dir, err = os.MkdirTemp(c.Dir, fmt.Sprintf("%s-%d-", row, seed)); err != nil {
		return o, err
	}
	output, err := os.Create(filepath.Join(o.Dir, outputFile))
	if err != nil {
		return o, err
	}
	defer output.Close()
	bounded, cancel := context.WithTimeout(ctx, watchdog)
	defer cancel()
	child := exec.CommandContext(bounded, c.Binary, "-test.run=^TestChild$")
	if c.CoverDir != "" {
		child.Args = append(child.Args, "-test.gocoverdir="+o.Dir)
	}
	// One thread is the cheapest way to run goroutines that mostly wake each other.
	child.Env = append(os.Environ(), fmt.Sprintf("%s=%s:%d:%s", childVariable, row, seed, o.Dir), "GOMAXPROCS=1",
		"GOGC=400")
	child.Stdout, child.Stderr, child.WaitDelay = output, output, 10*time.Second
	child.Cancel = func() error { return child.Process.Signal(syscall.SIGQUIT) }
	err = child.Run()
	if child.ProcessState == nil || ctx.Err() != nil {
		return o, errors.Join(ctx.Err(), err, os.RemoveAll(o.Dir))
	}
	o.CPU = child.ProcessState.UserTime() + child.ProcessState.SystemTime()
	switch text, _ := os.ReadFile(filepath.Join(o.Dir, resultFile)); {
	case bounded.Err() != nil:
		o.Failures = []string{fmt.Sprintf("no result within %v; %s has the goroutines", watchdog, outputFile)}
	case err != nil || json.Unmarshal(text, &o.Result) != nil:
		text, _ = os.ReadFile(output.Name())
		first, _, _ := strings.Cut(string(text), "\n\n")
		o.Failures = []string{fmt.Sprintf("the process died (%v): %.500s", err, first)}
	}
	return o, errors.Join(c.collectCoverage(o.Dir), os.RemoveAll(filepath.Join(o.Dir, "tmp")))
}

// collectCoverage copies a child's counters. Children that shared a directory would each read those of all others.
func (c Children) collectCoverage(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "covcounters.*"))
	for _, name := range names {
		counters, failed := os.ReadFile(name)
		err = errors.Join(err, failed, os.WriteFile(filepath.Join(c.CoverDir, filepath.Base(name)), counters, 0o644))
	}
	return err
}
