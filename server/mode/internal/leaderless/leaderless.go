// Package leaderless has what the modes dynamo and consortium share. Their members run two protocols: a replicated log
// holds the members, users and buckets, and a leaderless store holds the data. So the data need no leader, and
// everything else works as in any cluster.
package leaderless

import (
	"cmp"
	"context"
	"time"

	"althing/process"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/node/recorddb"
)

const (
	// Group is the number of the leaderless store in the node, beside kv.MetaGroup.
	Group = 2
	// defaultCacheBytes is the size of the node's record cache, and also of the database's block cache.
	defaultCacheBytes = 64 << 20
	// minMemTableBytes is the smallest write buffer of the database.
	minMemTableBytes = 4 << 20
)

// Storage is a member's storage for a leaderless store. The node closes it.
type Storage struct {
	host       *deploy.Host
	cacheBytes int64
	db         *recorddb.DB // nil: the records are in memory
	damage     string       // what the node found while it opened

	// Spans divide the records of a process.Rebuilder; see recorddb.Salvage.
	Spans []process.Range
	// Stepped is node.LeaderlessOptions.Stepped.
	Stepped func(process.Process, []process.Effect)
}

// NewStorage returns storage that is not open yet. A cacheBytes of 0 selects the default.
func NewStorage(h *deploy.Host, cacheBytes int64) *Storage {
	return &Storage{host: h, cacheBytes: cmp.Or(cacheBytes, defaultCacheBytes)}
}

// Open adds the leaderless store to the options of a node. It runs p, with config and the member's timeouts.
func (s *Storage) Open(o *node.Options, p process.Protocol, config process.Config) error {
	h := s.host
	config.Election = process.Span{Min: h.Election / 2, Max: h.Election}
	store := node.LeaderlessOptions{Protocol: p, CacheBytes: s.cacheBytes, Config: config, Stepped: s.Stepped}
	if h.Founding || h.Self.Identity().JustRestored() { // Restored members found an empty store.
		store.Group = h.Store.State().Group
	}
	if process.Keeps(h.Protocol) {
		files := recorddb.Options{Dir: h.Dir.Join(deploy.DataDir), FS: deploy.EngineFS(h.FS), Log: h.Log,
			CacheBytes: s.cacheBytes, MemTableBytes: int(min(h.Space.Unit(), max(minMemTableBytes, s.cacheBytes/4)))}
		var err error
		if process.Rebuilds(p) {
			store.Rebuild, err = s.openRepairable(files)
		} else {
			s.db, err = recorddb.Open(files)
		}
		if err != nil {
			return err
		}
		store.Records = s.db
		h.Space.Watch(deploy.DataDir)
	}
	o.Leaderless = map[uint32]node.LeaderlessOptions{Group: store}
	return nil
}

// Close closes the database, which a node that failed to open has left open.
func (s *Storage) Close() error {
	if s.db == nil {
		return nil
	}
	return s.db.Close()
}

// AllowDeadlines makes earlier releases refuse the database.
func (s *Storage) AllowDeadlines() error {
	if s.db == nil {
		return nil
	}
	return s.db.AllowDeadlines()
}

// Watch stops the member if the database fails before ctx ends.
func (s *Storage) Watch(ctx context.Context) {
	if s.db == nil {
		return
	}
	select {
	case <-s.db.Failed():
		s.host.Fail(s.db.Err())
	case <-ctx.Done():
	}
}

// CountRequests returns a function that counts a request to the store like one to the log, so that the dashboard shows
// its throughput and latency.
func CountRequests(h *deploy.Host) func(process.Kind, time.Duration) {
	return func(kind process.Kind, took time.Duration) { h.CountRequest(kind, took, nil) }
}
