package etcd

import (
	"context"

	"althing/process"
	"althing/server/etcd/watchhub"
	"althing/server/kv"
)

// singleKeyspace is the Keyspace of a cluster whose one group has all keys. Once the cluster is sharded, the store
// rejects its reads and writes, and keyspaceRouter continues them.
type singleKeyspace struct {
	*replica
	hub   *watchhub.Hub
	gets  *getBatcher
	moved chan struct{} // is closed soon after the cluster is sharded
}

func newSingleKeyspace(r *replica) *singleKeyspace {
	return &singleKeyspace{
		replica: r, hub: watchhub.NewHub(r.Store), gets: &getBatcher{replica: r}, moved: make(chan struct{}),
	}
}

func (k *singleKeyspace) Write(ctx context.Context, c kv.Command, cmd []byte) (*kv.Result, error) {
	return k.commit(ctx, withIdentity(ctx, c, cmd))
}

func (k *singleKeyspace) WaitReadable(ctx context.Context, serializable bool) error {
	if serializable {
		return k.waitRecovered(ctx)
	}
	return k.barrier(ctx)
}

func (k *singleKeyspace) Read(_ context.Context, op kv.Op) (kv.Reply, error) {
	if t, ok := op.(*kv.Txn); ok {
		return k.Store.Txn(t)
	}
	return k.Store.Range(op.(*kv.Range))
}

func (k *singleKeyspace) Scan(q *kv.Range) (*kv.Scan, error) { return k.Store.Scan(q) }

func (k *singleKeyspace) LeaseKeys(_ context.Context, lease int64) ([][]byte, error) {
	return k.Store.LeaseKeys(lease)
}

// WaitMetadata need not wait, because keys and metadata are in the same log.
func (k *singleKeyspace) WaitMetadata(context.Context) error { return nil }

// StartPut answers from the goroutine that applies the log.
func (k *singleKeyspace) StartPut(p *putCall) bool {
	bounded, cancel := k.withTimeout(p.call.Context())
	k.Group.Submit(bounded, process.Command, kv.Encode(&p.op), func(v any, err error) {
		cancel()
		if r, err := resultOf(p.call.Context(), v, err); err == errSharded {
			p.fallBack()
		} else {
			p.finish(r, err)
		}
	})
	return true
}

func (k *singleKeyspace) StartGet(g getCall) {
	if g.serializable {
		g.answerFromMemory(k.Store)
	} else {
		k.gets.add(g)
	}
}

func (k *singleKeyspace) Revision() int64 {
	current, _ := k.Store.Revisions()
	return current
}

func (k *singleKeyspace) WatchRevision(context.Context) (int64, error) { return k.Revision(), nil }

func (k *singleKeyspace) Events() eventSource {
	return eventSource{reader: k.hub.NewReader(k.WatchBytes), history: k.Store, moved: k.moved}
}

// changeBatchBytes is about how much one call of Changes returns.
const changeBatchBytes = 1 << 20

func (k *singleKeyspace) Changes(_ context.Context, from, to int64) ([]kv.Change, int64, error) {
	return k.Store.RecentEvents(from, to, changeBatchBytes)
}

func (k *singleKeyspace) CheckRaise() error { return k.requireVersionsKnown() }

func (k *singleKeyspace) Raise(ctx context.Context, revision int64) (*kv.Result, error) {
	return k.commit(ctx, kv.Encode(&kv.Raise{Revision: revision}))
}

func (k *singleKeyspace) WaitCompacted(ctx context.Context, revision int64) error {
	return k.Store.WaitSwept(ctx, revision)
}

func (k *singleKeyspace) Hash(revision int64) (kv.Hash, error)       { return k.Store.HashKV(revision) }
func (k *singleKeyspace) Backup(context.Context) (*kv.Backup, error) { return k.Store.Backup() }
func (k *singleKeyspace) InUse() int64                               { return k.Store.InUse() }
func (k *singleKeyspace) EachStore(f func(*kv.Store) error) error    { return f(k.Store) }
