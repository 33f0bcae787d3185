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

	"althing/cmd/althing/manual"
	"althing/cmd/internal/cli/backup"
	"althing/cmd/internal/cli/beacon"
	"althing/cmd/internal/cli/bench"
	"althing/cmd/internal/cli/bft"
	"althing/cmd/internal/cli/calc"
	"althing/cmd/internal/cli/check"
	"althing/cmd/internal/cli/cluster"
	"althing/cmd/internal/cli/compare"
	"althing/cmd/internal/cli/maelstrom"
	"althing/cmd/internal/cli/oracle"
	"althing/cmd/internal/cli/parts"
	"althing/cmd/internal/cli/plan"
	"althing/cmd/internal/cli/pow"
	"althing/cmd/internal/cli/ranges"
	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/cli/sim"
	"althing/cmd/internal/cli/tx"
	"althing/cmd/internal/cli/up"
	"althing/cmd/internal/cli/view"
	"althing/cmd/internal/etcdcompat"
	"althing/cmd/internal/flagutil"
	"althing/internal/terminal"
)

type commands struct {
	Up        up.Command              `cmd:"" help:"Run a cluster on this machine, with its data in a directory."`
	Serve     serve.Command           `cmd:"" help:"Run one member of a cluster."`
	Member    cluster.MemberCommands  `cmd:"" help:"Change the members of a running cluster."`
	Proxy     bft.ProxyCommand        `cmd:"" help:"Serve clients that trust no single member of a cluster whose members may lie."`
	Keys      bft.KeysCommands        `cmd:"" help:"Create the keys with which members sign, for protocols that survive liars."`
	Evidence  bft.EvidenceCommand     `cmd:"" help:"Check proofs that a member lied, which the others keep."`
	Ranges    ranges.Commands         `cmd:"" help:"Divide a cluster into ranges of keys, look at them, split and move them."`
	Ring      cluster.RingCommand     `cmd:"" help:"Show which members hold the data, and what a change of them would move."`
	Tx        tx.Commands             `cmd:"" help:"Submit transactions to a consortium whose members may lie, and check receipts."`
	Oracle    oracle.Commands         `cmd:"" help:"Run and read a network that agrees on prices and other facts from outside."`
	Why       cluster.WhyCommand      `cmd:"" help:"Ask members why nothing commits."`
	Doctor    cluster.DoctorCommand   `cmd:"" help:"Find out what is wrong with a cluster, and what to do."`
	Migrate   backup.MigrateCommand   `cmd:"" help:"Copy a running cluster of etcd or Althing to another, until clients switch."`
	Restore   backup.RestoreCommand   `cmd:"" help:"Create a member's data directory from a backup, for a new cluster."`
	Snapshot  backup.SnapshotCommands `cmd:"" help:"Inspect a backup."`
	Sim       simCommands             `cmd:"" help:"Simulate a protocol under faults, from a seed."`
	Explore   sim.ExploreCommands     `cmd:"" help:"Visit every state of a small group of replicas."`
	Parts     parts.Commands          `cmd:"" help:"Divide a long simulation or exploration between machines."`
	View      view.Command            `cmd:"" help:"Play with a protocol in the browser, or look at a recorded run."`
	Trace     sim.TraceCommands       `cmd:"" help:"Draw, check or convert a recorded run."`
	Check     checkCommands           `cmd:"" help:"Check a recorded history, headers of a chain, or a proof of time."`
	Bench     bench.Command           `cmd:"" help:"Put load on servers of the etcd API, and measure throughput and latency."`
	Plan      plan.Command            `cmd:"" help:"Recommend a protocol and its settings for your requirements, with evidence."`
	Calc      calc.Commands           `cmd:"" help:"Calculate: quorums, availability, staleness, timeouts, latency, …"`
	Maelstrom maelstrom.Command       `cmd:"" help:"Run a node for the Maelstrom workbench, on standard input and output."`
	Version   versionCommand          `cmd:"" help:"Print the version."`
	manual.Commands
}

type simCommands struct {
	Run     sim.Command     `cmd:"" default:"withargs" help:"Simulate a protocol under faults (the default command of sim)."`
	Compare compare.Command `cmd:"" help:"Compare the latency, outage and cost of protocols under the same fault."`
	Ranges  ranges.Sim      `cmd:"" help:"Simulate a whole cluster of ranges, with transactions across them."`
	Oracle  oracle.Sim      `cmd:"" help:"Simulate an oracle network whose sources and operators lie."`
}

type checkCommands struct {
	History check.Command `cmd:"" default:"withargs" help:"Check a recorded history (the default command of check)."`
	Headers pow.Headers   `cmd:"" help:"Check the headers of a chain with proof of work, such as Bitcoin's."`

	Timestamp pow.Timestamp `cmd:"" help:"Check a proof of OpenTimestamps, without a connection."`
	Beacon    beacon.Check  `cmd:"" help:"Check rounds of the random beacon drand, without a connection."`
}

// Help is that of the default command.
func (checkCommands) Help() string {
	return check.Command{}.Help() + "\n\nIts flags are in the help of check history."
}

func main() {
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	os.Exit(runAs(name, os.Args[1:], terminal.Output{Out: os.Stdout, Err: os.Stderr}))
}

// exitCode carries an exit code out of kong, which ends the process where it
// prints help.
type exitCode int

func run(args []string, to terminal.Output) (code int) { return runAs("althing", args, to) }

// runAs runs a command line of the program under a name.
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
	parser, err := kong.New(c, kong.Name("althing"), kong.UsageOnError(),
		kong.Description("Agreement protocols: run clusters that serve the etcd API, simulate faults, "+
			"explore all states of a small group, and plan a deployment."),
		kong.Writers(to.Out, to.Err), kong.Exit(func(code int) { panic(exitCode(code)) }),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}), kong.ValueFormatter(etcdcompat.FormatHelp),
		kong.Bind(kong.HelpValueFormatter(etcdcompat.FormatHelp)), kong.PostBuild(line.Install), flagutil.Quantities(),
		terminal.Explain(manual.Help))
	if err != nil {
		return to.Fail(err)
	}
	if args, err = line.Rewrite(args); err != nil {
		return to.Fail(err)
	}
	if slices.Equal(args, []string{"--version"}) { // no flag of its own, because serve has one, as etcd does
		args = []string{"version"}
	}
	context, err := parser.Parse(args)
	if err != nil {
		return to.Fail(terminal.Usage(err))
	}
	c.Serve.SetOrigin(line.Origin(context))
	return to.Fail(context.Run(&to))
}
