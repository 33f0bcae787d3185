// Package up implements "althing up". It creates or checks the layout of a local cluster, derives the flags of each
// member, and has package localcluster run them.
package up

import (
	"cmp"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/cmd/internal/localcluster"
	"althing/internal/terminal"
	"althing/protocol/raft"
)

const (
	defaultNodes = 3
	// clusterCPU is the share of one processor that all members together spend on mining.
	clusterCPU = 0.5
)

// Command is "althing up".
type Command struct {
	Nodes     int    `placeholder:"N"`
	Ranges    int    `placeholder:"N"`
	Data      string `default:"althing.data" placeholder:"DIR"`
	Client    string `placeholder:"HOST:PORT"`
	Processes bool
	Protocol  string           `placeholder:"NAME"`
	Quorums   flagutil.Quorums `placeholder:"Q1,Q2"`
	Policies  string           `placeholder:"FILE"`

	InitialData      string        `placeholder:"FILE"`
	ReceiptRetention time.Duration `placeholder:"TIME"`

	BlockTime       time.Duration `placeholder:"TIME"`
	Confirmations   int           `placeholder:"N"`
	InitialHashRate uint32        `placeholder:"N"`
	Open            bool
	serve.RiskFlags

	LogLevel string `enum:"debug,info,warn,error" default:"info"`
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"nodes": "Number of members of a new cluster (default 3).",
		"ranges": "Shard the keys into this many ranges, each a Raft group (docs/operating/sharding.md). This also " +
			"shards a cluster that has data, and cannot be undone.",
		"data": "Directory for the cluster's data. When you run up again with the same directory, the cluster " +
			"continues with its data.",
		"client": "Client address of the first member of a new cluster (default 127.0.0.1:2379). Each further " +
			"member listens on a port 10 higher.",
		"processes": "Run each member as a process of its own, and restart it if it dies.",
		"protocol":  "Protocol of a new cluster (default raft); althing sim --list prints them all.",
		"quorums": "Quorum sizes of a new cluster with multipaxos: for elections, then for writes (default: " +
			"majorities). Their sum must exceed the number of members.",
		"policies": "With --protocol=pnyx: a file with the policies of a new cluster " +
			"(docs/operating/consortium.md).",
		"initial-data":  "With --protocol=pnyx: the initial data of a new cluster, from althing tx export.",
		"block-time":    "Time between two blocks of a new cluster with nakamoto (default 2s).",
		"confirmations": "Blocks that confirm a write before it is acknowledged, with nakamoto (default 6).",
		"initial-hash-rate": "With nakamoto: the hashes per second of a new cluster, for the first difficulty " +
			"(default 1048576). Too low a value lets early forks undo acknowledged writes.",
		"open": "With nakamoto: the members found a network that any miner may join with althing serve " +
			"--join.",
		"receipt-retention": "With --protocol=pnyx: how long the members keep receipts (default 168h).",
		"log-level":         "Lowest level to log: debug, info, warn or error.",
	}
}

