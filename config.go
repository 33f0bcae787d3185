package althing

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/protocol/multipaxos"
	"althing/protocol/pbft"
	"althing/protocol/raft"
	"althing/protocol/tendermint"
	"althing/protocol/vr"
	"althing/server/member/core"
	"althing/server/rsm"
)

// A Protocol is the name of a consensus protocol.
type Protocol string

// These protocols tolerate f crashed members among 2f+1.
const (
	Raft       Protocol = "raft"
	MultiPaxos Protocol = "multipaxos"
	VR         Protocol = "vr"
)

// These protocols tolerate f Byzantine members among 3f+1. They need [Config.Keys] and a [Digester].
const (
	PBFT       Protocol = "pbft"
	HotStuff   Protocol = "hotstuff"
	Tendermint Protocol = "tendermint"
)

var protocols = map[Protocol]process.Protocol{
	Raft: raft.Protocol, MultiPaxos: multipaxos.Protocol, VR: vr.Protocol,
	PBFT: pbft.Protocol, HotStuff: hotstuff.Protocol, Tendermint: tendermint.Protocol,
}

// Byzantine reports whether the protocol tolerates Byzantine members.
func (p Protocol) Byzantine() bool { return protocols[p].Facts.Faults == process.Byzantine }

// Config has the settings of a member. Name, Dir and Peers are required. The defaults of the others follow the
// semicolons.
type Config struct {
	Name string
	Dir  string // created if it does not exist
	// Peers has the address, host:port, of each member by name, including this one. All founders must have the same.
	// After the first start, the member list in Dir counts, and Peers supplies only the default of Listen.
	Peers map[string]string
	// Join makes a member without data join the running cluster of Peers, instead of founding one. It must be added
	// with [Replica.AddMember] or [Replica.ReplaceMember]; Open waits for that for Timeout.
	Join bool
	// Cluster tells apart clusters that were founded with the same Peers. It counts only at the first start.
	Cluster string

	Protocol Protocol // the same on all members, for the life of the cluster; Raft
	Keys     Keys     // for Byzantine fault-tolerant protocols

	Listen   string       // the address to listen on; this member's in Peers
	Listener net.Listener // replaces Listen; the replica closes it, also if Open fails
	// Dial connects to other members; a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// TLS is for both ends of the connections between members; none. Whoever has a certificate that it accepts is
	// trusted as a member. Unless set, ClientAuth requires a verified certificate, and ClientCAs are the RootCAs.
	TLS *tls.Config

	Logger  *slog.Logger // errors go to standard error, and the rest is discarded
	Metrics Metrics      // see package althingprom; none

	// ElectionTimeout is how long a follower waits for the leader, and up to twice that. It should be ten round trips
	// or more. Heartbeats are five times as frequent; 500 ms.
	ElectionTimeout time.Duration
	// Timeout bounds each request whose context has no deadline; 10 s.
	Timeout time.Duration
	// SnapshotEvery is the number of commands between two snapshots. 32 MiB of commands also cause one; 100,000.
	SnapshotEvery int

	// KeyLifetime is how long an idempotency key is remembered at least. All members should have the same; 300 s.
	KeyLifetime time.Duration
	// KeyCapacity bounds the bytes of the remembered keys and results, with 128 more for each key. Beyond it, new keys
	// are refused with [ErrOverloaded]; 64 MiB.
	KeyCapacity int

	// DigestInterval is how often the replicas of a [Digester] are compared while commands arrive; 1 minute.
	DigestInterval time.Duration
	// ScrubInterval is how often the member checks its files for corruption; 24 hours.
	ScrubInterval time.Duration

	// ForceNewCluster makes this member the only one of its cluster, with all that its log has. It is for Raft, when a
	// majority is permanently lost. Commands that only the lost members had are lost too. It takes effect once, and
	// again only after a start without it.
	ForceNewCluster bool
	// DiscardDamagedLog accepts the loss of log entries of which no reachable member has a copy. Each token is for one
	// loss, and comes from [Status.Unrepaired] or from an error of Open.
	DiscardDamagedLog []string

	env core.Env // A test replaces the file system.
}

const (
	defaultElectionTimeout = 500 * time.Millisecond
	minElectionTimeout     = 10 * time.Millisecond
	heartbeatsPerElection  = 5
	defaultTimeout         = 10 * time.Second
	defaultSnapshotEvery   = 100_000
	defaultKeyLifetime     = 300 * time.Second
	defaultKeyCapacity     = 64 << 20
	defaultDigestInterval  = time.Minute
	defaultScrubInterval   = 24 * time.Hour
	// maxNameBytes bounds a name and an address, which are in every snapshot.
	maxNameBytes = 255
)

