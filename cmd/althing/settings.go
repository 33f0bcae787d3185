package main

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"math"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/usable"
	"althing/internal/terminal"
	"althing/process"
	"althing/server/capability"
	"althing/server/etcd"
	"althing/server/member"
	"althing/server/telemetry"
)

// A plan is a checked serveCommand.
type plan struct {
	config           member.Config
	client, web      []*url.URL
	peer, metrics    []*url.URL
	redis            []*url.URL // http for redis, https for rediss
	metricsByDefault bool       // nobody has chosen their URLs
	redisByDefault   bool
	socket           socket
	dir              string
	logs             []logFile
	level            slog.Level
	json             telemetry.Format // of lines for programs
	certYears        uint             // that certificates hold which the member makes itself
	remarks          []string         // for the log

	peers func(net.Listener) net.Listener // stands before the listener for other members; nil: nothing does
}

// plan checks the flags, and each against the others.
func (s *serveCommand) plan() (*plan, error) {
	p := &plan{dir: s.DataDir, remarks: s.remarks, metricsByDefault: !s.chosen["listen-metrics-urls"]}
	c := &p.config
	c.Name, c.Token = s.Name, s.InitialClusterToken
	if err := s.named(); err != nil {
		return nil, err
	}
	if p.dir == "" {
		if p.dir = s.Name + ".althing"; s.etcd {
			p.dir = s.Name + ".etcd"
		}
	}
	var err error
	if c.Protocol, err = served(s.Protocol); err != nil {
		return nil, err
	}
	for _, check := range []func(*plan) error{
		s.logging, s.numbers, s.compaction, s.urls, s.tls, s.serving, s.users, s.discovery, s.foundersOrData,
		s.signing, s.policies, s.sealing, s.ranges,
	} {
		if err := check(p); err != nil {
			return nil, err
		}
	}
	mode := capability.Of(c.Protocol.Name, false)
	if c.ForceNewCluster = s.ForceNewCluster; s.ForceNewCluster && !mode.Supports(capability.ForceNewCluster) {
		return nil, terminal.Wrong("force-new-cluster", true, "%s",
			mode.Refusal(capability.ForceNewCluster, capability.Target{}))
	}
	c.Protocol, err = s.Quorums.of(c.Protocol, len(c.Founders))
	return p, err
}

// A logFile is a file that the log goes to, and the flag that names it.
type logFile struct{ flag, name string }

// levels are the levels of etcd's logs that ours have no name for.
var levels = map[string]string{"panic": "error", "dpanic": "error", "fatal": "error"}

// logging reads where the log goes.
func (s *serveCommand) logging(p *plan) (err error) {
	if p.json = s.json(); s.etcd {
		p.config.Version = etcd.APIVersion // programs look for it in the metrics
	}
	if p.level, err = telemetry.ParseLevel(cmp.Or(levels[s.LogLevel], s.LogLevel)); err != nil {
		return terminal.Wrong("log-level", s.LogLevel, "expected debug, info, warn or error")
	}
	if s.LogFile != "" {
		p.logs = append(p.logs, logFile{"log-file", s.LogFile})
	}
	for _, name := range s.LogOutputs {
		if !streams[name] {
			p.logs = append(p.logs, logFile{"log-outputs", name})
		}
	}
	return nil
}

// named checks the name.
func (s *serveCommand) named() error {
	if s.Name == "" || strings.ContainsAny(s.Name, "=,/\\ ") {
		return terminal.Wrong("name", s.Name, "expected a name without spaces, commas, slashes or =")
	}
	return nil
}

// served returns a protocol that can serve.
func served(name string) (process.Protocol, error) {
	p, err := usable.Serve.Find(name)
	if err != nil {
		return p, terminal.Wrong("protocol", name, "%v", err)
	}
	return p, nil
}

// leastDataCache is room for the largest values that are read at one time.
const leastDataCache = 4 << 20

// maxQuota is more than any store holds.
const maxQuota = 1 << 50

