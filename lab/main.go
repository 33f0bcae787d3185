package lab

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// The exit codes are those of the althing command.
const (
	exitPassed       = 0
	exitViolated     = 1
	exitError        = 2
	exitInconclusive = 3
)

var exitCodes = [...]int{Passed: exitPassed, Violated: exitViolated, Inconclusive: exitInconclusive}

const usage = `Subcommands:
  sim           run under random faults, and shrink the first failing run
  explore       visit every state within bounds, and print a shortest counterexample
  replay FILE   run a trace again with the current code
  view [FILE]   show a trace in a browser, or step through the system by hand

Add -h to a subcommand for its flags, which come before FILE.
Exit codes: 0 passed, 1 violated, 2 error, 3 inconclusive.
`

// Main runs the subcommand sim, explore, replay or view that the program's arguments name, and exits: with 0 if the
// check passed, 1 for a violation, 2 for an error, and 3 if the check was inconclusive. The flag -system selects one
// of several systems, such as a design and its fix; the first is the default.
func Main(systems ...System) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends even a handler that never returns.
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr, systems))
}

// A command is one invocation of a program.
type command struct {
	systems  []System
	flags    *flag.FlagSet
	args     []string
	name     string // of the system, from the flag
	out, log io.Writer
}

// errReported is an error in the flags, which package flag has printed.
var errReported = errors.New("invalid flags")

func run(ctx context.Context, args []string, stdout, stderr io.Writer, systems []System) int {
	if len(args) == 0 {
		fmt.Fprint(stderr, usage)
		return exitError
	}
	c := &command{systems: systems, flags: flag.NewFlagSet(args[0], flag.ContinueOnError), args: args[1:],
		out: stdout, log: stderr}
	c.flags.SetOutput(stderr)
	c.flags.StringVar(&c.name, "system", "", "the `name` of the system: "+c.names()+" (default: the first)")
	var verdict Verdict
	var err error
	switch args[0] {
	case "sim":
		verdict, err = c.sim(ctx)
	case "explore":
		verdict, err = c.explore(ctx)
	case "replay":
		verdict, err = c.replay()
	case "view":
		verdict, err = Passed, c.view(ctx)
	case "help", "-h", "-help", "--help":
		fmt.Fprint(stdout, usage)
		return exitPassed
	default:
		err = fmt.Errorf("unknown subcommand %q: expected sim, explore, replay or view", args[0])
	}
	switch {
	case err == nil:
		return exitCodes[verdict]
	case errors.Is(err, flag.ErrHelp):
		return exitPassed
	case !errors.Is(err, errReported):
		fmt.Fprintln(stderr, "lab:", err)
	}
	return exitError
}

func (c *command) names() string {
	var names []string
	for i := range c.systems {
		names = append(names, c.systems[i].Name)
	}
	return strings.Join(names, ", ")
}

// parse reads the flags, which at most maxFiles arguments may follow.
func (c *command) parse(maxFiles int) error {
	switch err := c.flags.Parse(c.args); {
	case errors.Is(err, flag.ErrHelp):
		return err
	case err != nil:
		return errReported
	case c.flags.NArg() > maxFiles:
		return fmt.Errorf("unexpected argument %q: flags come first, and -system selects a system",
			c.flags.Arg(maxFiles))
	}
	return nil
}

// system returns the system with a name, or the first for "".
func (c *command) system(name string) (System, error) {
	for i, s := range c.systems {
		named := func(o System) bool { return o.Name == s.Name }
		if slices.ContainsFunc(c.systems[:i], named) {
			return System{}, fmt.Errorf("two systems have the name %q: rename one", s.Name)
		}
	}
	i := slices.IndexFunc(c.systems, func(s System) bool { return name == "" || s.Name == name })
	if i < 0 {
		return System{}, fmt.Errorf("there is no system %q: the program has [%s]", name, c.names())
	}
	return c.systems[i], nil
}

// given reports whether the command line has a flag.
func (c *command) given(name string) (found bool) {
	c.flags.Visit(func(f *flag.Flag) { found = found || f.Name == name })
	return found
}
