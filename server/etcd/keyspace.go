package etcd

import (
	"context"
	"errors"
	"sync"
	"time"

	"althing/server/kv"
)

// A Keyspace holds the keys of a cluster: in the store of its single group, or sharded into ranges. Members, users,
// leases and alarms are in the store either way. Any goroutine may call its methods.
type Keyspace interface {
	// Write commits a command that has passed the gate, and returns its result or an error that clients know. Cmd is
	// the encoding of c.
	Write(ctx context.Context, c kv.Command, cmd []byte) (*kv.Result, error)
	// WaitReadable returns once Read and Scan are linearizable, or once they may serve a serializable read.
	WaitReadable(ctx context.Context, serializable bool) error
	// Read executes a valid *kv.Range or read-only *kv.Txn.
	Read(ctx context.Context, op kv.Op) (kv.Reply, error)
	// Scan opens an iterator over a range. It returns kv.ErrSharded if no single store has the keys: use Read then.
	Scan(q *kv.Range) (*kv.Scan, error)
	// LeaseKeys returns the keys that are attached to a lease, in ascending order.
	LeaseKeys(ctx context.Context, lease int64) ([][]byte, error)
	// WaitMetadata returns once the users, alarms and compaction revision in the store are recent enough to decide
	// about the keys that were read so far.
	WaitMetadata(ctx context.Context) error

	// StartPut starts a put of the fast path, or returns false to leave it to the handler. It must not block.
	StartPut(*putCall) bool
	// StartGet starts a get of the fast path. It must not block.
	StartGet(getCall)

	// Revision returns the latest revision that this member knows of.
	Revision() int64
	// WatchRevision returns the revision after which a new watch starts.
	WatchRevision(ctx context.Context) (int64, error)
	// Events returns the source of events for one watch stream.
	Events() eventSource
	// Changes returns the changes of all keys from one revision on, up to another or a size limit, and the revision to
	// ask for next. It fails with kv.ErrCompacted if they are gone.
	Changes(ctx context.Context, from, to int64) (cs []kv.Change, next int64, err error)

	// CheckRaise returns an error if Raise could stop a member that is down now.
	CheckRaise() error
	// Raise skips all revisions up to the given one, and compacts there.
	Raise(ctx context.Context, revision int64) (*kv.Result, error)
	// WaitCompacted waits until this member has removed the versions that a compaction at revision gave up.
	WaitCompacted(ctx context.Context, revision int64) error

	// Hash returns the hash of all keys as of a revision, or errNoHash if members hold different keys.
	Hash(revision int64) (kv.Hash, error)
	// Backup returns a consistent view of the whole cluster.
	Backup(ctx context.Context) (*kv.Backup, error)
	// InUse returns the bytes that count against the quota of this member.
	InUse() int64
	// EachStore calls f with each store of this member, and returns the first error.
	EachStore(f func(*kv.Store) error) error
}

// An eventSource is where a watch stream gets its events.
type eventSource struct {
	reader  eventReader
	history *kv.Store       // has all events in one order; nil if they come from several ranges
	moved   <-chan struct{} // is closed when the reader will deliver no more events; nil if that never happens
}

// sizeOf returns the size of the files of this member's stores, and how much of that is in use.
func sizeOf(keys Keyspace) (total, inUse int64) {
	_ = keys.EachStore(func(store *kv.Store) error { // The callback never fails.
		t, u := store.Size()
		total, inUse = total+t, inUse+u
		return nil
	})
	return total, inUse
}

// A keyspaceRouter is the Keyspace that the handlers see, and the only code that asks whether the cluster is sharded.
// A cluster may be sharded at any time, but never the other way round. So a call that the single group could not
// complete is continued on the ranges, once.
type keyspaceRouter struct {
	*replica
	single  *singleKeyspace
	sharded *shardedKeyspace
}

// current returns the keyspace that has the keys now. It reads the state that the store publishes atomically, rather
// than a copy, which would lag behind the log entry or the snapshot that shards the store.
func (k *keyspaceRouter) current() Keyspace {
	if k.Store.Sharded() {
		return k.sharded
	}
	return k.single
}

