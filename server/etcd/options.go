package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"math"
	"time"

	"go.etcd.io/etcd/api/v3/version"
	"golang.org/x/crypto/bcrypt"

	"althing/process"
	"althing/server/capability"
	"althing/server/etcd/backup"
	"althing/server/etcd/token"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/telemetry"
	"althing/server/zones"
)

// APIVersion is the etcd version that clients are told by default. They choose their features by it, so it is the
// newest version whose calls are all implemented.
var APIVersion = version.Version

// Options configures a Server.
type Options struct {
	Store *kv.Store
	Group *node.Group // replicates Store
	// Ranges has the keys once the cluster is sharded. It may be nil if that never happens.
	Ranges Ranges

	Cluster    uint64      // the cluster ID that clients see; not 0
	Member     uint64      // the member ID that clients see; not 0
	Self       process.ID  // this member's replica
	Name       string      // published to the other members and to clients
	ClientURLs []string    // where clients reach this server; also published
	ClientTLS  *tls.Config // for calls to other members' https ClientURLs

	// Zone and Priority are published once all members support labels.
	Zone     string
	Priority zones.Priority

	// Admits says that the protocol itself promotes members that have caught up and drops those that fail: see
	// process.Facts.Shrinks.
	Admits bool

	Version string // the etcd version that clients see; default APIVersion

	// Mode returns the cluster's row of the capability matrix. If it is nil, only the protocol rejects changes.
	Mode func() capability.Mode

	// BeforeRemoval, if set, is called before a member is removed. An error cancels the removal.
	BeforeRemoval func(ctx context.Context, m *kv.Member) error

	// Byzantine selects Byzantine fault tolerance, in which clients may sign their requests.
	Byzantine bool
	// Unregistered says that this member of an open network is not in the member list. It serves clients, but votes on
	// nothing and publishes nothing.
	Unregistered bool
	// RollsBack says that the protocol may undo applied writes, so that members can differ for a while at one revision.
	RollsBack bool
	// HasChangeFeed says that some member reads a ChangeFeed.
	HasChangeFeed bool

	// WireVersions returns the wire versions of the other members, as far as they are known: see transport.Peer. If it
	// is nil, all members are taken to run this release.
	WireVersions func() map[process.ID]int
	// Connected reports whether there is a connection to another member. If it is nil, all are taken to be connected.
	Connected func(process.ID) bool

	// Election is the longest election timeout. Request timeouts and the minimum TTL of leases derive from it. The
	// default is 1 s.
	Election time.Duration

	Log *slog.Logger // nil discards the log

	// Stopwatch is the monotonic clock of the metadata lease, and Date the wall clock of tokens and signed requests.
	// The defaults are the system's.
	Stopwatch func() time.Duration
	Date      func() time.Time
	Dial      transport.Dial // for calls to other members' ClientURLs; nil: gRPC's default

	// Space, if set, reports the disk space of the members. It is called for every write, so it must be fast.
	Space func() Space

	// Rebuilding, if set, reports whether the store has replaced a damaged one and is not up to date yet. Such a store
	// may lack keys, and also users and their permissions, so the member serves only its status. It must be fast.
	Rebuilding func() bool
	// Syncing, if set, reports the same of a miner that executes the old blocks of an open network.
	Syncing func() bool
	// CheckDisk, if set, returns an error while the member's disk is stalled.
	CheckDisk func() error
	// Unrepaired, if set, describes the member's unfinished repairs of corrupted data.
	Unrepaired func() []string

	// Observe, if set, is called when a call or a stream ends.
	Observe func(method string, took time.Duration, err error)
	Metrics *telemetry.Metrics // nil exports none

	// Tokens issues and verifies the tokens of clients. The default is simple tokens.
	Tokens *token.Issuer
	// PasswordCost is the bcrypt cost. The default is that of bcrypt.
	PasswordCost int
	// NamedByCertificate authenticates a client as the user that its certificate's common name names.
	NamedByCertificate bool

	Compaction Compaction // automatic compaction by the leader
	// CompareEvery is the interval of the leader's corruption check. Zero disables the check.
	CompareEvery time.Duration
	Scratch      string // directory for temporary files; default: the system's
	// BackupStore, if set, adds to each backup the data that the etcd API does not reach.
	BackupStore backup.Store
	// BackupReserve is backup.Source.Reserve.
	BackupReserve func(dir string) uint64

	Limits
}

