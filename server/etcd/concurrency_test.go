package etcd_test

import (
	"bytes"
	"context"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd"
	"althing/server/etcd/concurrency/queuepb"
)

// lease grants a lease that outlives the test.
func lease(t *testing.T, c *clientv3.Client) int64 {
	t.Helper()
	return int64(must[*clientv3.LeaseGrantResponse](t)(c.Grant(testContext(t), 600)).ID)
}

// ask has f answered in the background.
func ask[T any](f func() (T, error)) <-chan result[T] {
	c := make(chan result[T], 1)
	go func() {
		v, err := f()
		c <- result[T]{v, err}
	}()
	return c
}

type result[T any] struct {
	value T
	err   error
}

// refused checks that err has etcd's code and text.
func refused(t *testing.T, what string, err error, text string) {
	t.Helper()
	if s := status.Convert(err); s.Code() != codes.Unknown || s.Message() != text {
		t.Errorf("%s: %v, want Unknown: %s", what, err, text)
	}
}

// TestLock: one holds the lock at a time, in order, also together with clients of etcd's own library.
func TestLock(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	client, ctx := c.dial(c.follower()), testContext(t)
	api := queuepb.NewLockClient(client.ActiveConnection())
	lock := func(ctx context.Context, lease int64) <-chan result[*queuepb.LockResponse] {
		return ask(func() (*queuepb.LockResponse, error) {
			return api.Lock(ctx, &queuepb.LockRequest{Name: []byte("l"), Lease: lease})
		})
	}
	waiting := func(n int64) {
		t.Helper()
		c.until("the queue has grown", func() bool { return get(t, client, "l/", clientv3.WithPrefix()).Count == n })
	}
	first := <-lock(ctx, 0)
	if first.err != nil || !bytes.HasPrefix(first.value.GetKey(), []byte("l/")) {
		t.Fatalf("lock: %v, %v", first.value, first.err)
	}
	kv := get(t, client, string(first.value.GetKey())).Kvs[0]
	if ttl, err := client.TimeToLive(ctx, clientv3.LeaseID(kv.Lease)); err != nil || ttl.GrantedTTL != 60 {
		t.Errorf("the lease of a client that brought none: %v, %v", ttl, err)
	}

	ends, gives, patient := lease(t, client), lease(t, client), lease(t, client)
	expired := lock(ctx, ends)
	waiting(2)
	short, giveUp := context.WithCancel(ctx)
	gone := lock(short, gives)
	waiting(3)
	last := lock(ctx, patient)
	waiting(4)

	must[*clientv3.LeaseRevokeResponse](t)(client.Revoke(ctx, clientv3.LeaseID(ends)))
	refused(t, "the lease of one who waits ends", (<-expired).err, "mutex: session is expired")
	giveUp()
	if err := (<-gone).err; status.Code(err) != codes.Canceled {
		t.Errorf("a client that gave up: %v", err)
	}
	waiting(2)
	must[*queuepb.UnlockResponse](t)(api.Unlock(ctx, &queuepb.UnlockRequest{Key: first.value.GetKey()}))
	second := <-last
	if second.err != nil || second.value.GetHeader().GetRevision() <= first.value.GetHeader().GetRevision() {
		t.Fatalf("the next lock: %v, %v", second.value, second.err)
	}
	if again := <-lock(ctx, patient); again.err != nil || !bytes.Equal(again.value.GetKey(), second.value.GetKey()) {
		t.Errorf("the same lease again: %v, %v", again.value, again.err)
	}

	session := must[*concurrency.Session](t)(concurrency.NewSession(client))
	mutex := concurrency.NewMutex(session, "l")
	theirs := ask(func() (struct{}, error) { return struct{}{}, mutex.Lock(ctx) })
	waiting(2)
	must[*clientv3.LeaseRevokeResponse](t)(client.Revoke(ctx, clientv3.LeaseID(patient)))
	if err := (<-theirs).err; err != nil {
		t.Errorf("lock by etcd's library: %v", err)
	}

	refused(t, "a lease that there is not", (<-lock(ctx, 77)).err, "etcdserver: requested lease not found")
	_, err := api.Unlock(ctx, &queuepb.UnlockRequest{})
	refused(t, "unlock of no key", err, "etcdserver: key is not provided")
}

