package serve

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	"althing/cmd/internal/instance"
	"althing/cmd/internal/memory"
	"althing/cmd/internal/usable"
	"althing/internal/terminal"
	"althing/process"
	"althing/server/capability"
	"althing/server/etcd"
	"althing/server/member"
)

// Config validates the flags, each against the others, and returns the member that they describe. The order of the
// steps matters: later ones read what earlier ones have set.
func (s *Command) Config() (*instance.Config, error) {
	cfg := &instance.Config{Dir: s.DataDir, Warnings: s.origin.Warnings,
		DefaultMetrics: !s.origin.Set["listen-metrics-urls"]}
	c := &cfg.Member
	c.Name, c.Token = s.Name, s.InitialClusterToken
	if err := s.bootstrap().CheckName(); err != nil {
		return nil, err
	}
	if cfg.Dir == "" {
		if cfg.Dir = s.Name + ".althing"; s.origin.AsEtcd {
			cfg.Dir = s.Name + ".etcd"
		}
	}
	var err error
	if c.Protocol, err = FindProtocol(s.Protocol); err != nil {
		return nil, err
	}
	for _, configure := range []func(*instance.Config) error{
		s.configureLogging, s.configureLimits, s.configureMemory, s.configureCompaction, s.configureURLs,
		s.configureTLS, s.configureBackups,
		s.configureClientAPI, s.configureAuth, s.configureDiscovery, s.configureBootstrap, s.configureSigning,
		s.configurePolicies, s.configureReceipts, s.configureMining, s.configureOpenNetwork, s.configureSharding,
		s.configureZone,
	} {
		if err := configure(cfg); err != nil {
			return nil, err
		}
	}
	c.DiscardDamagedLog = s.DiscardDamagedLog
	mode := capability.Of(c.Protocol.Name, false)
	if c.ForceNewCluster = s.ForceNewCluster; s.ForceNewCluster && !mode.Supports(capability.ForceNewCluster) {
		return nil, terminal.Wrong("force-new-cluster", true, "%s",
			mode.Refusal(capability.ForceNewCluster, capability.Target{}))
	}
	c.Protocol, err = s.Quorums.Apply(c.Protocol, len(c.Founders))
	return cfg, err
}

// FindProtocol returns the protocol that --protocol names, if a server can run it.
func FindProtocol(name string) (process.Protocol, error) {
	p, err := usable.Serve.Find(name)
	if err != nil {
		return p, terminal.Wrong("protocol", name, "%v", err)
	}
	return p, nil
}

// minDataCache holds the largest values that are read at one time.
const minDataCache = 4 << 20

// defaultDataCache is the default of --data-cache-bytes, which a memory limit lowers.
const defaultDataCache = 64 << 20

// maxQuota is more than any store holds.
const maxQuota = 1 << 50

func (s *Command) configureLimits(cfg *instance.Config) error {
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
	c := &cfg.Member
	c.Heartbeat = time.Duration(s.HeartbeatInterval) * time.Millisecond
	c.Election = time.Duration(s.ElectionTimeout) * time.Millisecond
	c.LeaseReads, c.CompactEvery, c.Profiles = s.LeaseReads, s.SnapshotCount, s.EnablePprof
	c.Acks = s.Acks
	if s.QuotaBackendBytes < 0 { // no quota, as in etcd; 0 is the default
		s.QuotaBackendBytes = maxQuota
	}
	c.QuotaBytes, c.RequestBytes, c.TxnOps = s.QuotaBackendBytes, s.MaxRequestBytes, s.MaxTxnOps
	return nil
}

// configureMemory sets the limit for which the caches are sized.
func (s *Command) configureMemory(cfg *instance.Config) error {
	switch {
	case s.DataCacheBytes < minDataCache:
		return terminal.Wrong("data-cache-bytes", s.DataCacheBytes, "expected at least %d", minDataCache)
	case s.MemoryLimit != 0 && s.MemoryLimit < member.MinMemory:
		return terminal.Wrong("memory-limit", s.MemoryLimit, "expected at least %dMiB", member.MinMemory>>20)
	}
	cfg.Member.MemoryLimit = cmp.Or(s.MemoryLimit, memory.ContainerLimit(os.DirFS("/")))
	if limit := cfg.Member.MemoryLimit; limit > 0 && limit < member.MinMemory {
		cfg.Warnings = append(cfg.Warnings, fmt.Sprintf("the container has %d MiB of memory, and a member needs %d",
			limit>>20, member.MinMemory>>20))
	}
	cfg.Mode.DataCache = s.DataCacheBytes
	if s.DataCacheBytes == defaultDataCache && !s.origin.Set["data-cache-bytes"] {
		cfg.Mode.DataCache >>= cfg.Member.MemoryShift()
	}
	return nil
}

// configureCompaction reads the settings of automatic compaction.
func (s *Command) configureCompaction(cfg *instance.Config) (err error) {
	cfg.Member.Compaction, err = etcd.ParseCompaction(s.AutoCompactionMode, s.AutoCompactionRetention)
	switch {
	case errors.Is(err, etcd.ErrCompactionMode):
		return terminal.Wrong("auto-compaction-mode", s.AutoCompactionMode, "%v", err)
	case err != nil:
		return terminal.Wrong("auto-compaction-retention", s.AutoCompactionRetention, "with "+
			"--auto-compaction-mode=%s %v", s.AutoCompactionMode, err)
	}
	return nil
}

// configureBootstrap sets the founding members, or the members to join. Like etcd, it ignores invalid flags once the
// member has data, because they may have gone stale by then.
func (s *Command) configureBootstrap(cfg *instance.Config) error {
	err := s.bootstrap().Configure(&cfg.Member)
	if err == nil || !member.HasData(cfg.Dir) {
		return err
	}
	cfg.Member.Founders = nil
	cfg.Warnings = append(cfg.Warnings, "ignored because the data directory lists the members: "+err.Error())
	return nil
}

func (s *Command) bootstrap() instance.Bootstrap {
	return instance.Bootstrap{Name: s.Name, InitialCluster: s.InitialCluster, Join: s.Join,
		Existing: s.InitialClusterState == "existing"}
}
