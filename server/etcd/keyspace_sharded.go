package etcd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"althing/process"
	"althing/server/etcd/watchhub"
	"althing/server/kv"
)

// Ranges holds the keys of a sharded cluster: see package ranges. Members, users, leases and alarms stay in the store
// of the meta group. Any goroutine may call its methods, once the cluster is sharded.
type Ranges interface {
	watchhub.Ranges
	// Write and Read execute a valid operation, and call done once, within their own time limit. Done must not block.
	Write(op kv.Op, done func(*kv.Result))
	Read(op kv.Op, done func(*kv.Result))
	// Present returns a revision that has passed, and is at least that of every write that was acknowledged.
	Present(context.Context) (int64, error)
	// Raise skips all revisions up to the given one.
	Raise(ctx context.Context, revision int64) error
	LeaseKeys(context.Context, kv.LeaseSpans) ([][]byte, error)
	// Keys calls f with each key as of a revision.
	Keys(ctx context.Context, revision int64, f func(*kv.KeyValue) error) error
	// Compacted returns a revision at which all ranges are compacted.
	Compacted() int64
	// Bytes returns what the replicas on this member have in use, and the total of one replica of each range.
	Bytes() (here, all int64)
	// Stores returns the stores of the replicas on this member. Any may be closed meanwhile.
	Stores() []*kv.Store
}

// rangePoll is how often a call checks whether the ranges have done what it waits for.
const rangePoll = 2 * time.Millisecond

// A writeChecker authorizes writes that bypass the meta group's log, and so the checks that its store makes.
type writeChecker interface {
	checkRangeWrite(ctx context.Context, c kv.Command) error
	allowsRangePut(p *kv.Put) bool
}

// shardedKeyspace is the Keyspace of a cluster whose keys are in ranges.
type shardedKeyspace struct {
	*replica
	checks writeChecker
	lease  *metadataLease
	hubs   *watchhub.Hubs
}

func newShardedKeyspace(r *replica, checks writeChecker) *shardedKeyspace {
	return &shardedKeyspace{
		replica: r, checks: checks, lease: newMetadataLease(r), hubs: watchhub.NewHubs(r.life, r.Ranges),
	}
}

func (k *shardedKeyspace) Write(ctx context.Context, c kv.Command, cmd []byte) (r *kv.Result, err error) {
	switch grant, isGrant := c.(*kv.LeaseGrant); {
	case needsRanges(c):
		err = errSharded // The store would say the same.
	case isGrant && k.Ranges.Hull(kv.SpanOf(nil, nil)).Open:
		r, err = k.grantInOnlyRange(ctx, grant.ID, withIdentity(ctx, c, cmd))
	default:
		r, err = k.commit(ctx, withIdentity(ctx, c, cmd))
	}
	return k.complete(ctx, c, r, err)
}

// needsRanges reports whether the store of the meta group cannot execute a command by itself.
func needsRanges(c kv.Command) bool {
	switch c.(type) {
	case kv.Op, *kv.Compact, *kv.LeaseRevoke:
		return true
	}
	return false
}

