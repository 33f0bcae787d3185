package workload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"althing/server/etcd/concurrency/queuepb"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const (
	// lockName is one queue for all four recipes, which use the same keys.
	lockName = "l/lock"
	// fenceKey has the fencing token of the last holder: the revision at which it joined the queue.
	fenceKey = "u/fence"
	lockTTL  = 3
)

// EtcdLocks checks that locks and elections are mutually exclusive, those of clientv3 as well as the server's. A
// holder's lease may expire at any time, so exclusion is by revision: while its key exists, no older one does.
type EtcdLocks struct {
	cluster *rig.Cluster
	period  time.Duration
}

// NewEtcdLocks returns the workload. Each of its clients queues up about once in two periods.
func NewEtcdLocks(c *rig.Cluster, period time.Duration) *EtcdLocks { return &EtcdLocks{c, period} }

// A lockRecipe waits until a session is first in the queue, and returns its key there.
type lockRecipe func(ctx context.Context, c etcdSession, s *concurrency.Session) (key string, release func(), _ error)

var lockRecipes = []lockRecipe{clientLock, clientElection, serverLock, serverElection}

// The recipes ignore errors of a release, because the lease then expires.

func clientLock(ctx context.Context, _ etcdSession, s *concurrency.Session) (string, func(), error) {
	m := concurrency.NewMutex(s, lockName)
	err := m.Lock(ctx)
	return m.Key(), func() { _ = m.Unlock(ctx) }, err
}

func clientElection(ctx context.Context, _ etcdSession, s *concurrency.Session) (string, func(), error) {
	e := concurrency.NewElection(s, lockName)
	err := e.Campaign(ctx, "candidate")
	return e.Key(), func() { _ = e.Resign(ctx) }, err
}

func serverLock(ctx context.Context, c etcdSession, s *concurrency.Session) (string, func(), error) {
	service := queuepb.NewLockClient(c.ActiveConnection())
	held, err := service.Lock(ctx, &queuepb.LockRequest{Name: []byte(lockName), Lease: int64(s.Lease())})
	release := func() { _, _ = service.Unlock(ctx, &queuepb.UnlockRequest{Key: held.Key}) }
	return string(held.GetKey()), release, err
}

// serverElection also proclaims a value. If the leader's key is still its own, that must have the value.
func serverElection(ctx context.Context, c etcdSession, s *concurrency.Session) (string, func(), error) {
	service, name := queuepb.NewElectionClient(c.ActiveConnection()), []byte(lockName)
	won, err := service.Campaign(ctx, &queuepb.CampaignRequest{Name: name, Lease: int64(s.Lease())})
	if err != nil {
		return "", nil, err
	}
	key := string(won.Leader.Key)
	if _, err := service.Proclaim(ctx, &queuepb.ProclaimRequest{Leader: won.Leader, Value: []byte(key)}); err != nil {
		return "", nil, err
	}
	leader, err := service.Leader(ctx, &queuepb.LeaderRequest{Name: name})
	if kv := leader.GetKv(); err == nil && (kv.CreateRevision < won.Leader.Rev ||
		kv.CreateRevision == won.Leader.Rev && string(kv.Value) != key) {
		err = fmt.Errorf("%w: %s has won and proclaimed, but the leader is %v", errNotExclusive, key, kv)
	}
	return key, func() { _, _ = service.Resign(ctx, &queuepb.ResignRequest{Leader: won.Leader}) }, err
}

var errNotExclusive = errors.New("the lock is not exclusive")

// Run implements rig.Workload.
func (w *EtcdLocks) Run(ctx context.Context) {
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() {
			for r := w.cluster.Random(fmt.Sprint("locks", i)); rig.Sleep(ctx, r.Around(2*w.period)); {
				bounded, cancel := context.WithTimeout(ctx, w.cluster.RequestTimeout())
				_ = w.hold(bounded, r) // Faults make requests fail.
				cancel()
			}
		})
	}
	all.Wait()
}

// hold takes the lock with any recipe, and writes under its protection. Sometimes it leaves the release to the lease.
func (w *EtcdLocks) hold(ctx context.Context, r *rng.Source) (err error) {
	defer func() {
		if errors.Is(err, errNotExclusive) {
			w.cluster.Failf("%v", err)
		}
	}()
	c, err := connectEtcd(w.cluster, 0, r)
	if err != nil {
		return err
	}
	// The recipes clean up under their client's context, which for the shared client never ends.
	bounded := clientv3.NewCtxClient(ctx)
	bounded.KV, bounded.Lease, bounded.Watcher = c.KV, c.Lease, c.Watcher
	session, err := concurrency.NewSession(bounded, concurrency.WithTTL(lockTTL))
	if err != nil {
		return err
	}
	defer session.Orphan()
	key, release, err := rng.Pick(r, lockRecipes)(ctx, c, session)
	if err != nil {
		return err
	}
	if err := w.fence(ctx, c, key); err != nil {
		return err
	}
	if rig.Sleep(ctx, r.Around(w.period/2)) && r.Below(8) > 0 {
		release()
	}
	return nil
}

// fence writes a holder's token, unless its key has expired.
func (w *EtcdLocks) fence(ctx context.Context, c etcdSession, key string) error {
	own, err := c.Get(ctx, key)
	if err != nil {
		return err
	}
	if len(own.Kvs) == 0 {
		return fmt.Errorf("%s has expired", key)
	}
	token := own.Kvs[0].CreateRevision
	response, err := c.Txn(ctx).If(clientv3.Compare(clientv3.CreateRevision(key), "=", token)).Then(
		clientv3.OpGet(lockName+"/", clientv3.WithFirstCreate()...),
		clientv3.OpPut(fenceKey, fmt.Sprint(token), clientv3.WithPrevKV())).Commit()
	if err != nil {
		return err
	}
	if !response.Succeeded {
		return fmt.Errorf("%s has expired", key)
	}
	queue := response.Responses[0].GetResponseRange()
	// The first holder finds no token, which parses as 0.
	previous, _ := strconv.ParseInt(string(response.Responses[1].GetResponsePut().GetPrevKv().GetValue()), 10, 64)
	if len(queue.Kvs) != 1 || string(queue.Kvs[0].Key) != key || previous >= token {
		return fmt.Errorf("%w: at revision %d, %s has token %d after token %d, and the queue starts with %v",
			errNotExclusive, response.Header.Revision, key, token, previous, queue.Kvs)
	}
	w.cluster.Reach("etcd: lock held")
	if queue.Count > 1 {
		w.cluster.Reach("etcd: lock contended")
	}
	return nil
}

// Check implements rig.Workload. No earlier holder may block the lock forever.
func (w *EtcdLocks) Check(ctx context.Context) error {
	r := w.cluster.Random("last lock")
	return w.cluster.Retry(ctx, func(ctx context.Context) error { return w.hold(ctx, r) })
}
