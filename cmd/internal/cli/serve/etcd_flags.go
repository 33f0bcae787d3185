package serve

import (
	"strings"
	"time"

	"golang.org/x/crypto/bcrypt"

	"althing/cmd/internal/instance"
	"althing/internal/terminal"
	"althing/server/etcd/token"
	"althing/server/gateway"
)

// etcdFlags are further flags of etcd that have the same meaning here.
type etcdFlags struct {
	Version bool

	WALDir               string   `name:"wal-dir" placeholder:"DIR"`
	ListenClientHTTPURLs []string `name:"listen-client-http-urls" placeholder:"URL"`
	SocketReusePort      bool
	SocketReuseAddress   bool

	MaxConcurrentStreams  uint32        `default:"4294967295"`
	GRPCKeepaliveMinTime  time.Duration `name:"grpc-keepalive-min-time" default:"5s"`
	GRPCKeepaliveInterval time.Duration `name:"grpc-keepalive-interval" default:"2h"`
	GRPCKeepaliveTimeout  time.Duration `name:"grpc-keepalive-timeout" default:"20s"`

	WatchProgressNotifyInterval time.Duration `default:"10m"`
	WarningUnaryRequestDuration time.Duration `default:"0s"`
	MaxLearners                 int           `default:"1"`
	StrictReconfigCheck         bool          `default:"false"`
	FeatureGates                []string      `placeholder:"NAME=true"`
	InitialCorruptCheck         bool
	CorruptCheckTime            time.Duration `default:"0s"`
	CompactHashCheckEnabled     bool
	CompactHashCheckTime        time.Duration `default:"1m"`

	EnableGRPCGateway bool     `name:"enable-grpc-gateway" default:"true"`
	CORS              []string `name:"cors" placeholder:"ORIGIN"`
	HostWhitelist     []string `placeholder:"HOST"`
	EnableV2          bool     `name:"enable-v2"`
	Proxy             string   `enum:"off,readonly,on" default:"off"`

	Logger     string   `enum:"zap" default:"zap"`
	LogOutputs []string `default:"default" placeholder:"FILE"`

	AuthToken    string `default:"simple"`
	AuthTokenTTL int    `name:"auth-token-ttl" default:"300" placeholder:"SECONDS"`
	BcryptCost   int    `default:"10"`
}

// FlagHelp implements terminal.FlagHelper.
func (etcdFlags) FlagHelp() map[string]string {
	return map[string]string{
		"version": "Print the version of etcd's API that clients are told, and that of Althing.",
		"wal-dir": "Directory for a new member's write-ahead log (WAL), for example on a dedicated disk. The log is " +
			"in its subdirectory althing.",
		"listen-client-http-urls": "URLs that serve JSON and HTTP for clients. With them, --listen-client-urls " +
			"serve only gRPC.",
		"socket-reuse-port":              "Set SO_REUSEPORT, so that several programs can listen on the same port.",
		"socket-reuse-address":           "Set SO_REUSEADDR, to listen on an address that was recently in use.",
		"max-concurrent-streams":         "Largest number of concurrent gRPC streams on a client connection.",
		"grpc-keepalive-min-time":        "Clients that ping more often than this are disconnected.",
		"grpc-keepalive-interval":        "Idle time after which a client is pinged; 0: never.",
		"grpc-keepalive-timeout":         "Time that a client has to answer a ping; 0: no limit.",
		"watch-progress-notify-interval": "Time between two progress notifications to a watcher without events.",
		"warning-unary-request-duration": "Log requests that take at least this long, at most one per second; 0: " +
			"none.",
		"max-learners": "Largest number of learners.",
		"strict-reconfig-check": "Add and remove members only after the cluster has had a leader for 5 s, and while " +
			"it would have a quorum if the next member never started (default in etcd: true).",
		"feature-gates": "Experimental features of etcd. InitialCorruptCheck and CompactHashCheck have members " +
			"compare their data; the others change nothing.",
		"initial-corrupt-check": "Compare the data with those of the other members before clients are served, and " +
			"do not start if they differ.",
		"corrupt-check-time": "Time between two comparisons of all members' data by the leader, which raises the " +
			"alarm CORRUPT if they differ; 0: never.",
		"compact-hash-check-enabled": "As --corrupt-check-time=1h, or at --compact-hash-check-time if that is longer.",
		"compact-hash-check-time":    "See --compact-hash-check-enabled.",
		"enable-grpc-gateway":        "Serve etcd's API as JSON over HTTP.",
		"cors": "Origins that may send cross-origin (CORS) requests, such as https://example.com, or * for all " +
			"(default: none).",
		"host-whitelist": "Host headers that are accepted in HTTP requests without TLS, or * for all (default: all).",
		"enable-v2":      "Not supported: only version 3 of etcd's API is served.",
		"proxy":          "Only off: the proxy for version 2 of etcd's API is gone.",
		"logger":         "zap, the only value that etcd takes.",
		"log-outputs":    "Log destinations: stderr, stdout, or files, which get JSON lines.",
		"auth-token": "Tokens of users: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m with the " +
			"same keys on all members.",
		"auth-token-ttl": "Seconds that a simple token is valid after its last use.",
		"bcrypt-cost":    "Cost factor of the bcrypt password hashes.",
	}
}

