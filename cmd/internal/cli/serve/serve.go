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
	"althing/internal/terminal"
	"althing/server/member"
)

// Command runs one member. Its flags have the names of etcd's where they
// mean the same.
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
	DataCacheBytes    int64  `default:"67108864"`
	Protocol          string `default:"raft"`

	AutoCompactionMode      string `default:"periodic" placeholder:"MODE"`
	AutoCompactionRetention string `default:"0" placeholder:"TIME|N"`

	BackupDir      string        `placeholder:"DIR"`
	BackupInterval time.Duration `default:"1h"`
	BackupKeep     int           `default:"24" placeholder:"N"`
	DiskCheckTime  time.Duration `default:"168h"`

	EnablePprof bool

	LogLevel  string `default:"info"`
	LogFormat string `enum:"auto,json,text,console" default:"auto"`
	LogFile   string `placeholder:"FILE"`

	tlsFlags
	discoveryFlags
	signingFlags
	powFlags
	rangeFlags
	etcdFlags
	etcdcompat.IgnoredFlags

	origin etcdcompat.Origin
}

// SetOrigin tells the command how it was invoked. The parser only fills in the values of the flags.
func (s *Command) SetOrigin(o etcdcompat.Origin) { s.origin = o }

// Run serves until a signal or a failure.
func (s *Command) Run(to *terminal.Output) error {
	if s.Version {
		return etcdcompat.PrintVersion(to)
	}
	p, err := s.Config()
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	manager := newNotifier(ctx)
	m, err := p.Start(ctx, s.outlets(to, p.LogLevel)...)
	if errors.Is(err, member.ErrEtcd) {
		return terminal.Wrong("data-dir", p.Dir, "it contains data of etcd. Convert them, and start again:\n\n"+
			"    %s\n\nThe data of etcd stay, so etcd can still go on with them.", s.conversion(p))
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil // asked to stop before it had begun
		}
		return err
	}
	defer m.CloseLogs()
	manager.serves(m)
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

// announceReady logs that the member is ready, with the words that programs look for in etcd's log, and closes listed.
func announceReady(ctx context.Context, m *instance.Member, listed chan<- struct{}) {
	if m.AwaitListed(ctx) {
		m.Log.Info("ready to serve client requests")
		close(listed)
	}
}

// transferTimeout bounds how long a stop waits for another leader.
const transferTimeout = 2 * time.Second

func transferLeadership(m *member.Member, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	if err := m.HandOver(ctx); err != nil {
		log.Warn("no other member took over the leadership before the stop", "error", err)
	}
}

// Parse reads the flags of serve as the command line does.
func Parse(args []string) (*Command, error) {
	s := new(Command)
	parser, err := kong.New(s, kong.Name("serve"))
	if err != nil {
		return nil, err
	}
	if _, err := parser.Parse(args); err != nil {
		return nil, terminal.Usage(err)
	}
	return s, nil
}
