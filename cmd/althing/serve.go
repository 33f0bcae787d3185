package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"althing/internal/terminal"
	"althing/server/member"
	"althing/server/telemetry"
)

// serveCommand runs one member. Its flags have the names of etcd's where they
// mean the same.
type serveCommand struct {
	ConfigFile configFile `placeholder:"FILE"`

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
	Acks              int     `default:"1" placeholder:"N"`
	Quorums           quorums `placeholder:"Q1,Q2"`
	InitialData       string  `placeholder:"FILE"`
	Policies          string  `placeholder:"FILE"`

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

	securityFlags
	discoveryFlags
	signingFlags
	sealingFlags
	rangeFlags
	etcdFlags
	tuningFlags

	etcd    bool            // started under the name of etcd
	chosen  map[string]bool // flags that somebody has set
	remarks []string        // on the command line and the environment, for the log
}

// Run serves until a signal or a failure.
func (s *serveCommand) Run(to *terminal.Output) error {
	if s.Version {
		return printEtcdVersion(to)
	}
	p, err := s.plan()
	if err != nil {
		return err
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	manager := newNotifier(ctx)
	m, err := p.start(ctx, s.outlets(to, p.level)...)
	if errors.Is(err, member.ErrEtcd) {
		return terminal.Wrong("data-dir", p.dir, "it contains data of etcd. Convert them, and start again:\n\n"+
			"    %s\n\nThe data of etcd stay, so etcd can still go on with them.", s.conversion(p))
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil // asked to stop before it had begun
		}
		return err
	}
	defer m.journal.Close()
	manager.serves(m)
	go m.sayReady(ctx, manager.listed)
	select {
	case <-ctx.Done():
		tell(m.log, daemon.SdNotifyStopping)
		m.log.Info("stopping")
		handOver(m.Member, m.log)
	case <-m.Failed():
		m.log.Error("this member has failed and stops", "error", m.Err())
	}
	err = errors.Join(m.Err(), m.Close())
	m.log.Info("stopped")
	return err
}

// sayReady logs that the member is ready, with the words that programs look for in etcd's log, and closes listed.
func (m *running) sayReady(ctx context.Context, listed chan<- struct{}) {
	if m.AwaitListed(ctx) {
		m.log.Info("ready to serve client requests")
		close(listed)
	}
}

// streams are the values of --log-outputs that are no files. A service manager reads standard error.
var streams = map[string]bool{"default": true, "stderr": true, "systemd/journal": true, "stdout": true}

// outlets returns the streams that the log goes to.
func (s *serveCommand) outlets(to *terminal.Output, level slog.Level) (all []telemetry.Outlet) {
	seen := make(map[io.Writer]bool)
	for _, name := range s.LogOutputs {
		w := to.Err
		if name == "stdout" {
			w = to.Out
		}
		if !streams[name] || seen[w] {
			continue
		}
		seen[w] = true
		outlet := telemetry.Outlet{To: w, Format: s.json(), Level: level}
		if s.LogFormat == "text" || s.LogFormat == "console" || s.LogFormat == "auto" && terminal.Interactive(w) {
			outlet.Format = telemetry.Text
		}
		all = append(all, outlet)
	}
	return all
}

// json returns the format of lines for programs: under the name of etcd it is that of etcd.
func (s *serveCommand) json() telemetry.Format {
	if s.etcd {
		return telemetry.Etcd
	}
	return telemetry.JSON
}

// handOverTimeout bounds how long a stop waits for another leader.
const handOverTimeout = 2 * time.Second

func handOver(m *member.Member, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	if err := m.HandOver(ctx); err != nil {
		log.Warn("no other member took over the leadership before the stop", "error", err)
	}
}
