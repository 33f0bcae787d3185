package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const ledgerPrefix = "ledger/"

// A Ledger puts each of its keys once through the etcd API. Every acknowledged key must be there in the end, and no
// key may have been put twice. Some values are large, so that WAL segments and memtables fill up.
type Ledger struct {
	cluster *rig.Cluster
	// Pause is the mean time between two puts of one client.
	Pause time.Duration

	mu           sync.Mutex
	next         int
	acknowledged []Write
}

// A Write is an acknowledged put.
type Write struct {
	Key      string
	Size     int
	Revision int64
}

// NewLedger returns the workload.
func NewLedger(c *rig.Cluster) *Ledger { return &Ledger{cluster: c, Pause: 400 * time.Millisecond} }

// clients runs n clients until ctx ends. Each calls step, with the cluster's RequestTimeout, after a random pause. The
// end of ctx does not cancel a step.
func clients(ctx context.Context, c *rig.Cluster, name string, n int, pause time.Duration,
	step func(ctx context.Context, client int, r *rng.Source)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			for r := c.Random(fmt.Sprint(name, i)); rig.Sleep(ctx, r.Around(pause)); {
				request, cancel := context.WithTimeout(context.Background(), c.RequestTimeout())
				step(request, i, r)
				cancel()
			}
		})
	}
	all.Wait()
}

// Run implements rig.Workload.
func (l *Ledger) Run(ctx context.Context) {
	clients(ctx, l.cluster, "ledger", 3, l.Pause, func(ctx context.Context, _ int, r *rng.Source) {
		_ = l.Put(ctx, l.cluster.Pick(r), strings.Repeat("v", r.Scale(1, 32<<10))) // Faults make requests fail.
	})
}

// Probe implements rig.Prober.
func (l *Ledger) Probe(ctx context.Context, m *rig.Machine) error { return l.Put(ctx, m, "v") }

// Put writes a value under a new key, through a member.
func (l *Ledger) Put(ctx context.Context, m *rig.Machine, value string) error {
	client, err := l.cluster.Etcd(m)
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.next++
	// The letter spreads consecutive puts over the key space, and so over the ranges of a sharded cluster.
	key := fmt.Sprintf("%s%c%d", ledgerPrefix, 'a'+l.next*7%26, l.next)
	l.mu.Unlock()
	r, err := client.Put(ctx, key, value)
	if err != nil {
		return err
	}
	w := Write{key, len(value), r.Header.Revision}
	if facts := l.cluster.Protocol.Facts; facts.Loses && !facts.Seals {
		if err := l.awaitSettled(ctx, w); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged = append(l.acknowledged, w)
	return nil
}

// awaitSettled waits until a majority has applied a write. Asynchronous replication may undo it before that, but not
// afterwards.
func (l *Ledger) awaitSettled(ctx context.Context, w Write) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	machines := l.cluster.Machines()
	applied := make(chan struct{}, len(machines))
	for _, m := range machines {
		go func() {
			for rig.Sleep(ctx, l.cluster.Heartbeat) {
				client, err := l.cluster.Etcd(m)
				if err != nil {
					continue
				}
				r, err := client.Get(ctx, w.Key, clientv3.WithSerializable(), clientv3.WithKeysOnly())
				if err == nil && len(r.Kvs) == 1 && r.Kvs[0].ModRevision == w.Revision {
					applied <- struct{}{}
					return
				}
			}
		}()
	}
	for range len(machines)/2 + 1 {
		select {
		case <-applied:
		case <-ctx.Done():
			return fmt.Errorf("no majority has applied %s: %w", w.Key, ctx.Err())
		}
	}
	return nil
}

// Acknowledged returns the writes that have been acknowledged so far.
func (l *Ledger) Acknowledged() []Write {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acknowledged)
}

// Check implements rig.Workload.
func (l *Ledger) Check(ctx context.Context) error {
	writes := l.Acknowledged()
	if len(writes) == 0 {
		return fmt.Errorf("no put of the ledger was acknowledged")
	}
	for _, m := range l.cluster.Machines() {
		if err := l.Verify(ctx, m, writes); err != nil {
			return err
		}
	}
	return nil
}

// Verify checks that a linearizable read at a member shows some writes, each applied once. It reports a lost write with
// Failf, because a rollback may explain that.
func (l *Ledger) Verify(ctx context.Context, m *rig.Machine, writes []Write) error {
	var all *clientv3.GetResponse
	if err := l.cluster.Retry(ctx, func(ctx context.Context) error {
		client, err := l.cluster.EtcdAt(m.ClientURL())
		if err == nil {
			all, err = client.Get(ctx, ledgerPrefix, clientv3.WithPrefix())
		}
		return err
	}); err != nil {
		return fmt.Errorf("read the ledger at %s: %w", m, err)
	}
	found := make(map[string]Write)
	for _, kv := range all.Kvs {
		if kv.Version != 1 {
			return fmt.Errorf("one put of %s was applied %d times at %s", kv.Key, kv.Version, m)
		}
		found[string(kv.Key)] = Write{string(kv.Key), len(kv.Value), kv.ModRevision}
	}
	for _, w := range writes {
		if found[w.Key] != w {
			l.cluster.Failf("the acknowledged write %+v is lost: %s has %+v", w, m, found[w.Key])
			break
		}
	}
	return nil
}
