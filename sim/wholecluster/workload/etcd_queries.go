package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// tableKeys is the number of keys in a queryTable.
const tableKeys = 5

// errWrongAnswer marks an error as a violation. Any other error is a request that has failed.
var errWrongAnswer = errors.New("wrong answer")

func wrongAnswer(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errWrongAnswer, fmt.Sprintf(format, args...))
}

// EtcdQueries checks the options of requests, the JSON gateway and the limits. Each round writes a small table that no
// other client touches, and compares answers from any member with a model of it.
type EtcdQueries struct {
	cluster *rig.Cluster
	period  time.Duration
	limits  etcd.Limits
	next    atomic.Int64
}

// NewEtcdQueries returns the workload for members with these limits. It runs about one round in three periods.
func NewEtcdQueries(c *rig.Cluster, period time.Duration, limits etcd.Limits) *EtcdQueries {
	return &EtcdQueries{cluster: c, period: period, limits: limits}
}

// A queryTable is the model of the keys with a prefix.
type queryTable struct {
	*EtcdQueries
	random *rng.Source
	prefix string
	rows   []*mvccpb.KeyValue // in the order of their keys
	// first has the rows as of the revision that created them, and last is the revision of the latest change.
	first []*mvccpb.KeyValue
	last  int64
}

// A tableQuery sends requests to one machine.
type tableQuery func(*queryTable, context.Context, etcdSession) error

var tableQueries = []tableQuery{
	(*queryTable).rangeOptions, (*queryTable).rangeOptions, (*queryTable).rangeStream, (*queryTable).nestedTxn,
	(*queryTable).filteredWatch, (*queryTable).invalidRequests, (*queryTable).jsonRange, (*queryTable).jsonWatch,
}

// Run implements rig.Workload.
func (w *EtcdQueries) Run(ctx context.Context) {
	for r := w.cluster.Random("queries"); rig.Sleep(ctx, r.Around(3*w.period)); {
		t := w.newTable(r)
		steps := []tableQuery{(*queryTable).create, (*queryTable).update}
		for range 4 {
			steps = append(steps, rng.Pick(r, tableQueries))
		}
		if err := t.run(ctx, append(steps, (*queryTable).drop)); errors.Is(err, errWrongAnswer) {
			w.cluster.Failf("%v", err)
		}
	}
}

// Check implements rig.Workload. Without faults, each query must succeed.
func (w *EtcdQueries) Check(ctx context.Context) error {
	r := w.cluster.Random("last queries")
	for _, query := range tableQueries {
		for {
			err := w.newTable(r).run(ctx, []tableQuery{(*queryTable).create, (*queryTable).update, query})
			if err == nil {
				break
			}
			if errors.Is(err, errWrongAnswer) || !rig.Sleep(ctx, w.period) {
				return err
			}
		}
	}
	return nil
}

func (w *EtcdQueries) newTable(r *rng.Source) *queryTable {
	return &queryTable{EtcdQueries: w, random: r, prefix: fmt.Sprintf("%c/table/%d/", 'a'+r.Below(26), w.next.Add(1))}
}

// run stops at the first error, after which the model may be out of date.
func (t *queryTable) run(ctx context.Context, steps []tableQuery) error {
	for _, step := range steps {
		c, err := connectEtcd(t.cluster, 0, t.random)
		if err == nil {
			request, cancel := context.WithTimeout(ctx, t.cluster.RequestTimeout())
			err = step(t, request, c)
			cancel()
		}
		if err != nil {
			return fmt.Errorf("query %s at %s: %w", t.prefix, c.machine, err)
		}
	}
	t.cluster.Reach("etcd: queries answered")
	return nil
}

func (t *queryTable) key(i int) string { return fmt.Sprint(t.prefix, i) }

func (t *queryTable) create(ctx context.Context, c etcdSession) error {
	var puts []clientv3.Op
	for i := range tableKeys {
		t.rows = append(t.rows, &mvccpb.KeyValue{Key: []byte(t.key(i)), Value: fmt.Append(nil, t.random.Below(100), i)})
		puts = append(puts, clientv3.OpPut(t.key(i), string(t.rows[i].Value)))
	}
	response, err := c.Txn(ctx).Then(puts...).Commit()
	if err != nil {
		return err
	}
	t.last = response.Header.Revision
	for _, row := range t.rows {
		row.CreateRevision, row.ModRevision, row.Version = t.last, t.last, 1
	}
	t.first = slices.Clone(t.rows)
	return nil
}