func (s *serveCommand) numbers(p *plan) error {
	for _, n := range []struct {
		flag           string
		value, low, up int64
	}{
		{"heartbeat-interval", int64(s.HeartbeatInterval), 1, 60_000},
		{"election-timeout", int64(s.ElectionTimeout), 5, 600_000},
		{"quota-backend-bytes", s.QuotaBackendBytes, math.MinInt64, maxQuota},
		{"max-request-bytes", int64(s.MaxRequestBytes), 1 << 10, 32 << 20},
		{"max-txn-ops", int64(s.MaxTxnOps), 1, 1 << 16},
		{"acks", int64(s.Acks), 1, 1 << 10},
		{"backup-keep", int64(s.BackupKeep), 0, 1 << 20},
		{"snapshot-count", int64(min(s.SnapshotCount, 1<<62)), 0, 1 << 40}, // 0: the default, as in etcd
	} {
		if n.value < n.low || n.value > n.up {
			return terminal.Wrong(n.flag, n.value, "expected from %d to %d", n.low, n.up)
		}
	}
	if s.ElectionTimeout < 5*s.HeartbeatInterval {
		return terminal.Wrong("election-timeout", s.ElectionTimeout,
			"expected at least 5 times --heartbeat-interval=%d, "+
				"or a few lost heartbeats would cause an election", s.HeartbeatInterval)
	}
	if s.BackupInterval < time.Second {
		return terminal.Wrong("backup-interval", s.BackupInterval, "expected at least 1s, such as 30m")
	}
	c := &p.config
	c.Backups = member.Backups{Dir: s.BackupDir, Every: s.BackupInterval, Keep: s.BackupKeep}
	c.Heartbeat = time.Duration(s.HeartbeatInterval) * time.Millisecond
	c.Election = time.Duration(s.ElectionTimeout) * time.Millisecond
	c.LeaseReads, c.CompactEvery, c.Profiles = s.LeaseReads, s.SnapshotCount, s.EnablePprof
	if s.DataCacheBytes < leastDataCache {
		return terminal.Wrong("data-cache-bytes", s.DataCacheBytes, "expected at least %d", leastDataCache)
	}
	c.Acks, c.DataCache = s.Acks, s.DataCacheBytes
	if s.QuotaBackendBytes < 0 { // no quota, as in etcd; 0 is the default
		s.QuotaBackendBytes = maxQuota
	}
	c.QuotaBytes, c.RequestBytes, c.TxnOps = s.QuotaBackendBytes, s.MaxRequestBytes, s.MaxTxnOps
	return nil
}

// compaction reads the settings of automatic compaction.
func (s *serveCommand) compaction(p *plan) (err error) {
	p.config.Compaction, err = etcd.ParseCompaction(s.AutoCompactionMode, s.AutoCompactionRetention)
	switch {
	case errors.Is(err, etcd.ErrCompactionMode):
		return terminal.Wrong("auto-compaction-mode", s.AutoCompactionMode, "%v", err)
	case err != nil:
		return terminal.Wrong("auto-compaction-retention", s.AutoCompactionRetention, "with "+
			"--auto-compaction-mode=%s %v", s.AutoCompactionMode, err)
	}
	return nil
}

func (s *serveCommand) urls(p *plan) (err error) {
	if p.client, err = parseURLs("listen-client-urls", s.ListenClientURLs); err != nil {
		return err
	}
	if p.peer, err = parseURLs("listen-peer-urls", s.ListenPeerURLs); err != nil {
		return err
	}
	if p.metrics, err = parseURLs("listen-metrics-urls", s.ListenMetricsURLs); err != nil {
		return err
	}
	if p.web, err = parseURLs("listen-client-http-urls", s.ListenClientHTTPURLs); err != nil {
		return err
	}
	if err = s.redis(p); err != nil {
		return err
	}
	p.socket = socket{s.SocketReusePort, s.SocketReuseAddress}
	if len(p.client) == 0 {
		return terminal.Wrong("listen-client-urls", "", "expected at least one URL")
	}
	if len(p.peer) == 0 {
		return terminal.Wrong("listen-peer-urls", "", "expected at least one URL")
	}
	client, err := reachable("advertise-client-urls", p.client, s.AdvertiseClientURLs)
	if err != nil {
		return err
	}
	advertised := s.InitialAdvertisePeerURLs
	if s.etcd && len(advertised) == 0 {
		advertised = onThisHost(p.peer)
	}
	peer, err := reachable("initial-advertise-peer-urls", p.peer, advertised)
	if err != nil {
		return err
	}
	p.config.ClientURLs, p.config.PeerURLs = texts(client), texts(peer)
	return nil
}

