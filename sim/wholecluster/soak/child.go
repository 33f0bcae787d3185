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

// RunSeed runs one seed with a command that calls Child. Its files go to a new directory below parent.
func RunSeed(ctx context.Context, command []string, row string, seed uint64, parent string) (o Outcome, err error) {
	o.Row, o.Seed = row, seed
	if o.Dir, err = os.MkdirTemp(parent, fmt.Sprintf("%s-%d-", row, seed)); err != nil {
		return o, err
	}
	output, err := os.Create(filepath.Join(o.Dir, outputFile))
	if err != nil {
		return o, err
	}
	defer output.Close()
	bounded, cancel := context.WithTimeout(ctx, watchdog)
	defer cancel()
	child := exec.CommandContext(bounded, command[0], command[1:]...)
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
	return o, os.RemoveAll(filepath.Join(o.Dir, "tmp"))
}