// strictHealthyTime is how long etcd requires a cluster to be healthy before a membership change.
const strictHealthyTime = 5 * time.Second

// configureClientAPI sets the options of the gRPC server and of the JSON gateway.
func (s *Command) configureClientAPI(cfg *instance.Config) error {
	if err := s.configureFeatureGates(cfg); err != nil {
		return err
	}
	if s.EnableV2 { // The sample configurations of etcd 3.4 and 3.5 set it.
		cfg.Warnings = append(cfg.Warnings, "version 2 of etcd's API is not served, although --enable-v2 is set: "+
			"clients need version 3")
	}
	switch {
	case s.Proxy != "off":
		return terminal.Wrong("proxy", s.Proxy, "the proxy for version 2 of etcd's API is gone: connect clients to "+
			"the members")
	case s.WatchProgressNotifyInterval <= 0:
		return terminal.Wrong("watch-progress-notify-interval", s.WatchProgressNotifyInterval, "expected more than "+
			"0, such as 5s")
	case s.MaxLearners < 1:
		return terminal.Wrong("max-learners", s.MaxLearners, "expected at least 1")
	case min(s.GRPCKeepaliveMinTime, s.GRPCKeepaliveInterval, s.GRPCKeepaliveTimeout) < 0:
		return terminal.Wrong("grpc-keepalive-min-time", s.GRPCKeepaliveMinTime, "expected no negative duration, and "+
			"none for --grpc-keepalive-interval and --grpc-keepalive-timeout")
	}
	c := &cfg.Member
	c.LogDir, c.NoJSON = s.WALDir, !s.EnableGRPCGateway
	c.Access = gateway.Access{Origins: s.CORS, Hosts: s.HostWhitelist}
	if s.origin.AsEtcd && len(s.CORS) == 0 { // In etcd, an empty --cors allows all origins.
		c.Access.Origins = []string{"*"}
	}
	if err := c.Access.Check(); err != nil {
		return terminal.Wrong("cors", strings.Join(s.CORS, ","), "%v", err)
	}
	c.Streams, c.ProgressInterval, c.Learners = s.MaxConcurrentStreams, s.WatchProgressNotifyInterval, s.MaxLearners
	c.SlowCall = max(s.WarningUnaryRequestDuration, 0)
	if s.StrictReconfigCheck {
		c.CalmBeforeChange = strictHealthyTime
	}
	c.PingMin = max(s.GRPCKeepaliveMinTime, 1) // 0 means no limit.
	c.PingInterval, c.PingTimeout = orNever(s.GRPCKeepaliveInterval), orNever(s.GRPCKeepaliveTimeout)
	return nil
}

// orNever maps 0, which means never in these flags, to a very long duration.
func orNever(d time.Duration) time.Duration {
	if d == 0 {
		return 20 * 24 * time.Hour // The kernel still accepts this as a TCP timeout.
	}
	return d
}

// configureAuth sets how tokens are issued and passwords are hashed.
func (s *Command) configureAuth(cfg *instance.Config) (err error) {
	if s.AuthTokenTTL < 1 || s.AuthTokenTTL > 1<<30 {
		return terminal.Wrong("auth-token-ttl", s.AuthTokenTTL, "expected at least 1 second")
	}
	if s.BcryptCost < bcrypt.MinCost || s.BcryptCost > bcrypt.MaxCost {
		return terminal.Wrong("bcrypt-cost", s.BcryptCost, "expected from %d to %d", bcrypt.MinCost, bcrypt.MaxCost)
	}
	c := &cfg.Member
	c.PasswordCost = s.BcryptCost
	if c.Tokens, err = token.Parse(s.AuthToken, time.Duration(s.AuthTokenTTL)*time.Second); err != nil {
		return terminal.Wrong("auth-token", s.AuthToken, "%v", err)
	}
	return nil
}