// redis reads where clients of Redis are served: only a store that always takes writes has an API for them.
func (s *serveCommand) redis(p *plan) error {
	const flag = "listen-redis-urls"
	p.redisByDefault = !s.chosen[flag]
	if !process.Keeps(p.config.Protocol) {
		if p.redisByDefault || len(s.ListenRedisURLs) == 0 {
			return nil
		}
		return terminal.Wrong(flag, strings.Join(s.ListenRedisURLs, ","), "works only with --protocol=dynamo")
	}
	plain := make([]string, len(s.ListenRedisURLs))
	for i, raw := range s.ListenRedisURLs {
		scheme, rest, _ := strings.Cut(strings.TrimSpace(raw), "://")
		switch scheme {
		case "redis":
			plain[i] = "http://" + rest
		case "rediss":
			plain[i] = "https://" + rest
		default:
			return terminal.Wrong(flag, raw, "expected redis:// or rediss:// (with TLS), a host and a port, such as "+
				"redis://localhost:6379")
		}
	}
	var err error
	p.redis, err = parseURLs(flag, plain)
	return err
}

// founders reads the founding members, or the members to join.
func (s *serveCommand) founders(p *plan) error {
	c := &p.config
	if s.InitialClusterState == "existing" || len(s.Join) > 0 {
		// A member that has data needs no --join, so its absence is no error here.
		urls, err := parseURLs("join", s.Join)
		if c.Join = texts(urls); err != nil || len(c.Join) > 0 {
			return err
		}
		members, err := s.initialCluster()
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if name != s.Name {
				c.Others = append(c.Others, members[name]...)
			}
		}
		return err
	}
	if len(s.InitialCluster) == 0 {
		c.Founders = map[string][]string{s.Name: c.PeerURLs}
		return nil
	}
	var err error
	if c.Founders, err = s.initialCluster(); err != nil {
		return err
	}
	all, mine := strings.Join(s.InitialCluster, ","), c.Founders[s.Name]
	if mine == nil {
		return terminal.Wrong("initial-cluster", all, "this member (--name=%s) is missing from the list", s.Name)
	}
	slices.Sort(mine)
	if !slices.Equal(mine, slices.Sorted(slices.Values(c.PeerURLs))) && sameHosts(mine, c.PeerURLs) {
		c.PeerURLs = mine // as the others know them
	}
	if !slices.Equal(mine, slices.Sorted(slices.Values(c.PeerURLs))) {
		return terminal.Wrong("initial-cluster", all,
			"%s is listed with %s, but --initial-advertise-peer-urls is %s: they must be "+
				"equal", s.Name, strings.Join(mine, ","), strings.Join(c.PeerURLs, ","))
	}
	return nil
}

// initialCluster reads the peer URLs of members, by name.
func (s *serveCommand) initialCluster() (map[string][]string, error) {
	members := make(map[string][]string)
	for _, entry := range s.InitialCluster {
		name, raw, ok := strings.Cut(strings.TrimSpace(entry), "=")
		// Of an existing cluster, etcdctl prints members without a name that have
		// been added and not yet started.
		if !ok || name == "" && s.InitialClusterState != "existing" {
			return nil, terminal.Wrong("initial-cluster", strings.Join(s.InitialCluster, ","),
				"expected NAME=URL, not %q", entry)
		}
		urls, err := parseURLs("initial-cluster", []string{raw})
		if err != nil {
			return nil, err
		}
		members[name] = append(members[name], urls[0].String())
	}
	return members, nil
}
