package main

import (
	"althing/cmd/internal/cli/backup"
	"althing/cmd/internal/cli/beacon"
	"althing/cmd/internal/cli/bench"
	"althing/cmd/internal/cli/bft"
	"althing/cmd/internal/cli/calc"
	"althing/cmd/internal/cli/check"
	"althing/cmd/internal/cli/cluster"
	"althing/cmd/internal/cli/compare"
	"althing/cmd/internal/cli/maelstrom"
	"althing/cmd/internal/cli/manual"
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
)

// commands is the command tree. The order of the fields is the order in the help.
type commands struct {
	Up        up.Command              `cmd:"" help:"Run a cluster on this machine, with its data in a directory."`
	Serve     serve.Command           `cmd:"" help:"Run one member of a cluster."`
	Member    cluster.MemberCommands  `cmd:"" help:"Change the members of a running cluster."`
	Proxy     bft.ProxyCommand        `cmd:"" help:"Serve the etcd API for a Byzantine cluster, trusting no single member."`
	Keys      bft.KeysCommands        `cmd:"" help:"Create signing keys for Byzantine fault-tolerant (BFT) protocols."`
	Evidence  bft.EvidenceCommand     `cmd:"" help:"Verify equivocation evidence against a Byzantine member."`
	Ranges    ranges.Commands         `cmd:"" help:"Shard a cluster into key ranges; list, split and move them."`
	Ring      cluster.RingCommand     `cmd:"" help:"Show a Dynamo ring, and what a membership change would move."`
	Tx        tx.Commands             `cmd:"" help:"Submit transactions to a BFT consortium, and verify receipts."`
	Oracle    oracle.Commands         `cmd:"" help:"Run and query an oracle network, which agrees on external data."`
	Why       cluster.WhyCommand      `cmd:"" help:"Ask members why nothing commits."`
	Doctor    cluster.DoctorCommand   `cmd:"" help:"Diagnose a cluster, and recommend fixes."`
	Migrate   backup.MigrateCommand   `cmd:"" help:"Copy a running etcd or Althing cluster to another one."`
	Restore   backup.RestoreCommand   `cmd:"" help:"Create a member's data directory from a backup, for a new cluster."`
	Snapshot  backup.SnapshotCommands `cmd:"" help:"Inspect a backup."`
	Sim       simCommands             `cmd:"" help:"Simulate a protocol under faults, from a seed."`
	Explore   sim.ExploreCommands     `cmd:"" help:"Model-check a protocol: visit every state of a small group."`
	Parts     parts.Commands          `cmd:"" help:"Distribute a long simulation or exploration across machines."`
	View      view.Command            `cmd:"" help:"Step through a protocol or a recorded run in the browser."`
	Trace     sim.TraceCommands       `cmd:"" help:"Draw, check or convert a recorded run."`
	Check     checkCommands           `cmd:"" help:"Check a recorded history, block headers, a timestamp or a beacon."`
	Bench     bench.Command           `cmd:"" help:"Measure the throughput and latency of any server of the etcd API."`
	Plan      plan.Command            `cmd:"" help:"Recommend a protocol and its settings for your requirements, with evidence."`
	Calc      calc.Commands           `cmd:"" help:"Calculate: quorums, availability, staleness, timeouts, latency, …"`
	Maelstrom maelstrom.Command       `cmd:"" help:"Run a node for the Maelstrom workbench, on standard input and output."`
	Version   versionCommand          `cmd:"" help:"Print the version."`
	manual.Commands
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