// complete does the ranges' part of a command, given the meta group's result.
func (k *shardedKeyspace) complete(ctx context.Context, c kv.Command, r *kv.Result, err error) (*kv.Result, error) {
	if err == errSharded {
		switch c := c.(type) {
		case kv.Op:
			if err := k.checks.checkRangeWrite(ctx, c); err != nil {
				return nil, err
			}
			return await(ctx, k.Ranges.Write, c)
		case *kv.Compact:
			r, err = k.compact(ctx, c.Revision)
		case *kv.LeaseRevoke:
			if err = k.checks.checkRangeWrite(ctx, c); err == nil {
				r, err = k.commit(ctx, kv.Encode(k.Store.AsRoot(c)))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	switch c := c.(type) {
	case kv.Op: // It was applied before the cluster was sharded.
		return r, nil
	case *kv.LeaseRevoke:
		err = k.awaitRevoked(ctx, c.IDs)
	case *kv.Compact, *kv.ChangeAuth:
		err = k.lease.propagate(ctx)
	case *kv.SetAlarm:
		_ = k.lease.propagate(ctx) // The member that raises an alarm waits only briefly, and must learn that it did.
	}
	return &kv.Result{Index: r.Index, Revision: k.Revision(), Reply: r.Reply}, err
}

// await runs an asynchronous operation of the ranges, and waits for its result.
func await(ctx context.Context, do func(kv.Op, func(*kv.Result)), op kv.Op) (*kv.Result, error) {
	done := make(chan *kv.Result, 1)
	do(op, func(r *kv.Result) { done <- r })
	select {
	case r := <-done:
		return r, clientError(ctx, r.Err)
	case <-ctx.Done():
		return nil, clientError(ctx, ctx.Err())
	}
}

// grantInOnlyRange grants a lease in a cluster with a single range. All keys of the lease will be in that range, so the
// meta group registers the span in the same batch, and the first put need not wait for a log entry of its own.
func (k *shardedKeyspace) grantInOnlyRange(ctx context.Context, id int64, grant []byte) (*kv.Result, error) {
	bounded, cancel := k.withTimeout(ctx)
	defer cancel()
	var v any
	var err error
	var both sync.WaitGroup
	both.Add(2)
	k.Group.Submit(bounded, process.Command, grant, func(result any, failed error) {
		v, err = result, failed
		both.Done()
	})
	k.Group.Submit(bounded, process.Command, kv.Encode(&kv.RegisterLeaseSpan{IDs: []int64{id}, Span: kv.AllKeys}),
		func(any, error) { both.Done() }) // If it fails, the first put registers the span.
	both.Wait()
	return resultOf(ctx, v, err)
}

// awaitRevoked waits until the keys of revoked leases are deleted, and this member knows the revision of that.
func (k *shardedKeyspace) awaitRevoked(ctx context.Context, leases []int64) error {
	bounded, cancel := k.withTimeout(ctx)
	defer cancel()
	for _, id := range leases {
		for gone := k.Store.Gone(id); gone != nil; gone = k.Store.Gone(id) {
			select {
			case <-gone:
			case <-bounded.Done():
				return clientError(ctx, bounded.Err())
			}
		}
	}
	_, err := k.WatchRevision(ctx)
	return err
}

// compact records a compaction in the meta group, which the range leaders follow.
func (k *shardedKeyspace) compact(ctx context.Context, revision int64) (*kv.Result, error) {
	present, err := k.WatchRevision(ctx)
	if err != nil {
		return nil, err
	}
	if revision > present {
		return nil, clientError(ctx, kv.ErrFutureRev)
	}
	if k.HasChangeFeed && !pause(ctx, shardedCompactionDelay) {
		return nil, clientError(ctx, ctx.Err())
	}
	return k.commit(ctx, kv.Encode(&kv.Trim{Revision: revision}))
}

// WaitReadable need not wait, because the ranges order their own reads.
func (k *shardedKeyspace) WaitReadable(context.Context, bool) error { return nil }

// Read needs current metadata twice: before the read for the compaction revision, and after it for the permissions,
// which the authorizer checks again.
func (k *shardedKeyspace) Read(ctx context.Context, op kv.Op) (kv.Reply, error) {
	if err := k.lease.wait(ctx); err != nil {
		return nil, err
	}
	r, err := await(ctx, k.Ranges.Read, op)
	if err != nil {
		return nil, err
	}
	return r.Reply, k.lease.wait(ctx)
}

func (k *shardedKeyspace) Scan(*kv.Range) (*kv.Scan, error) { return nil, kv.ErrSharded }

func (k *shardedKeyspace) LeaseKeys(ctx context.Context, lease int64) ([][]byte, error) {
	if err := k.barrier(ctx); err != nil { // Another member may just have attached the first key of a range.
		return nil, err
	}
	if spans, ok := k.Store.LeaseSpans(lease); ok {
		return k.Ranges.LeaseKeys(ctx, spans)
	}
	return nil, nil
}

func (k *shardedKeyspace) WaitMetadata(ctx context.Context) error { return k.lease.wait(ctx) }

func (k *shardedKeyspace) StartPut(p *putCall) bool {
	if !k.lease.valid() || !k.checks.allowsRangePut(&p.op) { // The checks are only as good as the lease.
		return false
	}
	k.Ranges.Write(&p.op, func(r *kv.Result) { p.finish(r, clientError(p.call.Context(), r.Err)) })
	return true
}

func (k *shardedKeyspace) StartGet(g getCall) {
	k.Ranges.Read(&kv.Range{Key: bytes.Clone(g.key)}, func(r *kv.Result) {
		switch reply, _ := r.Reply.(*kv.RangeReply); {
		case r.Err != nil:
			g.fail(clientError(g.call.Context(), r.Err))
		case !k.lease.valid() || !g.stillAllowed():
			g.fallBack(false)
		case len(reply.KVs) == 0:
			g.answer(&kv.KeyValue{}, r.Revision)
		default:
			g.answer(&reply.KVs[0], r.Revision)
		}
	})
}

func (k *shardedKeyspace) Revision() int64 {
	current, _ := k.Store.Revisions()
	return max(current, k.Ranges.Known())
}

func (k *shardedKeyspace) WatchRevision(ctx context.Context) (int64, error) {
	revision, err := k.Ranges.Present(ctx)
	return revision, clientError(ctx, err)
}

func (k *shardedKeyspace) Events() eventSource {
	return eventSource{reader: k.hubs.NewReaders(k.WatchBytes)}
}

func (k *shardedKeyspace) Changes(ctx context.Context, from, to int64) ([]kv.Change, int64, error) {
	return k.Ranges.Source(ctx, kv.AllKeys, false).Events(from, to, changeBatchBytes)
}

// CheckRaise never fails, because ranges raise the revision with commands that release 0.2 knows.
func (k *shardedKeyspace) CheckRaise() error { return nil }

func (k *shardedKeyspace) Raise(ctx context.Context, revision int64) (*kv.Result, error) {
	if err := k.Ranges.Raise(ctx, revision); err != nil {
		return nil, clientError(ctx, err)
	}
	compact := &kv.Compact{Revision: revision}
	return k.Write(ctx, compact, kv.Encode(compact))
}

func (k *shardedKeyspace) WaitCompacted(ctx context.Context, revision int64) error {
	for k.Ranges.Compacted() < revision {
		if !pause(ctx, rangePoll) {
			return ctx.Err()
		}
	}
	return k.EachStore(func(store *kv.Store) error {
		// A replica may lag or be removed, so this waits briefly for what it has applied, and then checks again.
		for p := store.RangeState(); p.RangeDescriptor != nil; p = store.RangeState() {
			short, cancel := context.WithTimeout(ctx, upkeepInterval)
			err := store.WaitSwept(short, min(revision, p.Compacted))
			if cancel(); err == nil || ctx.Err() != nil {
				return err
			}
		}
		return nil
	})
}

func (k *shardedKeyspace) Hash(int64) (kv.Hash, error) { return kv.Hash{}, errNoHash }

// Backup returns the keys as of one revision and without history. The revisions of ranges have gaps, so a
// single-group cluster could not be restored from their history.
func (k *shardedKeyspace) Backup(ctx context.Context) (*kv.Backup, error) {
	revision, err := k.WatchRevision(ctx)
	if err = cmp.Or(err, k.barrier(ctx)); err != nil {
		return nil, err
	}
	b, err := k.Store.Backup()
	if err != nil {
		return nil, err
	}
	b.Revision, b.Compacted = revision, revision
	_, b.Bytes = k.Ranges.Bytes()
	leases := make(map[int64]bool)
	for _, l := range b.Leases {
		leases[l.ID] = true
	}
	b.Keys = func(add func(*kv.KeyValue) error) error {
		return k.Ranges.Keys(ctx, revision, func(x *kv.KeyValue) error {
			if x.Lease != 0 && !leases[x.Lease] { // It has expired since, and must expire after a restore too.
				leases[x.Lease], b.Leases = true, append(b.Leases, kv.Lease{ID: x.Lease, TTL: 1})
			}
			return add(x)
		})
	}
	return b, nil
}

func (k *shardedKeyspace) InUse() int64 {
	here, _ := k.Ranges.Bytes()
	return here
}

func (k *shardedKeyspace) EachStore(f func(*kv.Store) error) error {
	err := f(k.Store)
	for _, store := range k.Ranges.Stores() {
		if failed := f(store); !errors.Is(failed, kv.ErrClosed) { // A closed replica has left this member.
			err = cmp.Or(err, failed)
		}
	}
	return err
}
