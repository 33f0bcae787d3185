package etcd

import (
	"context"
	"time"

	"althing/server/kv"
)

const (
	// singlePollInterval keeps a reader within the changes that the store has in memory, at any write rate.
	singlePollInterval = 50 * time.Millisecond
	// shardedPollInterval is longer, because each poll costs a round in every range.
	shardedPollInterval = 200 * time.Millisecond
	// shardedCompactionDelay lets the reader of a change feed pass a revision before it is compacted. A single group
	// needs no delay, because it keeps its recent changes in memory.
	shardedCompactionDelay = 5 * shardedPollInterval
)

// A ChangeFeed gives continuous backup the changes of the whole cluster, in the same way in every mode.
type ChangeFeed struct{ s *Server }

// ChangeFeed returns the server's feed. It must have only one reader.
func (s *Server) ChangeFeed() ChangeFeed { return ChangeFeed{s} }

// Barrier returns once this member has all writes that were acknowledged before the call.
func (f ChangeFeed) Barrier(ctx context.Context) error { return f.s.backend.barrier(ctx) }

// Revision returns a revision up to which Changes is complete, and Metadata has all leases that keys refer to.
func (f ChangeFeed) Revision(ctx context.Context) (int64, error) {
	revision, err := f.s.keys.WatchRevision(ctx)
	if err == nil && f.s.Store.Sharded() {
		err = f.Barrier(ctx)
	}
	return revision, err
}

// PollInterval returns how often the reader should call Revision.
func (f ChangeFeed) PollInterval() time.Duration {
	if f.s.Store.Sharded() {
		return shardedPollInterval
	}
	return singlePollInterval
}

// Changes is [Keyspace.Changes].
func (f ChangeFeed) Changes(ctx context.Context, from, to int64) (cs []kv.Change, next int64, err error) {
	return f.s.keys.Changes(ctx, from, to)
}

// Backup is [Server.Backup].
func (f ChangeFeed) Backup(ctx context.Context, name string) (revision int64, err error) {
	return f.s.Backup(ctx, name)
}