// run feeds the watches and, once the cluster is sharded, moves them to the ranges and maintains the metadata lease.
func (k *keyspaceRouter) run() {
	var feeding sync.WaitGroup
	feeding.Go(func() { k.single.hub.Run(k.life) })
	for k.Ranges != nil && !k.Store.Sharded() && pause(k.life, shardingPoll) {
	}
	if k.Store.Sharded() {
		close(k.single.moved)
		k.sharded.lease.run()
	}
	<-k.life.Done()
	feeding.Wait()
	k.sharded.hubs.Wait()
}

// shardingPoll is how long an idle watch stream may take to notice that the cluster was sharded.
const shardingPoll = 100 * time.Millisecond

// watchBacklog covers both keyspaces, because streams of the single group outlast it briefly.
func (k *keyspaceRouter) watchBacklog() (watchers, events int) {
	watchers, events = k.single.hub.Behind()
	w, e := k.sharded.hubs.Behind()
	return watchers + w, events + e
}

func (k *keyspaceRouter) Write(ctx context.Context, c kv.Command, cmd []byte) (*kv.Result, error) {
	if k.Store.Sharded() {
		return k.sharded.Write(ctx, c, cmd)
	}
	r, err := k.single.Write(ctx, c, cmd)
	if k.Store.Sharded() { // The command may be in the log before or after the entry that sharded the store.
		return k.sharded.complete(ctx, c, r, err)
	}
	return r, err
}

// Read always asks the store first, because only the store can tell atomically with the read that it has the keys.
func (k *keyspaceRouter) Read(ctx context.Context, op kv.Op) (kv.Reply, error) {
	reply, err := k.single.Read(ctx, op)
	if errors.Is(err, kv.ErrSharded) {
		return k.sharded.Read(ctx, op)
	}
	return reply, err
}

func (k *keyspaceRouter) Changes(ctx context.Context, from, to int64) ([]kv.Change, int64, error) {
	cs, next, err := k.single.Changes(ctx, from, to)
	if errors.Is(err, kv.ErrSharded) {
		return k.sharded.Changes(ctx, from, to)
	}
	return cs, next, err
}

func (k *keyspaceRouter) Raise(ctx context.Context, revision int64) (*kv.Result, error) {
	if !k.Store.Sharded() {
		if r, err := k.single.Raise(ctx, revision); !k.Store.Sharded() {
			return r, err
		}
	}
	return k.sharded.Raise(ctx, revision)
}

// Backup looks at the mode after it has opened the store's backup, which lacks the keys if sharding came first.
func (k *keyspaceRouter) Backup(ctx context.Context) (*kv.Backup, error) {
	b, err := k.single.Backup(ctx)
	if err != nil || !k.Store.Sharded() {
		return b, err
	}
	if err := b.Close(); err != nil {
		return nil, err
	}
	return k.sharded.Backup(ctx)
}

func (k *keyspaceRouter) WaitReadable(ctx context.Context, serializable bool) error {
	return k.current().WaitReadable(ctx, serializable)
}

func (k *keyspaceRouter) LeaseKeys(ctx context.Context, lease int64) ([][]byte, error) {
	return k.current().LeaseKeys(ctx, lease)
}

func (k *keyspaceRouter) WatchRevision(ctx context.Context) (int64, error) {
	return k.current().WatchRevision(ctx)
}

func (k *keyspaceRouter) WaitCompacted(ctx context.Context, revision int64) error {
	return k.current().WaitCompacted(ctx, revision)
}

func (k *keyspaceRouter) Scan(q *kv.Range) (*kv.Scan, error) { return k.current().Scan(q) }
func (k *keyspaceRouter) WaitMetadata(ctx context.Context) error {
	return k.current().WaitMetadata(ctx)
}
func (k *keyspaceRouter) StartPut(p *putCall) bool                { return k.current().StartPut(p) }
func (k *keyspaceRouter) StartGet(g getCall)                      { k.current().StartGet(g) }
func (k *keyspaceRouter) Revision() int64                         { return k.current().Revision() }
func (k *keyspaceRouter) Events() eventSource                     { return k.current().Events() }
func (k *keyspaceRouter) CheckRaise() error                       { return k.current().CheckRaise() }
func (k *keyspaceRouter) Hash(revision int64) (kv.Hash, error)    { return k.current().Hash(revision) }
func (k *keyspaceRouter) InUse() int64                            { return k.current().InUse() }
func (k *keyspaceRouter) EachStore(f func(*kv.Store) error) error { return k.current().EachStore(f) }
