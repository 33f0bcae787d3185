// Command althing runs replicated clusters and tests the protocols behind them.
//
//	althing up       a cluster on this machine, in one command
//	althing serve    one member of a cluster
//	althing member   replaces or removes a member of a running cluster
//	althing proxy    the API for clients that trust no single member
//	althing keys     the keys with which members sign
//	althing evidence proofs that a member lied
//	althing ranges   the ranges of a cluster with many groups
//	althing ring     which members hold the data, where they have no common log
//	althing tx       transactions of a consortium whose members may lie
//	althing oracle   a network that brings facts from outside, although some lie
//	althing why      what the members of a cluster wait for
//	althing doctor   what is wrong with a cluster, and what to do
//	althing migrate  a copy of a running cluster, of etcd or ours, to another
//	althing restore  a member of a new cluster, from a backup
//	althing snapshot the contents of a backup
//	althing sim      a protocol under simulated faults
//	althing explore  a protocol in every state of a small group
//	althing parts    a simulation or an exploration, divided between machines
//	althing view     a protocol to play with, or a recorded run, in the browser
//	althing trace    converts recorded runs for other tools
//	althing check    a recorded history, headers of a chain, a proof of time
//	althing bench    load for any server of the etcd API
//	althing plan     a protocol for your requirements, with evidence
//	althing calc     quorums, availability, staleness, timeouts, latency, …
//	althing maelstrom a node for the Maelstrom workbench
//	althing version  the version of this build
//	althing help     the help of a command; man and completion are the same as a page, and for shells
//
// Exit codes: 0 for success; 1 for a bad result (a member failed, a simulation
// broke a promise, requests failed); 2 for a wrong command line or wrong input;
// 3 for a check without a verdict.
package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"althing/cmd/althing/beacons"
	"althing/cmd/althing/calc"
	"althing/cmd/althing/manual"
	"althing/cmd/althing/mining"
	"althing/cmd/althing/oracles"
	"althing/cmd/althing/parts"
	"althing/cmd/althing/planning"
	"althing/cmd/althing/ranging"
	"althing/internal/terminal"
)

type commands struct {
	Up        upCommand        `cmd:"" help:"Run a cluster on this machine, with its data in a directory."`
	Serve     serveCommand     `cmd:"" help:"Run one member of a cluster."`
	Member    memberCommands   `cmd:"" help:"Change the members of a running cluster."`
	Proxy     proxyCommand     `cmd:"" help:"Serve clients that trust no single member of a cluster whose members may lie."`
	Keys      keysCommands     `cmd:"" help:"Create the keys with which members sign, for protocols that survive liars."`
	Evidence  evidenceCommand  `cmd:"" help:"Check proofs that a member lied, which the others keep."`
	Ranges    ranging.Commands `cmd:"" help:"Divide a cluster into ranges of keys, look at them, split and move them."`
	Ring      ringCommand      `cmd:"" help:"Show which members hold the data, and what a change of them would move."`
	Tx        txCommands       `cmd:"" help:"Submit transactions to a consortium whose members may lie, and check receipts."`
	Oracle    oracles.Commands `cmd:"" help:"Run and read a network that agrees on prices and other facts from outside."`
	Why       whyCommand       `cmd:"" help:"Ask members why nothing commits."`
	Doctor    doctorCommand    `cmd:"" help:"Find out what is wrong with a cluster, and what to do."`
	Migrate   migrateCommand   `cmd:"" help:"Copy a running cluster of etcd or Althing to another, until clients switch."`
	Restore   restoreCommand   `cmd:"" help:"Create a member's data directory from a backup, for a new cluster."`
	Snapshot  snapshotCommands `cmd:"" help:"Inspect a backup."`
	Sim       simCommands      `cmd:"" help:"Simulate a protocol under faults, from a seed."`
	Explore   exploreCommands  `cmd:"" help:"Visit every state of a small group of replicas."`
	Parts     parts.Commands   `cmd:"" help:"Divide a long simulation or exploration between machines."`
	View      viewCommand      `cmd:"" help:"Play with a protocol in the browser, or look at a recorded run."`
	Trace     traceCommand     `cmd:"" help:"Draw, check or convert a recorded run."`
	Check     checkCommands    `cmd:"" help:"Check a recorded history, headers of a chain, or a proof of time."`
	Bench     benchCommand     `cmd:"" help:"Put load on servers of the etcd API, and measure throughput and latency."`
	Plan      planning.Command `cmd:"" help:"Recommend a protocol and its settings for your requirements, with evidence."`
	Calc      calc.Commands    `cmd:"" help:"Calculate: quorums, availability, staleness, timeouts, latency, …"`
	Maelstrom maelstromCommand `cmd:"" help:"Run a node for the Maelstrom workbench, on standard input and output."`
	Version   versionCommand   `cmd:"" help:"Print the version."`
	manual.Commands
}

// allHelp has the texts of flags, from each package with commands.
var allHelp = []terminal.Help{serveHelp, clusterHelp, backupHelp, testingHelp, planning.Help, calc.Help, mining.Help,
	beacons.Help, oracles.Help, parts.Help, ranging.Help, manual.Help}

func main() {
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	os.Exit(runAs(name, os.Args[1:], terminal.Output{Out: os.Stdout, Err: os.Stderr}))
}

// ended carries an exit code out of kong, which ends the process where it
// prints help.
type ended int

func run(args []string, to terminal.Output) (code int) { return runAs("althing", args, to) }

// runAs runs a command line of the program under a name.
func runAs(name string, args []string, to terminal.Output) (code int) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case ended:
			code = int(r)
		default:
			panic(r)
		}
	}()
	c, line := new(commands), &invocation{etcd: name == asEtcd}
	parser, err := kong.New(c, kong.Name("althing"), kong.UsageOnError(),
		kong.Description("Agreement protocols: run clusters that serve the etcd API, simulate faults, "+
			"explore all states of a small group, and plan a deployment."),
		kong.Writers(to.Out, to.Err), kong.Exit(func(code int) { panic(ended(code)) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.ValueFormatter(formatHelp),
		kong.Bind(kong.HelpValueFormatter(formatHelp)), kong.PostBuild(line.environment), quantities(),
		terminal.Explain(allHelp...))
	if err != nil {
		return to.Fail(err)
	}
	named := len(args) > 0 && slices.ContainsFunc(parser.Model.Children, func(n *kong.Node) bool {
		return n.Name == args[0]
	})
	if line.etcd && !named || named && args[0] == "serve" {
		if named {
			args = args[1:]
		}
		if args, err = line.arguments(args); err != nil {
			return to.Fail(err)
		}
		line.strangers(parser)
		args = append([]string{"serve"}, args...)
	}
	if slices.Equal(args, []string{"--version"}) { // no flag of its own, because serve has one, as etcd does
		args = []string{"version"}
	}
	context, err := parser.Parse(args)
	if err != nil {
		return to.Fail(terminal.Usage(err))
	}
	line.remark(&c.Serve, context)
	return to.Fail(context.Run(&to))
}

// parseServe reads the flags of serve as the command line does.
func parseServe(args []string) (*serveCommand, error) {
	s := new(serveCommand)
	parser, err := kong.New(s, kong.Name("serve"))
	if err != nil {
		return nil, err
	}
	if _, err := parser.Parse(args); err != nil {
		return nil, terminal.Usage(err)
	}
	return s, nil
}