// update touches one key, and keeps its value.
func (t *queryTable) update(ctx context.Context, c etcdSession) error {
	i := t.random.Below(tableKeys)
	response, err := c.Put(ctx, t.key(i), "", clientv3.WithIgnoreValue(), clientv3.WithIgnoreLease(),
		clientv3.WithPrevKV())
	if errors.Is(err, rpctypes.ErrKeyNotFound) {
		return wrongAnswer("%s does not exist", t.key(i))
	}
	if err != nil {
		return err
	}
	old := t.rows[i]
	t.last = response.Header.Revision
	t.rows[i] = &mvccpb.KeyValue{Key: old.Key, Value: old.Value, CreateRevision: old.CreateRevision,
		ModRevision: t.last, Version: 2}
	return sameRows("the previous key", []*mvccpb.KeyValue{response.PrevKv}, []*mvccpb.KeyValue{old})
}

func (t *queryTable) drop(ctx context.Context, c etcdSession) error {
	response, err := c.Delete(ctx, t.prefix, clientv3.WithPrefix(), clientv3.WithPrevKV())
	if err != nil {
		return err
	}
	return sameRows("the deleted keys", response.PrevKvs, t.rows)
}

func sameRows(what string, got, want []*mvccpb.KeyValue) error {
	if !slices.EqualFunc(got, want, func(a, b *mvccpb.KeyValue) bool {
		return string(a.GetKey()) == string(b.GetKey()) && sameVersion(a, b)
	}) {
		return wrongAnswer("%s: got %v, expected %v", what, got, want)
	}
	return nil
}

// rangeOptions combines a past revision, a filter, an order and a limit.
func (t *queryTable) rangeOptions(ctx context.Context, c etcdSession) error {
	r, want := t.random, slices.Clone(t.rows)
	q := &pb.RangeRequest{Key: []byte(t.prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(t.prefix)),
		Limit: int64(r.Below(tableKeys + 2)), CountOnly: r.Below(6) == 0}
	if r.Below(3) == 0 {
		q.Revision, want = t.first[0].ModRevision, slices.Clone(t.first)
	}
	switch r.Below(4) {
	case 0:
		q.MinModRevision = t.last
		want = slices.DeleteFunc(want, func(kv *mvccpb.KeyValue) bool { return kv.ModRevision < t.last })
	case 1:
		q.MaxModRevision, q.MaxCreateRevision = t.last-1, t.last
		want = slices.DeleteFunc(want, func(kv *mvccpb.KeyValue) bool { return kv.ModRevision >= t.last })
	}
	if r.Below(2) == 0 {
		q.SortTarget, q.SortOrder = pb.RangeRequest_VALUE, pb.RangeRequest_ASCEND
		slices.SortFunc(want, func(a, b *mvccpb.KeyValue) int { return cmp.Compare(string(a.Value), string(b.Value)) })
	}
	if r.Below(2) == 0 {
		q.SortOrder = pb.RangeRequest_DESCEND
		slices.Reverse(want)
	}
	if q.CountOnly {
		want = nil
	}
	more := q.Limit > 0 && int(q.Limit) < len(want)
	if more {
		want = want[:q.Limit]
	}
	got, err := clientv3.RetryKVClient(c.Client).Range(ctx, q)
	if err != nil {
		return err
	}
	if got.Count != tableKeys || got.More != more {
		return wrongAnswer("%v: count %d and more %t, expected %d and %t", q, got.Count, got.More, tableKeys, more)
	}
	return sameRows(q.String(), got.Kvs, want)
}

