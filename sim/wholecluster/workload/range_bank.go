package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// rangeAccounts are spread over the alphabet, and so over the initial ranges of a sharded cluster.
var rangeAccounts = []string{"b.account", "f.account", "j.account", "o.account", "s.account", "x.account"}

// A RangeBank moves money between accounts in different ranges. An absent account has a balance of 0, and balances may
// be negative. Every read must see a total of 0, and revisions must respect the order of real time across ranges.
type RangeBank struct {
	cluster *rig.Cluster

	mu        sync.Mutex
	committed int64            // the highest revision of an acknowledged transfer
	modified  map[string]int64 // the same for each account
}

// NewRangeBank returns the workload.
func NewRangeBank(c *rig.Cluster) *RangeBank {
	return &RangeBank{cluster: c, modified: make(map[string]int64)}
}

type rangeAccount struct {
	key      string
	balance  int
	revision int64
}

// Run implements rig.Workload.
func (b *RangeBank) Run(ctx context.Context) {
	clients(ctx, b.cluster, "range bank", 3, 500*time.Millisecond, func(ctx context.Context, _ int, r *rng.Source) {
		client, err := b.cluster.Etcd(b.cluster.Pick(r))
		if err != nil {
			return
		}
		if all, err := b.audit(ctx, client); err == nil {
			from := r.Below(len(all))
			b.transfer(ctx, client, all[from], all[(from+1+r.Below(len(all)-1))%len(all)], 1+r.Below(100))
		}
	})
}

// audit reads all accounts in one transaction, and checks them.
func (b *RangeBank) audit(ctx context.Context, client *clientv3.Client) ([]rangeAccount, error) {
	var gets []clientv3.Op
	var least []int64
	b.mu.Lock()
	for _, key := range rangeAccounts {
		gets, least = append(gets, clientv3.OpGet(key)), append(least, b.modified[key])
	}
	b.mu.Unlock()
	response, err := client.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		return nil, err
	}
	all, total := make([]rangeAccount, len(rangeAccounts)), 0
	for i, r := range response.Responses {
		a := &all[i]
		a.key = rangeAccounts[i]
		for _, kv := range r.GetResponseRange().Kvs {
			if a.balance, err = strconv.Atoi(string(kv.Value)); err != nil {
				b.cluster.Failf("%s has a value that nobody wrote: %q", a.key, kv.Value)
			}
			a.revision = kv.ModRevision
		}
		if total += a.balance; a.revision < least[i] {
			b.cluster.Failf("stale read: %+v, after a transfer at revision %d was acknowledged", *a, least[i])
		}
	}
	if total != 0 {
		b.cluster.Failf("a transfer is not atomic: the total at revision %d is %d: %+v", response.Header.Revision,
			total, all)
	}
	return all, nil
}

func (b *RangeBank) transfer(ctx context.Context, client *clientv3.Client, from, to rangeAccount, amount int) {
	b.mu.Lock()
	before := b.committed
	b.mu.Unlock()
	response, err := client.Txn(ctx).If(
		clientv3.Compare(clientv3.ModRevision(from.key), "=", from.revision),
		clientv3.Compare(clientv3.ModRevision(to.key), "=", to.revision),
	).Then(
		clientv3.OpPut(from.key, strconv.Itoa(from.balance-amount)),
		clientv3.OpPut(to.key, strconv.Itoa(to.balance+amount)),
	).Commit()
	if err != nil || !response.Succeeded {
		return
	}
	revision := response.Header.Revision
	if revision <= before {
		b.cluster.Failf("a transfer got revision %d, after one at %d was acknowledged", revision, before)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.committed = max(b.committed, revision)
	for _, key := range []string{from.key, to.key} {
		b.modified[key] = max(b.modified[key], revision)
	}
}

// Check implements rig.Workload. A transaction that was left prepared would block the reads.
func (b *RangeBank) Check(ctx context.Context) error {
	if b.committed == 0 {
		return errors.New("no transfer was acknowledged")
	}
	for _, m := range b.cluster.Machines() {
		if err := b.cluster.Retry(ctx, func(ctx context.Context) error {
			client, err := b.cluster.Etcd(m)
			if err == nil {
				_, err = b.audit(ctx, client)
			}
			return err
		}); err != nil {
			return fmt.Errorf("read the accounts at %s: %w", m, err)
		}
	}
	return nil
}
