package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/history"
	"althing/history/txn"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// listCalls is how many transactions use one set of lists.
const listCalls = 80

// EtcdLists checks that multi-key transactions and range reads are strictly serializable. Its transactions append to
// lists with compare-and-swap, and read other lists, so that the history shows all their dependencies.
type EtcdLists struct {
	cluster *rig.Cluster
	period  time.Duration
	history *etcdHistory
	next    atomic.Int64
}

// NewEtcdLists returns the workload. Its clients send a burst of requests in each period.
func NewEtcdLists(c *rig.Cluster, period time.Duration) *EtcdLists {
	return &EtcdLists{cluster: c, period: period, history: newEtcdHistory(c, "etcd-list-append.jsonl")}
}

// A listPair is the prefix of two lists, which one range read returns.
type listPair string

func (p listPair) keys() []string { return []string{string(p) + "0", string(p) + "1"} }

// listValues are the lists that a transaction has read, by key.
type listValues map[string]*mvccpb.KeyValue

func (v listValues) add(kvs []*mvccpb.KeyValue) {
	for _, kv := range kvs {
		v[string(kv.Key)] = kv
	}
}

// reads returns the actions that read some pairs. Without values, they are those of an invocation.
func (v listValues) reads(pairs []listPair) (actions [][]any) {
	for _, p := range pairs {
		for _, key := range p.keys() {
			actions = append(actions, []any{"r", key, strings.Fields(string(v[key].GetValue()))})
		}
	}
	return actions
}

func getPairs(pairs []listPair) (ops []clientv3.Op) {
	for _, p := range pairs {
		ops = append(ops, clientv3.OpGet(string(p), clientv3.WithPrefix()))
	}
	return ops
}

func valuesOfTxn(response *clientv3.TxnResponse) listValues {
	values := listValues{}
	for _, r := range response.Responses {
		values.add(r.GetResponseRange().GetKvs())
	}
	return values
}

// Run implements rig.Workload.
func (l *EtcdLists) Run(ctx context.Context) {
	etcdBursts(ctx, l.cluster, "lists", 4, l.period, func(ctx context.Context, c etcdSession, r *rng.Source) {
		generation := l.history.generation(listCalls)
		pairs := pickPairs(r, generation)
		if values := l.read(ctx, c, pairs); values != nil && r.Below(2) == 0 {
			l.append(ctx, c, r, pairs, values, pickPairs(r, generation))
		}
	})
}

// listPairs returns the pairs of a generation. Their first letters put them into different ranges of a sharded cluster.
func listPairs(generation int) (pairs []listPair) {
	for _, letter := range "cjw" {
		pairs = append(pairs, listPair(fmt.Sprintf("%c/list/%d/", letter, generation)))
	}
	return pairs
}

// pickPairs returns one or two pairs.
func pickPairs(r *rng.Source, generation int) []listPair {
	all := listPairs(generation)
	return slices.Compact([]listPair{rng.Pick(r, all), rng.Pick(r, all)})
}

// read returns nil if the request fails.
func (l *EtcdLists) read(ctx context.Context, c etcdSession, pairs []listPair) listValues {
	values := listValues{}
	call := l.history.invoke(c, "txn", "", values.reads(pairs))
	op := clientv3.OpTxn(nil, getPairs(pairs), nil)
	if len(pairs) == 1 {
		op = getPairs(pairs)[0]
	}
	response, err := c.Do(ctx, op)
	if err != nil {
		call.unknown(err)
		return nil
	}
	var revision int64
	if get := response.Get(); get != nil {
		values.add(get.Kvs)
		revision = get.Header.Revision
	} else {
		values, revision = valuesOfTxn(response.Txn()), response.Txn().Header.Revision
	}
	call.complete("ok", values.reads(pairs), revision, false)
	for key, kv := range values {
		if n := len(strings.Fields(string(kv.Value))); kv.Version != int64(n) || kv.ModRevision > revision {
			l.cluster.Failf("at revision %d, %s has %d elements in %s: %v", revision, c.machine, n, key, kv)
		}
	}
	return values
}

// append extends one list of each pair unless it has changed since it was read, and then reads other pairs.
func (l *EtcdLists) append(
	ctx context.Context, c etcdSession, r *rng.Source, pairs []listPair, old listValues, others []listPair,
) {
	var unchanged []clientv3.Cmp
	var ops []clientv3.Op
	var appends [][]any
	for _, p := range pairs {
		key, element := rng.Pick(r, p.keys()), fmt.Sprint(l.next.Add(1))
		unchanged = append(unchanged, rng.Pick(r, []clientv3.Cmp{
			clientv3.Compare(clientv3.ModRevision(key), "=", old[key].GetModRevision()),
			clientv3.Compare(clientv3.Version(key), "<", old[key].GetVersion()+1)}))
		ops = append(ops, clientv3.OpPut(key, string(old[key].GetValue())+" "+element))
		appends = append(appends, []any{"append", key, element})
	}
	call := l.history.invoke(c, "txn", "", slices.Concat(appends, listValues{}.reads(others)))
	response, err := c.Txn(ctx).If(unchanged...).Then(append(ops, getPairs(others)...)...).Commit()
	switch {
	case err != nil:
		call.unknown(err)
	case response.Succeeded:
		l.cluster.Reach("etcd: transaction committed")
		call.complete("ok", slices.Concat(appends, valuesOfTxn(response).reads(others)), response.Header.Revision, true)
	default:
		l.cluster.Reach("etcd: transaction conflict")
		call.complete("fail", nil, response.Header.Revision, false)
	}
}

// Check implements rig.Workload. It first reads all lists, which shows any append that was lost.
func (l *EtcdLists) Check(ctx context.Context) error {
	r := l.cluster.Random("final lists")
	for generation := range l.history.generation(listCalls) + 1 {
		if err := l.cluster.Retry(ctx, func(ctx context.Context) error {
			c, err := connectEtcd(l.cluster, 0, r)
			if err == nil && l.read(ctx, c, listPairs(generation)) == nil {
				err = fmt.Errorf("the final read at %s failed: see %s", c.machine, l.history.name)
			}
			return err
		}); err != nil {
			return err
		}
	}
	all := txn.Collector{Model: txn.ListAppend}
	if err := l.history.replay(all.Add); err != nil {
		return err
	}
	report := txn.Check(all.Txns(), txn.ListAppend, txn.StrictSerializable, 0)
	if report.Verdict == history.OK {
		return nil
	}
	return fmt.Errorf("not strictly serializable: %s %s %q; run althing check --model list-append "+
		"--consistency strict-serializable %s", report.Anomaly, report.Reason, txn.Tell(all.Txns(), report.Cycle),
		l.history.name)
}