// Limits bound what clients may ask for. A zero selects the default, which is given after each field.
type Limits struct {
	RequestBytes     int           // size of a write request; 1.5 MiB
	TxnOps           int           // operations in each list of a transaction; 128
	Learners         int           // learners at one time; 1
	QuotaBytes       int64         // size of keys and values, beyond which puts are rejected; 2 GiB
	Streams          uint32        // concurrent streams on one connection; unlimited
	ProgressInterval time.Duration // between progress notifications to an idle watcher; 10 min
	WatchBytes       int           // approximate size of the events queued for one stream; 4 MiB

	PingMin      time.Duration // a client that sends keepalive pings more often is disconnected; 5 s
	PingInterval time.Duration // idle time after which the server pings a client; 2 h
	PingTimeout  time.Duration // time that the client has to answer; 20 s

	// CalmBeforeChange is how long the cluster must have had a leader, without a long break, before that adds or
	// removes members. As in etcd, a quorum must then be up even if the next member never starts. Zero disables both
	// checks.
	CalmBeforeChange time.Duration
}

const (
	defaultRequestBytes = 3 << 19
	defaultTxnOps       = 128
	defaultQuotaBytes   = 2 << 30
	defaultProgress     = 10 * time.Minute
	// minProgressInterval keeps a mistyped interval from flooding the streams.
	minProgressInterval = 100 * time.Millisecond
	defaultWatchBytes   = 4 << 20
	defaultElection     = time.Second

	// overheadBytes is by how much a message may exceed RequestBytes before gRPC refuses to read it. Within it, the
	// client gets etcd's error.
	overheadBytes = 512 << 10
	// upkeepInterval is how often leases, members, alarms and the quota are checked.
	upkeepInterval = 250 * time.Millisecond
)

func (o *Options) complete() {
	positive := func(v *int, standard int) {
		if *v <= 0 {
			*v = standard
		}
	}
	positive(&o.RequestBytes, defaultRequestBytes)
	positive(&o.TxnOps, defaultTxnOps)
	positive(&o.Learners, 1)
	positive(&o.WatchBytes, defaultWatchBytes)
	if o.QuotaBytes <= 0 {
		o.QuotaBytes = defaultQuotaBytes
	}
	if o.Streams == 0 {
		o.Streams = math.MaxUint32
	}
	if o.ProgressInterval <= 0 {
		o.ProgressInterval = defaultProgress
	}
	o.ProgressInterval = max(o.ProgressInterval, minProgressInterval)
	o.PingMin, o.PingInterval = cmp.Or(o.PingMin, keepAliveMin), cmp.Or(o.PingInterval, keepAliveInterval)
	o.PingTimeout = cmp.Or(o.PingTimeout, keepAliveTimeout)
	if o.Election <= 0 {
		o.Election = defaultElection
	}
	if o.Version == "" {
		o.Version = APIVersion
	}
	if o.Metrics == nil {
		o.Metrics = telemetry.NewMetrics(o.Version, "", nil)
	}
	if o.Tokens == nil {
		o.Tokens = token.Simple(0)
	}
	if o.Date == nil {
		o.Date = time.Now
	}
	o.Tokens = o.Tokens.WithClock(o.Date)
	if o.Stopwatch == nil {
		origin := time.Now()
		o.Stopwatch = func() time.Duration { return time.Since(origin) }
	}
	if o.PasswordCost == 0 {
		o.PasswordCost = bcrypt.DefaultCost
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
}