// TestElection: clients lead one after the other, and an observer sees each value of each leader.
func TestElection(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	client, ctx := c.dial(c.follower()), testContext(t)
	api := queuepb.NewElectionClient(client.ActiveConnection())
	name := []byte("e")
	_, err := api.Leader(ctx, &queuepb.LeaderRequest{Name: name})
	refused(t, "no leader", err, "election: no leader")
	_, err = api.Proclaim(ctx, &queuepb.ProclaimRequest{})
	refused(t, "proclaim without a key", err, `"leader" field must be provided`)
	_, err = api.Resign(ctx, &queuepb.ResignRequest{})
	refused(t, "resign without a key", err, `"leader" field must be provided`)

	observer := must[queuepb.Election_ObserveClient](t)(api.Observe(ctx, &queuepb.LeaderRequest{Name: name}))
	observe := func(value string) {
		t.Helper()
		if r := must[*queuepb.LeaderResponse](t)(observer.Recv()); string(r.GetKv().GetValue()) != value {
			t.Errorf("observed %v, want %s", r, value)
		}
	}
	campaign := func(value string, lease int64) <-chan result[*queuepb.CampaignResponse] {
		return ask(func() (*queuepb.CampaignResponse, error) {
			return api.Campaign(ctx, &queuepb.CampaignRequest{Name: name, Value: []byte(value), Lease: lease})
		})
	}
	proclaim := func(value string, key *queuepb.LeaderKey) error {
		_, err := api.Proclaim(ctx, &queuepb.ProclaimRequest{Leader: key, Value: []byte(value)})
		return err
	}
	own, ends, next := lease(t, client), lease(t, client), lease(t, client)
	one := <-campaign("one", own)
	if one.err != nil || one.value.GetLeader().GetLease() != own {
		t.Fatalf("campaign: %v, %v", one.value, one.err)
	}
	observe("one")
	ended := campaign("never", ends)
	c.until("it waits", func() bool { return get(t, client, "e/", clientv3.WithPrefix()).Count == 2 })
	two := campaign("two", next)
	c.until("it waits", func() bool { return get(t, client, "e/", clientv3.WithPrefix()).Count == 3 })
	must[*clientv3.LeaseRevokeResponse](t)(client.Revoke(ctx, clientv3.LeaseID(ends)))
	refused(t, "the lease of a candidate ends", (<-ended).err, "election: not leader")

	if err := proclaim("still one", one.value.GetLeader()); err != nil {
		t.Error(err)
	}
	observe("still one")
	if again := <-campaign("one again", own); again.err != nil ||
		!bytes.Equal(again.value.GetLeader().GetKey(), one.value.GetLeader().GetKey()) {
		t.Errorf("the leader campaigns again: %v, %v", again.value, again.err)
	}
	observe("one again")
	must[*queuepb.ResignResponse](t)(api.Resign(ctx, &queuepb.ResignRequest{Leader: one.value.GetLeader()}))
	observe("two")
	if r := <-two; r.err != nil || r.value.GetLeader().GetRev() <= one.value.GetLeader().GetRev() {
		t.Errorf("the next leader: %v, %v", r.value, r.err)
	}
	refused(t, "proclaim by one who resigned", proclaim("x", one.value.GetLeader()), "election: not leader")
	l := must[*queuepb.LeaderResponse](t)(api.Leader(ctx, &queuepb.LeaderRequest{Name: name}))
	if string(l.GetKv().GetValue()) != "two" {
		t.Errorf("the leader is %v", l)
	}
}
