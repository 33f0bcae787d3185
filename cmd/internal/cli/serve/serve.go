// Package serve implements "althing serve". It validates the flags, turns them into an instance.Config, and runs the
// member until a signal arrives.
package serve

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/alecthomas/kong"
	"github.com/coreos/go-systemd/v22/daemon"

	"althing/cmd/internal/etcdcompat"
	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/cmd/internal/memory"
	"althing/internal/terminal"
	"althing/server/member"
)

// Command is "althing serve". A flag has etcd's name if it means the same as in etcd.
type Command struct {
	ConfigFile etcdcompat.ConfigFile `placeholder:"FILE"`

	Name    string `default:"default"`
	DataDir string `placeholder:"DIR"`

	ListenClientURLs    []string `name:"listen-client-urls" default:"http://localhost:2379"`
	AdvertiseClientURLs []string `name:"advertise-client-urls"`
	ListenPeerURLs      []string `name:"listen-peer-urls" default:"http://localhost:2380"`
	ListenMetricsURLs   []string `name:"listen-metrics-urls" default:"http://localhost:2381"`
	ListenRedisURLs     []string `name:"listen-redis-urls" default:"redis://localhost:6379"`

	InitialAdvertisePeerURLs []string `name:"initial-advertise-peer-urls"`
	InitialCluster           []string `placeholder:"NAME=URL"`
	InitialClusterState      string   `enum:"new,existing" default:"new"`
	InitialClusterToken      string   `default:"althing-cluster"`
	Join                     []string `placeholder:"URL"`
	ForceNewCluster          bool
	DiscardDamagedLog        []string `placeholder:"TOKEN"`

	HeartbeatInterval int `default:"100" placeholder:"MS"`
	ElectionTimeout   int `default:"500" placeholder:"MS"`
	LeaseReads        bool
	Acks              int              `default:"1" placeholder:"N"`
	Quorums           flagutil.Quorums `placeholder:"Q1,Q2"`
	InitialData       string           `placeholder:"FILE"`
	Policies          string           `placeholder:"FILE"`

	QuotaBackendBytes int64  `default:"2147483648"`
	MaxRequestBytes   int    `default:"1572864"`
	MaxTxnOps         int    `default:"128"`
	SnapshotCount     uint64 `default:"100000"`
	MemoryLimit       int64  `placeholder:"SIZE"`
	DataCacheBytes    int64  `default:"67108864"`
	Protocol          string `default:"raft"`

	AutoCompactionMode      string `default:"periodic" placeholder:"MODE"`
	AutoCompactionRetention string `default:"0" placeholder:"TIME|N"`

	BackupDir      string        `placeholder:"DIR"`
	BackupInterval time.Duration `default:"1h"`
	BackupKeep     int           `default:"24" placeholder:"N"`
	DiskCheckTime  time.Duration `default:"168h"`

	BackupURL           string        `name:"backup-url" placeholder:"URL"`
	BackupKeyFile       string        `placeholder:"FILE"`
	BackupRetention     time.Duration `default:"168h"`
	BackupFlushInterval time.Duration `default:"2s"`
	BackupBufferBytes   int64         `default:"67108864"`

	EnablePprof bool

	LogLevel  string `default:"info"`
	LogFormat string `enum:"auto,json,text,console" default:"auto"`
	LogFile   string `placeholder:"FILE"`

	tlsFlags
	discoveryFlags
	signingFlags
	consortiumFlags
	powFlags
	openFlags
	rangeFlags
	zoneFlags
	etcdFlags
	etcdcompat.IgnoredFlags

	origin etcdcompat.Origin
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"config-file": "YAML file with values for the other flags, by name; etcd's files work too. Flags and " +
			"environment variables override it, unless the program is named etcd.",
		"name":                  "Name of this member.",
		"data-dir":              "Directory for this member's data (default NAME.althing).",
		"listen-client-urls":    "URLs to listen on for clients.",
		"advertise-client-urls": "URLs at which clients reach this member (default: --listen-client-urls).",
		"listen-peer-urls":      "URLs to listen on for the other members.",
		"listen-metrics-urls":   "URLs that serve the dashboard, /metrics, /health, /readyz, /livez and /version.",
		"listen-redis-urls": "With --protocol=dynamo: URLs for clients of Redis, as redis:// or rediss://. The " +
			"default has no TLS, so it stays closed with --trusted-ca-file.",
		"initial-advertise-peer-urls": "URLs at which other members reach this one (default: --listen-peer-urls).",
		"initial-cluster": "Peer URLs of all founding members of a new cluster, or of all members of an existing " +
			"one (default: this member alone).",
		"initial-cluster-state": "new: found a cluster; existing: join the other members in --initial-cluster, or " +
			"see --join.",
		"initial-cluster-token": "Distinguishes clusters that are founded with the same members.",
		"join": "Client URLs of running members of the cluster that this new member joins. With nakamoto: client or " +
			"peer URLs of any miners of an open network.",
		"force-new-cluster": "Continue as the only member, with the data in --data-dir, when the other members are " +
			"permanently lost. Remove the flag afterwards.",
		"discard-damaged-log": "Give up unreadable log entries that no reachable member has, although they may have " +
			"been acknowledged. The member logs the token, which is valid for that one loss.",
		"heartbeat-interval": "Milliseconds between heartbeats (default 100).",
		"election-timeout":   "Shortest time in milliseconds that a member waits for a leader (default 500).",
		"lease-reads": "The leader answers reads under its lease, without asking the other members. The rates of " +
			"the members' clocks must differ by less than 5%.",
		"acks": "Number of backups that must store a write before it is acknowledged; for primarybackup-semisync.",
		"quorums": "Quorum sizes of multipaxos: for elections, then for writes (default: majorities). They never " +
			"change, and all members need the same. A member that joins adds the number of voters: Q1,Q2,N.",
		"initial-data": "With --protocol=pnyx: the cluster's initial data, from althing tx export. All founders " +
			"need the same file at every start, until the first althing tx change.",
		"policies": "With --protocol=pnyx: a file with the endorsement policies (docs/operating/consortium.md). All " +
			"founders need the same file at every start, until the first althing tx change.",
		"quota-backend-bytes": "Limit on the size of the stored keys and values in bytes; above it, puts fail.",
		"max-request-bytes":   "Largest write request in bytes.",
		"max-txn-ops":         "Largest number of operations in a transaction.",
		"snapshot-count":      "Number of entries applied between two checkpoints.",
		"memory-limit": "Memory for which the caches and the garbage collector are sized, such as 256MiB (default: " +
			"the limit of the container, if there is one).",
		"data-cache-bytes": "With --protocol=dynamo: size of the cache of recently used data. The block cache for " +
			"files takes as much again.",
		"protocol":             "Consensus protocol; all members need the same.",
		"auto-compaction-mode": "Unit of --auto-compaction-retention: periodic (time) or revision.",
		"auto-compaction-retention": "How much history the leader keeps: hours, a duration such as 30m, or a number " +
			"of revisions; 0 keeps all.",
		"backup-dir":      "Write backups to this directory regularly. One member that does so is enough.",
		"backup-interval": "Time between two backups in --backup-dir, and between two base backups at --backup-url.",
		"backup-keep":     "Number of this member's backups to keep in --backup-dir; 0 keeps all.",
		"backup-url": "Back up continuously to a directory or to s3://BUCKET/PREFIX, for point-in-time restore. " +
			"Give all members the same.",
		"backup-key-file":       "Encrypt the backup at --backup-url with this key, from althing backup keygen.",
		"backup-retention":      "How far back --backup-url can restore; 0 keeps all.",
		"backup-flush-interval": "Time between two uploads of changes to --backup-url.",
		"backup-buffer-bytes": "Memory for changes while --backup-url is unavailable. When it is full, the backup " +
			"has a gap.",
		"disk-check-time": "Interval between scrubs, which slowly read all of the store's files to detect " +
			"corruption; 0: never.",
		"enable-pprof": "Serve profiles of this process at /debug/pprof/, on the metrics URLs.",
		"log-level":    "Lowest level to log: debug, info, warn or error.",
		"log-format": "Format of the log on standard error: json or text (console in etcd); auto: text on a " +
			"terminal, otherwise json.",
		"log-file": "Also log to this file, as JSON lines.",
	}
}

