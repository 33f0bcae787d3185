// Command althing runs replicated clusters, and tests the consensus protocols behind them. Run "althing help" for the
// list of commands.
//
// This package holds only the command tree, and the tests that drive the whole program. The commands are implemented
// in the packages under cmd/internal/cli.
//
// Exit codes: 0 for success; 1 for a bad result (a member failed, a simulation found a violation, requests failed);
// 2 for an invalid command line or invalid input; 3 for a check without a verdict.
package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/cli/manual"
	"althing/cmd/internal/etcdcompat"
	"althing/cmd/internal/flagutil"
	"althing/internal/terminal"
)

func main() {
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	os.Exit(runAs(name, os.Args[1:], terminal.Output{Out: os.Stdout, Err: os.Stderr}))
}

// An exitCode is the value of the panic that unwinds kong, which would otherwise exit after printing help.
type exitCode int

func run(args []string, to terminal.Output) (code int) { return runAs("althing", args, to) }

// runAs runs a command line and returns its exit code. Under the name etcd, the program behaves like etcd.
func runAs(name string, args []string, to terminal.Output) (code int) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case exitCode:
			code = int(r)
		default:
			panic(r)
		}
	}()
	c, line := new(commands), etcdcompat.NewCommandLine(name)
	parser, err := newParser(c, line, to)
	if err != nil {
		return to.Fail(err)
	}
	if args, err = line.Rewrite(args); err != nil {
		return to.Fail(err)
	}
	if len(args) == 0 {
		manual.Overview(to.Err, parser.Model)
		return terminal.ExitUsage
	}
	if slices.Equal(args, []string{"--version"}) { // A global flag would collide with serve's --version.
		args = []string{"version"}
	}
	context, err := parser.Parse(args)
	if err != nil {
		return to.Fail(terminal.Usage(err))
	}
	c.Serve.SetOrigin(line.Origin(context))
	return to.Fail(context.Run(&to))
}

// newParser returns the parser that fills c. Its help lists one level of commands at a time.
func newParser(c *commands, line *etcdcompat.CommandLine, to terminal.Output) (*kong.Kong, error) {
	return kong.New(c, kong.Name("althing"), kong.UsageOnError(),
		kong.Description("Althing runs replicated clusters with the etcd API, and tests consensus protocols."),
		kong.Writers(to.Out, to.Err), kong.Exit(func(code int) { panic(exitCode(code)) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
		kong.ValueFormatter(etcdcompat.FormatHelp), kong.Bind(kong.HelpValueFormatter(etcdcompat.FormatHelp)),
		kong.PostBuild(line.Install), flagutil.Quantities(), terminal.Explain(manual.Help))
}
