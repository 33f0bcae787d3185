package workload

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/history"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const (
	// registerCalls is how many requests use one register. Each write of unknown outcome may double the search.
	registerCalls = 30
	// registerSteps bounds the search of the checker, which has no clock in virtual time.
	registerSteps = 50_000_000
)

// EtcdRegisters checks that gets, puts, deletes and compare-and-swap of single keys are linearizable. Plain gets and
// puts take the server's fast path.
type EtcdRegisters struct {
	cluster *rig.Cluster
	period  time.Duration
	history *etcdHistory
	last    atomic.Int64 // the value of the latest write
}

// NewEtcdRegisters returns the workload. Its clients send a burst of requests in each period.
func NewEtcdRegisters(c *rig.Cluster, period time.Duration) *EtcdRegisters {
	return &EtcdRegisters{cluster: c, period: period, history: newEtcdHistory(c, "etcd-kv.jsonl")}
}

// Run implements rig.Workload.
func (w *EtcdRegisters) Run(ctx context.Context) {
	etcdBursts(ctx, w.cluster, "registers", 3, w.period, func(ctx context.Context, c etcdSession, r *rng.Source) {
		generation := w.history.generation(registerCalls)
		key := fmt.Sprintf("%c/register/%d/", 'a'+generation*7%26, generation)
		switch r.Below(8) {
		case 0, 1:
			w.put(ctx, c, key)
		case 2:
			w.swap(ctx, c, key)
		case 3:
			w.delete(ctx, c, key)
		case 4, 5:
			w.get(ctx, c, key)
		default:
			w.get(ctx, c, key, clientv3.WithPrefix())
		}
	})
}

func (w *EtcdRegisters) get(ctx context.Context, c etcdSession, key string, options ...clientv3.OpOption) {
	call := w.history.invoke(c, "get", key, nil)
	response, err := c.Get(ctx, key, options...)
	switch {
	case err != nil:
		call.unknown(err)
	case len(response.Kvs) == 0:
		call.complete("ok", "", response.Header.Revision, false)
	default:
		call.complete("ok", string(response.Kvs[0].Value), response.Header.Revision, false)
	}
}

func (w *EtcdRegisters) put(ctx context.Context, c etcdSession, key string) {
	value := fmt.Sprint(w.last.Add(1))
	call := w.history.invoke(c, "put", key, value)
	if response, err := c.Put(ctx, key, value); err != nil {
		call.unknown(err)
	} else {
		call.complete("ok", value, response.Header.Revision, true)
	}
}

// delete is recorded as a put of the empty value, which a key has at first.
func (w *EtcdRegisters) delete(ctx context.Context, c etcdSession, key string) {
	call := w.history.invoke(c, "put", key, "")
	if response, err := c.Delete(ctx, key); err != nil {
		call.unknown(err)
	} else {
		call.complete("ok", "", response.Header.Revision, response.Deleted > 0)
	}
}

// swap expects the value of the latest write, which other clients may have replaced or deleted.
func (w *EtcdRegisters) swap(ctx context.Context, c etcdSession, key string) {
	n := w.last.Add(1)
	old, value := fmt.Sprint(n-1), fmt.Sprint(n)
	call := w.history.invoke(c, "cas", key, []string{old, value})
	response, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Value(key), "=", old)).
		Then(clientv3.OpPut(key, value)).Commit()
	if err != nil {
		call.unknown(err)
	} else {
		call.complete("ok", response.Succeeded, response.Header.Revision, response.Succeeded)
	}
}

// Check implements rig.Workload.
func (w *EtcdRegisters) Check(context.Context) error {
	all := history.Collector{Model: history.KV}
	if err := w.history.replay(all.Add); err != nil {
		return err
	}
	switch verdict, key := history.LinearizableIn(all.Ops(), registerSteps); verdict {
	case history.OK:
		return nil
	case history.Unknown:
		return fmt.Errorf("no verdict on %s in %s within %d steps", key, w.history.name, registerSteps)
	default:
		return fmt.Errorf("%s is not linearizable; run althing check --model kv --consistency linearizable %s",
			key, w.history.name)
	}
}
