// Package test implements "althing test", which tests a cluster under faults as a black box.
package test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/report"
	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/nearest"
	"althing/internal/terminal"
)

// Command is "althing test".
type Command struct {
	File    string            `arg:"" optional:"" name:"file" placeholder:"FILE"`
	Example string            `placeholder:"NAME"`
	Set     map[string]string `placeholder:"NAME=VALUE" mapsep:"none" help:"Set a variable of the file."`

	Workload    string            `placeholder:"TYPE"`
	Consistency string            `placeholder:"GUARANTEE" help:"Guarantee to check; the default depends on the workload."`
	Duration    time.Duration     `help:"Length of the workload; by default that of the file, or 1m."`
	Clients     flagutil.Positive `placeholder:"N" help:"Number of concurrent clients."`
	Rate        flagutil.Positive `placeholder:"N" help:"Operations per second, of all clients together."`
	Seed        flagutil.Positive `placeholder:"N" help:"Seed of the fault schedule; by default that of the file, or random."`

	Results      string        `placeholder:"DIR"`
	KeepData     bool          `help:"Do not delete the nodes' directories, or the test's keys in a running cluster."`
	CheckTimeout time.Duration `default:"1m" help:"Time limit of the checker for each object."`
	Output       string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	Endpoints     []string `group:"A running cluster" placeholder:"URL"`
	Prefix        string   `group:"A running cluster" placeholder:"PREFIX"`
	Reads         string   `group:"A running cluster" placeholder:"MODE" help:"etcd: linearizable or serializable."`
	Isolation     string   `group:"A running cluster" placeholder:"LEVEL"`
	connect.Flags `group:"A running cluster"`
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"file":     "YAML file with the nodes, the clients, the workload and the faults; - is standard input.",
		"example":  "Print an example file: " + strings.Join(testfile.Examples(), ", ") + ".",
		"workload": "Workload to run instead of the file's: " + strings.Join(testfile.Workloads, ", ") + ".",
		"results":  "Directory for the report, the history and the logs; by default a new one in ./" + resultsDir + ".",
		"endpoints": "Test a running cluster and inject no faults: client URLs of etcd or Althing, or URLs that " +
			"start with redis://, rediss:// or postgres://.",
		"prefix":    "Prefix of all keys that the test writes; " + defaultPrefix + " by default.",
		"isolation": "PostgreSQL: read-committed, repeatable-read or serializable (the default).",
	}
}

// Help has the examples and the exit codes.
func (Command) Help() string {
	return `It starts your nodes in network namespaces, runs clients, injects faults, and checks the history:

  althing test --example redis-sentinel > redis.yaml
  althing test redis.yaml

With --endpoints, it runs a workload on a running cluster, while you cause the faults:

  althing test --endpoints localhost:2379 --workload set --duration 5m

It exits with 0 if the guarantee holds, 1 if it is violated, 2 if the file is invalid or the cluster does not start,
and 3 if the run is inconclusive.`
}

const (
	resultsDir    = "althing-test"
	defaultPrefix = "althing-test/"
)

// Run runs a test, or plays one of the roles of package sandbox.
func (c *Command) Run(to *terminal.Output) error {
	modes := 0
	for _, given := range []bool{c.File != "", c.Example != "", len(c.Endpoints) > 0} {
		if given {
			modes++
		}
	}
	switch {
	case sandbox.IsAgent():
		return sandbox.RunAgent()
	case sandbox.IsRunner():
		return c.runInside(to)
	case modes != 1:
		return terminal.Usage(errors.New("expected one of FILE, --example NAME and --endpoints URL; " +
			"`althing test --example etcd > etcd.yaml` writes a file to start from"))
	case c.CheckTimeout <= 0:
		return terminal.Wrong("check-timeout", c.CheckTimeout, "expected more than 0")
	case c.Seed < 0:
		return terminal.Wrong("seed", c.Seed, "expected at least 1")
	case c.Example != "":
		return c.printExample(to)
	case c.File != "":
		return c.runFile(to)
	}
	return c.runRemote(to)
}

func (c *Command) printExample(to *terminal.Output) error {
	text := testfile.Example(c.Example)
	if text == nil {
		return terminal.Wrong("example", c.Example, "expected one of %s%s", strings.Join(testfile.Examples(), ", "),
			nearest.Question(c.Example, testfile.Examples()))
	}
	_, err := to.Out.Write(text)
	return err
}

func (c *Command) overrides() testfile.Overrides {
	return testfile.Overrides{Vars: c.Set, Workload: c.Workload, Consistency: c.Consistency, Duration: c.Duration,
		Seed: uint64(c.Seed), Clients: int(c.Clients), Rate: int(c.Rate)}
}

// invalid marks an error that came before any verdict. Exit code 1 is reserved for violations.
func invalid(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return terminal.Ending(errors.New("interrupted before the workload began"), terminal.ExitUnknown)
	}
	return terminal.Ending(err, terminal.ExitUsage)
}

// conclude checks a run, writes the result, and returns the error with its exit code.
func (c *Command) conclude(to *terminal.Output, run *report.Run) error {
	fmt.Fprint(to.Err, "       checking the history\n\n")
	result := report.Evaluate(run, c.CheckTimeout)
	if err := result.WritePage(); err != nil {
		result.Notes = append(result.Notes, fmt.Sprintf("The report could not be written: %v.", err))
	}
	if c.Output == "json" {
		if err := to.JSON(result); err != nil {
			return invalid(err)
		}
	} else {
		result.WriteText(to.Out)
	}
	switch result.Verdict {
	case report.Violated:
		return errors.New("the cluster violated the guarantee")
	case report.Inconclusive:
		return terminal.Ending(errors.New("the test is inconclusive"), terminal.ExitUnknown)
	}
	return nil
}
