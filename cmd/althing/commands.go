package main

import (
	"althing/cmd/internal/cli/backup"
	"althing/cmd/internal/cli/beacon"
	"althing/cmd/internal/cli/bench"
	"althing/cmd/internal/cli/bft"
	"althing/cmd/internal/cli/calc"
	"althing/cmd/internal/cli/check"
	"althing/cmd/internal/cli/client"
	"althing/cmd/internal/cli/cluster"
	"althing/cmd/internal/cli/compare"
	"althing/cmd/internal/cli/diff"
	"althing/cmd/internal/cli/maelstrom"
	"althing/cmd/internal/cli/manual"
	"althing/cmd/internal/cli/oracle"
	"althing/cmd/internal/cli/parts"
	"althing/cmd/internal/cli/plan"
	"althing/cmd/internal/cli/pow"
	"althing/cmd/internal/cli/ranges"
	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/cli/sim"
	"althing/cmd/internal/cli/test"
	"althing/cmd/internal/cli/tx"
	"althing/cmd/internal/cli/up"
	"althing/cmd/internal/cli/view"
)

// commands is the command tree. Its embedded structs are the groups of the overview and the help, in their order.
type commands struct {
	runCommands     `group:"Run a cluster"`
	keyCommands     `group:"Read and write keys"`
	operateCommands `group:"Operate a cluster"`
	modeCommands    `group:"Use other deployment modes"`
	testCommands    `group:"Test protocols and systems"`
	planCommands    `group:"Plan a deployment"`
	aboutCommands   `group:"Get help"`
}

type runCommands struct {
	Up    up.Command    `cmd:"" help:"Run a cluster on this machine, with its data in a directory."`
	Serve serve.Command `cmd:"" help:"Run one member of a cluster."`
}

type keyCommands struct {
	Get   client.Get   `cmd:"" help:"Print the value of a key, or all keys with a prefix."`
	Put   client.Put   `cmd:"" help:"Set the value of a key."`
	Del   client.Del   `cmd:"" help:"Delete a key, or all keys with a prefix."`
	Watch client.Watch `cmd:"" help:"Print the changes of a key, or of all keys with a prefix."`
}

type operateCommands struct {
	Status   client.Status           `cmd:"" help:"Show the leader, and the state of each member."`
	Member   memberCommands          `cmd:"" help:"List, replace or remove the members of a running cluster."`
	Doctor   cluster.DoctorCommand   `cmd:"" help:"Diagnose a cluster, and recommend fixes."`
	Why      cluster.WhyCommand      `cmd:"" help:"Ask members why nothing commits."`
	Diff     diff.Command            `cmd:"" help:"Find the keys on which the members of an etcd or Althing cluster differ."`
	Backup   backup.Commands         `cmd:"" help:"List or verify a continuous backup, or create its key."`
	Snapshot backup.SnapshotCommands `cmd:"" help:"Inspect a backup."`
	Restore  backup.RestoreCommand   `cmd:"" help:"Restore a backup: as a member of a new cluster, or one key prefix."`
	Migrate  backup.MigrateCommand   `cmd:"" help:"Copy a running etcd or Althing cluster to another one."`
	Bench    bench.Command           `cmd:"" help:"Measure the throughput and latency of any server of the etcd API."`
}

type modeCommands struct {
	Ranges   ranges.Commands     `cmd:"" help:"Shard a cluster into key ranges; list, split and move them."`
	Proxy    bft.ProxyCommand    `cmd:"" help:"Serve the etcd API for a Byzantine cluster, trusting no single member."`
	Keys     bft.KeysCommands    `cmd:"" help:"Create signing keys for Byzantine fault-tolerant (BFT) protocols."`
	Evidence bft.EvidenceCommand `cmd:"" help:"Verify equivocation evidence against a Byzantine member."`
	Ring     cluster.RingCommand `cmd:"" help:"Show a Dynamo ring, and what a membership change would move."`
	Tx       tx.Commands         `cmd:"" help:"Submit transactions to a BFT consortium, and verify receipts."`
	Oracle   oracle.Commands     `cmd:"" help:"Run and query an oracle network, which agrees on external data."`
}

type testCommands struct {
	Test      test.Command        `cmd:"" help:"Test your own cluster under faults, as Jepsen does."`
	Sim       simCommands         `cmd:"" help:"Simulate a protocol under faults, from a seed."`
	Explore   sim.ExploreCommands `cmd:"" help:"Model-check a protocol: visit every state of a small group."`
	Check     checkCommands       `cmd:"" help:"Check a recorded history, block headers, a timestamp or a beacon."`
	View      view.Command        `cmd:"" help:"Step through a protocol or a recorded run in the browser."`
	Trace     sim.TraceCommands   `cmd:"" help:"Draw, check or convert a recorded run."`
	Parts     parts.Commands      `cmd:"" help:"Distribute a long simulation or exploration across machines."`
	Maelstrom maelstrom.Command   `cmd:"" help:"Run a node for the Maelstrom workbench, on standard input and output."`
}

type planCommands struct {
	Plan plan.Command  `cmd:"" help:"Recommend a protocol and its settings for your requirements, with evidence."`
	Calc calc.Commands `cmd:"" help:"Calculate: quorums, availability, staleness, timeouts, latency, …"`
}

type aboutCommands struct {
	manual.Commands
	Version versionCommand `cmd:"" help:"Print the version."`
}

// memberCommands are the subcommands of member.
type memberCommands struct {
	List client.MemberList `cmd:"" help:"List the members."`
	cluster.MemberCommands
}

// simCommands are the subcommands of sim.
type simCommands struct {
	Run     sim.Command     `cmd:"" default:"withargs" help:"Simulate a protocol under faults (the default command of sim)."`
	Compare compare.Command `cmd:"" help:"Compare the latency, outage and cost of protocols under the same fault."`
	Ranges  ranges.Sim      `cmd:"" help:"Simulate a sharded cluster, with transactions across ranges."`
	Oracle  oracle.Sim      `cmd:"" help:"Simulate an oracle network with Byzantine sources and operators."`
}

// checkCommands are the subcommands of check.
type checkCommands struct {
	History check.Command `cmd:"" default:"withargs" help:"Check a recorded history (the default command of check)."`
	Headers pow.Headers   `cmd:"" help:"Check the block headers of a proof-of-work chain, such as Bitcoin."`

	Timestamp pow.Timestamp `cmd:"" help:"Verify an OpenTimestamps proof offline."`
	Beacon    beacon.Check  `cmd:"" help:"Verify rounds of the drand random beacon offline."`
}

// Help returns the help of the default subcommand.
func (checkCommands) Help() string {
	return check.Command{}.Help() + "\n\nIts flags are in the help of check history."
}
