package load

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// next returns the operation that the workload asks for next.
func (w *worker) next() operation {
	switch o := &w.g.o; o.Workload {
	case Get, GetSerializable:
		return opGet
	case Mixed:
		if w.rand.Float64() < o.Reads {
			return opGet
		}
	case Txn:
		return opTxn
	case Range:
		return opRange
	case Lease:
		return opLease
	}
	return opPut
}

// do tries an operation on the n-th key once.
func (w *worker) do(ctx context.Context, op operation, n int) (err error) {
	switch {
	case op == opTxn:
		return w.update(ctx, n)
	case op == opLease:
		return w.lease(ctx, w.g.key(n))
	case op == opRange:
		first := max(0, min(n, w.g.o.Keys-RangeKeys))
		_, err = w.client.Get(ctx, w.g.key(first), clientv3.WithRange(w.g.key(first+RangeKeys)))
	case op == opPut:
		_, err = w.client.Put(ctx, w.g.key(n), string(w.value))
	case w.g.o.Workload == GetSerializable:
		_, err = w.client.Get(ctx, w.g.key(n), clientv3.WithSerializable())
	default:
		_, err = w.client.Get(ctx, w.g.key(n))
	}
	return err
}

// update writes a key unless it has changed since any client saw it last; then it reads the key.
func (w *worker) update(ctx context.Context, n int) error {
	key, seen := w.g.key(n), &w.g.revisions[n]
	r, err := w.client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", seen.Load())).
		Then(clientv3.OpPut(key, string(w.value))).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return err
	}
	if r.Succeeded {
		seen.Store(r.Header.Revision)
	} else if found := r.Responses[0].GetResponseRange().GetKvs(); len(found) > 0 {
		seen.Store(found[0].ModRevision)
	} else {
		seen.Store(0)
	}
	return nil
}

// leaseSeconds is how long a lease stays that a failed operation leaves behind.
const leaseSeconds = 60

// lease goes through the life of a lease with one key.
func (w *worker) lease(ctx context.Context, key string) error {
	granted, err := w.client.Grant(ctx, leaseSeconds)
	if err != nil {
		return err
	}
	if _, err := w.client.Put(ctx, key, string(w.value), clientv3.WithLease(granted.ID)); err != nil {
		return err
	}
	if _, err := w.client.KeepAliveOnce(ctx, granted.ID); err != nil {
		return err
	}
	_, err = w.client.Revoke(ctx, granted.ID)
	return err
}