func (c *Config) heartbeat() time.Duration { return c.ElectionTimeout / heartbeatsPerElection }

// complete fills in the defaults, and returns an error if a setting is invalid.
func (c *Config) complete() error {
	c.Protocol = cmp.Or(c.Protocol, Raft)
	c.ElectionTimeout, c.Timeout = cmp.Or(c.ElectionTimeout, defaultElectionTimeout), cmp.Or(c.Timeout, defaultTimeout)
	c.SnapshotEvery = cmp.Or(c.SnapshotEvery, defaultSnapshotEvery)
	c.KeyLifetime, c.KeyCapacity = cmp.Or(c.KeyLifetime, defaultKeyLifetime), cmp.Or(c.KeyCapacity, defaultKeyCapacity)
	c.DigestInterval = cmp.Or(c.DigestInterval, defaultDigestInterval)
	c.ScrubInterval = cmp.Or(c.ScrubInterval, defaultScrubInterval)
	if c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	}
	c.env.Dial = c.Dial
	c.env = c.env.WithDefaults()
	switch {
	case c.Name == "" || c.Dir == "":
		return errors.New("Config needs a Name and a Dir")
	case protocols[c.Protocol].New == nil:
		return fmt.Errorf("Config.Protocol is %q: choose one of %s", c.Protocol, slices.Sorted(maps.Keys(protocols)))
	case c.ElectionTimeout < minElectionTimeout:
		return fmt.Errorf("Config.ElectionTimeout is %v: it must be at least %v", c.ElectionTimeout, minElectionTimeout)
	case min(c.Timeout, c.KeyLifetime, c.DigestInterval, c.ScrubInterval) < 0, min(c.SnapshotEvery, c.KeyCapacity) < 0:
		return errors.New("Config has a negative duration or size")
	case c.KeyCapacity > rsm.MaxKeyCapacity:
		return fmt.Errorf("Config.KeyCapacity is %d: the limit is %d", c.KeyCapacity, rsm.MaxKeyCapacity)
	}
	return errors.Join(c.checkPeers(), c.completeTLS(), c.Keys.check(c.Protocol))
}

func (c *Config) checkPeers() error {
	owners := make(map[string]string)
	for _, name := range slices.Sorted(maps.Keys(c.Peers)) {
		address := c.Peers[name]
		if err := checkMember(name, address); err != nil {
			return fmt.Errorf("Config.Peers: %w", err)
		}
		if other, taken := owners[address]; taken {
			return fmt.Errorf("Config.Peers: members %s and %s have the same address, %s", other, name, address)
		}
		owners[address] = name
	}
	return nil
}

// ParsePeers reads [Config.Peers] from a list such as "a=10.0.0.1:7000,b=10.0.0.2:7000".
func ParsePeers(list string) (map[string]string, error) {
	peers := make(map[string]string)
	for peer := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(peer), "=")
		if _, twice := peers[name]; !ok || twice {
			return nil, fmt.Errorf("althing: the peers are %q: expected NAME=HOST:PORT for each, with commas", list)
		}
		peers[name] = address
	}
	return peers, nil
}

func checkMember(name, address string) error {
	if name == "" || len(name) > maxNameBytes {
		return fmt.Errorf("the name %q must have 1 to %d bytes", name, maxNameBytes)
	}
	host, port, _ := net.SplitHostPort(address)
	number, err := strconv.ParseUint(port, 10, 16)
	if host == "" || err != nil || number == 0 || len(address) > maxNameBytes ||
		core.HostOf(peerURLs(address)...) != address {
		return fmt.Errorf("the address of member %s is %q: expected host:port, as in 10.0.0.1:7000", name, address)
	}
	return nil
}

// peerURLs returns an address in the form that package core uses.
func peerURLs(address string) []string { return []string{"tcp://" + address} }

func (c *Config) completeTLS() error {
	if c.TLS == nil {
		return nil
	}
	t := c.TLS.Clone()
	c.TLS, t.ClientCAs, t.ClientAuth = t, cmp.Or(t.ClientCAs, t.RootCAs), cmp.Or(t.ClientAuth,
		tls.RequireAndVerifyClientCert)
	switch {
	case t.GetConfigForClient != nil:
	case len(t.Certificates) == 0 && (t.GetCertificate == nil || t.GetClientCertificate == nil):
		return errors.New("Config.TLS needs Certificates, or both GetCertificate and GetClientCertificate")
	case t.ClientCAs == nil && t.VerifyConnection == nil && t.VerifyPeerCertificate == nil:
		return errors.New("Config.TLS needs the cluster's RootCAs: the system's would admit any public certificate")
	}
	return nil
}