// Run runs the cluster until a signal.
func (u *Command) Run(to *terminal.Output) error {
	if err := u.validate(); err != nil {
		return err
	}
	if err := flagutil.EnsureDir("data", u.Data); err != nil {
		return err
	}
	c, err := u.Layout()
	if err == nil {
		err = serve.CheckRanges(u.Ranges, c.ProtocolName())
	}
	if err != nil {
		return err
	}
	p, err := serve.FindProtocol(c.ProtocolName())
	if err != nil {
		return err
	}
	cluster := &localcluster.Cluster{Layout: c, Dir: u.Data, Protocol: p, Out: to.Out, Log: to.Err,
		Started: func(dashboardURL string) { u.printUsage(c, dashboardURL, to) }}
	flags := make([][]string, len(c.Members))
	for i := range flags {
		flags[i] = u.ServeFlags(c, i)
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	if u.Processes {
		return cluster.RunProcesses(ctx, flags)
	}
	configs := make([]*instance.Config, len(flags))
	for i := range configs {
		s, err := serve.Parse(flags[i])
		if err != nil {
			return err
		}
		if configs[i], err = s.Config(); err != nil {
			return err
		}
	}
	return cluster.RunInProcess(ctx, configs)
}

func (u *Command) validate() error {
	if u.Nodes < 0 || u.Nodes > localcluster.MaxMembers {
		return terminal.Wrong("nodes", u.Nodes, "expected from 1 to %d", localcluster.MaxMembers)
	}
	if err := serve.CheckRanges(u.Ranges, cmp.Or(u.Protocol, raft.Protocol.Name)); err != nil {
		return err
	}
	if err := serve.CheckReceiptRetention(u.ReceiptRetention); u.ReceiptRetention != 0 && err != nil {
		return err
	}
	if u.Protocol != "" {
		if _, err := serve.FindProtocol(u.Protocol); err != nil {
			return err
		}
	}
	if u.Client == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(u.Client)
	if err != nil || host == "" {
		return terminal.Wrong("client", u.Client,
			"expected an address of this machine and a port, such as 127.0.0.1:2379")
	}
	const maxPort = math.MaxUint16 - localcluster.PortStep*localcluster.MaxMembers
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n > maxPort {
		return terminal.Wrong("client", u.Client, "expected a lower port: the other members use the ports above it")
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return terminal.Wrong("client", u.Client, "expected a specific address: the members use it to reach each other")
	}
	return nil
}

// ServeFlags returns the flags of serve for the i-th member.
func (u *Command) ServeFlags(c *localcluster.Layout, i int) []string {
	m := &c.Members[i]
	var founders []string
	for _, o := range c.Members {
		founders = append(founders, o.Name+"=http://"+o.Peer)
	}
	dir := filepath.Join(u.Data, m.Name)
	flags := []string{
		"--name=" + m.Name, "--data-dir=" + dir, "--log-file=" + filepath.Join(dir, "log.jsonl"),
		"--listen-client-urls=http://" + m.Client, "--listen-peer-urls=http://" + m.Peer,
		"--listen-metrics-urls=http://" + m.Metrics, "--initial-cluster=" + strings.Join(founders, ","),
		"--initial-cluster-token=" + c.Token, "--log-level=" + u.LogLevel, "--log-format=text",
		"--protocol=" + c.ProtocolName(),
	}
	if u.Ranges > 0 {
		flags = append(flags, fmt.Sprint("--ranges=", u.Ranges))
	}
	if m.Redis != "" {
		flags = append(flags, "--listen-redis-urls=redis://"+m.Redis)
	}
	if policies := filepath.Join(u.Data, policiesFile); fileExists(policies) {
		flags = append(flags, "--policies="+policies)
	}
	if data := filepath.Join(u.Data, initialDataFile); fileExists(data) {
		flags = append(flags, "--initial-data="+data)
	}
	if u.ReceiptRetention != 0 {
		flags = append(flags, "--receipt-retention="+u.ReceiptRetention.String())
	}
	if c.Quorums != nil {
		flags = append(flags, "--quorums="+c.Quorums.String())
	}
	if c.BlockTime != 0 {
		flags = append(flags, "--block-time="+c.BlockTime.String(), fmt.Sprintf("--confirmations=%d", c.Confirmations),
			fmt.Sprintf("--seal-cpu=%.4f", clusterCPU/float64(len(c.Members))))
	}
	if c.InitialHashRate != 0 {
		flags = append(flags, fmt.Sprint("--initial-hash-rate=", c.InitialHashRate))
	}
	if c.Open {
		flags = append(flags, "--open")
	}
	if c.Keys != nil {
		flags = append(flags, "--member-keys="+strings.Join(c.Keys, ","))
		if c.Operator != "" {
			flags = append(flags, "--operator-keys="+c.Operator)
		}
	}
	return flags
}

// fileExists reports whether a file exists.
func fileExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