// rangeStream asks the member itself, because a proxy has no such method.
func (t *queryTable) rangeStream(ctx context.Context, c etcdSession) error {
	client, err := t.cluster.EtcdAt(c.machine.ClientURL())
	if err != nil {
		return err
	}
	stream, err := client.GetStream(ctx, t.prefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	got, err := clientv3.GetStreamToGetResponse(stream)
	if err != nil {
		return err
	}
	return sameRows("the stream", got.Kvs, t.rows)
}

// nestedTxn compares a whole range. Not all keys have version 1, and all were created at one revision.
func (t *queryTable) nestedTxn(ctx context.Context, c etcdSession) error {
	inner := clientv3.OpTxn(
		[]clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(t.prefix), "=", t.first[0].ModRevision).WithPrefix(),
			clientv3.Compare(clientv3.LeaseValue(t.key(0)), "=", clientv3.NoLease),
			clientv3.Compare(clientv3.Value(t.key(1)), "!=", "")},
		[]clientv3.Op{clientv3.OpGet(t.prefix, clientv3.WithPrefix())}, []clientv3.Op{clientv3.OpDelete(t.key(0))})
	response, err := c.Txn(ctx).If(clientv3.Compare(clientv3.Version(t.prefix), "=", 1).WithPrefix()).
		Then(clientv3.OpDelete(t.key(1))).Else(inner).Commit()
	if err != nil {
		return err
	}
	if response.Succeeded || !response.Responses[0].GetResponseTxn().GetSucceeded() {
		return wrongAnswer("a nested transaction took the wrong branch: %v", response)
	}
	read := response.Responses[0].GetResponseTxn().Responses[0].GetResponseRange()
	return sameRows("the nested read", read.Kvs, t.rows)
}

// filteredWatch watches a key that is put and deleted, without the put.
func (t *queryTable) filteredWatch(ctx context.Context, c etcdSession) error {
	key := strings.TrimSuffix(t.prefix, "/") + "-filtered"
	put, err := c.Put(ctx, key, "")
	if err != nil {
		return err
	}
	deleted, err := c.Delete(ctx, key)
	if err != nil {
		return err
	}
	response, open := <-c.Watch(ctx, key, clientv3.WithRev(put.Header.Revision), clientv3.WithFilterPut())
	if err := response.Err(); err != nil || !open {
		return errors.Join(errors.New("the watch has ended"), err)
	}
	e := response.Events
	if len(e) != 1 || e[0].Type != mvccpb.DELETE || e[0].Kv.ModRevision != deleted.Header.Revision {
		return wrongAnswer("a watch without puts has %v, expected the deletion at %d", e, deleted.Header.Revision)
	}
	return nil
}

// invalidRequests sends requests that a member must refuse.
func (t *queryTable) invalidRequests(ctx context.Context, c etcdSession) error {
	client, err := t.cluster.EtcdAt(c.machine.ClientURL())
	if err != nil {
		return err
	}
	key := t.key(tableKeys)
	put, get := clientv3.OpPut(key, ""), clientv3.OpGet(key)
	for _, invalid := range []struct {
		op   clientv3.Op
		want error
	}{
		{clientv3.OpTxn(nil, slices.Repeat([]clientv3.Op{get}, t.limits.TxnOps+1), nil), rpctypes.ErrTooManyOps},
		{clientv3.OpPut(key, strings.Repeat("v", t.limits.RequestBytes+1)), rpctypes.ErrRequestTooLarge},
		{clientv3.OpTxn(nil, []clientv3.Op{put, put}, nil), rpctypes.ErrDuplicateKey},
		{clientv3.OpPut("", ""), rpctypes.ErrEmptyKey},
		{clientv3.OpPut(key, "", clientv3.WithIgnoreValue()), rpctypes.ErrKeyNotFound},
		{clientv3.OpPut(key, "", clientv3.WithLease(1)), rpctypes.ErrLeaseNotFound},
		{clientv3.OpGet(key, clientv3.WithRev(1<<63-1)), rpctypes.ErrFutureRev},
	} {
		switch _, err := client.Do(ctx, invalid.op); {
		case err == nil:
			return wrongAnswer("a request succeeded, expected %q", invalid.want)
		case !errors.Is(err, invalid.want):
			return fmt.Errorf("expected %q: %w", invalid.want, err)
		}
	}
	return nil
}
