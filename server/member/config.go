package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"althing/internal/tlsconfig"
	"althing/process"
	"althing/server/archive"
	"althing/server/etcd"
	"althing/server/etcd/token"
	"althing/server/gateway"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/telemetry"
	"althing/server/zones"
)

const (
	defaultHeartbeat = 100 * time.Millisecond
	defaultElection  = 500 * time.Millisecond
)

// TLS names the certificate files for clients or for peers.
type TLS = tlsconfig.Files

// Config has the settings of a member.
type Config struct {
	Name     string // required
	Dir      string // the data directory, which must exist
	LogDir   string // for the write-ahead log of a new member; empty: in Dir
	Protocol process.Protocol
	// Mode creates the deployment mode that runs Protocol; see package server/mode.
	Mode func(*deploy.Host) deploy.Mode

	// A new member needs either all founding members, by name with their peer URLs, or
	// the members to join: client URLs of running members (Join), or peer URLs of
	// others (Others). A member that has data needs none of these.
	Token    string
	Founders map[string][]string
	Join     []string
	Others   []string
	// Founder is the name of this member in Founders; empty: Name.
	Founder string
	// Discover, if it is not nil, sets Founders or Others before the first start.
	Discover func(context.Context, *Config) error

	// ForceNewCluster makes a member with data the only one of its cluster, after the others are permanently lost.
	ForceNewCluster bool
	// DiscardDamagedLog has the tokens of the WAL losses that the operator gives up, as the member has logged them.
	DiscardDamagedLog []string

	// Listeners are closed with the member, and if it does not start.
	Peer    net.Listener   // for the other members
	Clients []net.Listener // for clients; see also grpcserver.Plain
	// Web are for HTTP clients. If there are any, Clients serve only gRPC.
	Web []net.Listener
	// Redis are for Redis clients. The mode serves them.
	Redis []net.Listener
	HTTP  []net.Listener // for /metrics, /health, /readyz, /livez and /version

	// Env has the clock, dialer, file system and sealer. The zero value uses the real ones.
	core.Env

	PeerURLs   []string // where the other members reach Peer
	ClientURLs []string // where clients reach Clients

	Zone           string // the member's failure domain; empty: none
	LeaderPriority zones.Priority

	ClientTLS, PeerTLS TLS

	// Tokens and PasswordCost are those of etcd.Options. The client certificates that ClientTLS
	// asks for name users, too.
	Tokens       *token.Issuer
	PasswordCost int

	Heartbeat  time.Duration // 100 ms
	Election   time.Duration // a replica waits for a leader between this and twice this; 500 ms
	LeaseReads bool          // the leader serves reads under a lease, which assumes bounded clock drift
	Acks       int           // see process.Config.Acks

	MemoryLimit  int64  // for which caches and buffers are sized; 0: none
	CompactEvery uint64 // applied entries between two checkpoints; see node.Limits
	Trailing     uint64 // entries kept behind a checkpoint, for members that lag; 0: the default
	etcd.Limits
	Compaction etcd.Compaction
	Backups    Backups
	// ContinuousBackup is off if it has no Store.
	ContinuousBackup archive.Settings

	CompareEvery   time.Duration // see etcd.Options
	SlowCall       time.Duration // calls that take at least this long are logged; 0: none
	CompareAtStart bool          // fail if the other members' data differ
	CheckDiskEvery time.Duration // how often the store's files are scrubbed for corruption; 0: never

	Access gateway.Access // for HTTP clients
	NoJSON bool           // the API is served only as gRPC

	Profiles bool // serve the profiles of package net/http/pprof beside /metrics

	Journal *telemetry.Journal // nil: no logs
	Version string             // of the program, for metrics
}

func (c *Config) setDefaults() {
	c.Env = c.WithDefaults()
	c.Heartbeat, c.Election = cmp.Or(c.Heartbeat, defaultHeartbeat), cmp.Or(c.Election, defaultElection)
	if c.Journal == nil {
		c.Journal = telemetry.NewJournal(c.Name)
	}
}

func (c *Config) validate() error {
	switch {
	case c.Name == "" || c.Dir == "" || c.Peer == nil || len(c.Clients) == 0:
		return errors.New("a member needs a name, a directory, and listeners for members and clients")
	case len(c.PeerURLs) == 0 || len(c.ClientURLs) == 0:
		return errors.New("a member needs its client and peer URLs")
	case c.Protocol.New == nil || c.Mode == nil:
		return errors.New("a member needs a protocol and a mode")
	}
	if err := zones.CheckName(c.Zone); err != nil {
		return fmt.Errorf("zone %q: %w", c.Zone, err)
	}
	return nil
}