// SetOrigin tells the command how it was invoked. The parser only fills in the values of the flags.
func (s *Command) SetOrigin(o etcdcompat.Origin) { s.origin = o }

// Run serves until a signal or a failure.
func (s *Command) Run(to *terminal.Output) error {
	if s.Version {
		return etcdcompat.PrintVersion(to)
	}
	cfg, err := s.Config()
	if err != nil {
		return err
	}
	memory.Tune(cfg.Member.MemoryLimit)
	ctx, stop := terminal.Interrupted()
	defer stop()
	manager := newNotifier(ctx)
	m, err := cfg.Start(ctx, s.outlets(to, cfg.LogLevel)...)
	if errors.Is(err, member.ErrEtcd) {
		return terminal.Wrong("data-dir", cfg.Dir, "it contains data of etcd. Convert them, and start again:\n\n"+
			"    %s\n\nThe data of etcd stay, so etcd can still go on with them.", s.conversionCommand(cfg))
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil // A signal arrived during the start.
		}
		return err
	}
	defer m.CloseLogs()
	manager.memberStarted(m)
	go announceReady(ctx, m, manager.listed)
	select {
	case <-ctx.Done():
		notify(m.Log, daemon.SdNotifyStopping)
		m.Log.Info("stopping")
		transferLeadership(m.Member, m.Log)
	case <-m.Failed():
		m.Log.Error("this member has failed and stops", "error", m.Err())
	}
	err = errors.Join(m.Err(), m.Close())
	m.Log.Info("stopped")
	return err
}

// announceReady logs that the member is ready, in the words that programs look for in etcd's log, and closes listed.
func announceReady(ctx context.Context, m *instance.Member, listed chan<- struct{}) {
	if m.AwaitListed(ctx) {
		m.Log.Info("ready to serve client requests")
		close(listed)
		memory.ReleaseProgram()
	}
}

// transferTimeout bounds the leadership transfer before a stop.
const transferTimeout = 2 * time.Second

func transferLeadership(m *member.Member, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	if err := m.HandOver(ctx); err != nil {
		log.Warn("no other member took over the leadership before the stop", "error", err)
	}
}

// Parse parses flags of serve that another command has generated. It ignores the environment.
func Parse(args []string) (*Command, error) {
	s := new(Command)
	parser, err := kong.New(s, flagutil.Quantities(), kong.Name("serve"))
	if err != nil {
		return nil, err
	}
	if _, err := parser.Parse(args); err != nil {
		return nil, terminal.Usage(err)
	}
	return s, nil
}
