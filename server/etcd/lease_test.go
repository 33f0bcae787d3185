package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"althing/server/etcd"
)

func TestLeases(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	client, ctx := c.dial(), testContext(t)
	api := pb.NewLeaseClient(client.ActiveConnection())
	grant := func(id, ttl int64) (*pb.LeaseGrantResponse, error) {
		return api.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
	}
	picked := must[*pb.LeaseGrantResponse](t)(grant(0, 100))
	if picked.ID <= 0 || picked.TTL != 100 || picked.Header.Revision != 1 {
		t.Fatalf("granted %v", picked)
	}
	short := must[*pb.LeaseGrantResponse](t)(grant(7, -3))
	if short.ID != 7 || short.TTL != 1 {
		t.Fatalf("too short a lease was granted as %v", short)
	}
	for _, x := range []struct {
		name string
		err  error
		want error
	}{
		{"twice", second(grant(7, 5)), rpctypes.ErrGRPCLeaseExist},
		{"too long", second(grant(8, 9_000_000_001)), rpctypes.ErrGRPCLeaseTTLTooLarge},
		{"revoke of none", second(api.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: 99})),
			rpctypes.ErrGRPCLeaseNotFound},
	} {
		if !sameError(x.err, x.want) {
			t.Errorf("%s: %v, want %v", x.name, x.err, x.want)
		}
	}
	long := must[*pb.LeaseGrantResponse](t)(grant(9, 9_000_000_000))
	ttl := must[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, clientv3.LeaseID(long.ID)))
	if ttl.TTL <= 0 || ttl.GrantedTTL != 9_000_000_000 {
		t.Errorf("the longest lease has %d of %d", ttl.TTL, ttl.GrantedTTL)
	}
	ttl = must[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, 12345))
	if ttl.TTL != -1 {
		t.Errorf("a lease that there is not has %d", ttl.TTL)
	}
	if _, err := client.KeepAliveOnce(ctx, 12345); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("keep alive of none: %v", err)
	}

	id := clientv3.LeaseID(picked.ID)
	for _, k := range []string{"b", "a", "c"} {
		put(t, client, k, "v", clientv3.WithLease(id)) // 2 to 4
	}
	put(t, client, "c", "v") // 5: detached
	rev := must[*clientv3.LeaseRevokeResponse](t)(client.Revoke(ctx, id)).Header.Revision
	r := get(t, client, "a", clientv3.WithFromKey())
	if values(r) != "c=v" || rev != 6 || r.Header.Revision != 6 {
		t.Errorf("after the revocation, at %d: %s", rev, values(r))
	}
	must[*clientv3.LeaseRevokeResponse](t)(client.Revoke(ctx, 7))
	all := must[*clientv3.LeaseLeasesResponse](t)(client.Leases(ctx))
	if len(all.Leases) != 1 || all.Leases[0].ID != clientv3.LeaseID(long.ID) {
		t.Errorf("leases %v", all.Leases)
	}
}

func second[T any](_ T, err error) error { return err }

// No lease ends before its time since the last renewal, whoever leads in
// between and whoever was asked; and every lease ends.
func TestLeaseEndsInItsTime(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, etcd.Limits{})
	leader := c.leader()
	ctx := testContext(t)
	there, here := c.dial(c.follower()), c.dial(leader)
	const ttl = 8
	lease := must[*clientv3.LeaseGrantResponse](t)(there.Grant(ctx, ttl)).ID
	put(t, there, "k", "v", clientv3.WithLease(lease))
	gone := there.Watch(ctx, "k", clientv3.WithFilterPut())
	c.until("some of its time to be over", func() bool {
		return must[*clientv3.LeaseTimeToLiveResponse](t)(here.TimeToLive(ctx, lease)).TTL < ttl-1
	})
	must[*clientv3.LeaseKeepAliveResponse](t)(there.KeepAliveOnce(ctx, lease))
	target := c.follower()
	must[*clientv3.MoveLeaderResponse](t)(here.MoveLeader(ctx, memberID(target)))
	renewed := time.Now()
	must[*clientv3.LeaseKeepAliveResponse](t)(here.KeepAliveOnce(ctx, lease))
	end := <-gone
	if err := end.Err(); err != nil {
		t.Fatal(err)
	}
	if d := time.Since(renewed); d < ttl*time.Second {
		t.Fatalf("the lease of %ds ended %v after its renewal", ttl, d)
	}
	if _, err := here.KeepAliveOnce(ctx, lease); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Fatalf("after the end: %v", err)
	}
}

// The recipes of the client library: one holder at a time, across members.
func TestRecipes(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	c.leader()
	ctx := testContext(t)
	holders, steps := 0, 0
	var mu sync.Mutex
	var wg sync.WaitGroup
	for id := range c.members {
		client := c.dial(id)
		wg.Go(func() {
			s, err := concurrency.NewSession(client, concurrency.WithTTL(10))
			if err != nil {
				t.Error(err)
				return
			}
			defer s.Close()
			m := concurrency.NewMutex(s, "/lock")
			for range 4 {
				if err := m.Lock(ctx); err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				holders++
				alone := holders == 1
				steps++
				mu.Unlock()
				if !alone {
					t.Error("two hold the lock")
				}
				mu.Lock()
				holders--
				mu.Unlock()
				if err := m.Unlock(ctx); err != nil {
					t.Error(err)
				}
			}
			e := concurrency.NewElection(s, "/lead")
			name := fmt.Sprint(id)
			if err := e.Campaign(ctx, name); err != nil {
				t.Error(err)
				return
			}
			r, err := e.Leader(ctx)
			if err != nil || string(r.Kvs[0].Value) != name {
				t.Errorf("%s was elected, but %v leads: %v", name, r, err)
			}
			if err := e.Resign(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if steps != 12 {
		t.Errorf("the lock was held %d times", steps)
	}
}

// A keep-alive stream serves many leases, and ends with its client's wish.
func TestKeepAliveStream(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	client, ctx := c.dial(), testContext(t)
	var ids []clientv3.LeaseID
	for range 20 {
		ids = append(ids, must[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 30)).ID)
	}
	var all []<-chan *clientv3.LeaseKeepAliveResponse
	alive, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, id := range ids {
		answers, err := client.KeepAlive(alive, id)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, answers)
	}
	for i, id := range ids {
		if r := <-all[i]; r == nil || r.ID != id || r.TTL != 30 {
			t.Fatalf("answer %v for %x", r, id)
		}
	}
	s, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CloseSend(); err != nil {
		t.Fatal(err)
	}
	if r, err := s.Recv(); err == nil {
		t.Fatalf("after the end: %v", r)
	}
}

// TestLeaseAcrossLeaders: a lease whose client is gone does not get its whole time again
// from the next leader, neither if the last one has crashed, nor if it handed over.
func TestLeaseAcrossLeaders(t *testing.T) {
	t.Parallel()
	for _, crash := range []bool{true, false} {
		c := newCluster(t, 3, etcd.Limits{})
		leader, heir := c.leader(), c.follower()
		client, ctx := c.dial(heir), testContext(t)
		lease := must[*clientv3.LeaseGrantResponse](t)(client.Grant(ctx, 20)).ID
		put(t, client, "lock", "", clientv3.WithLease(lease))
		left := func() int64 {
			return must[*clientv3.LeaseTimeToLiveResponse](t)(client.TimeToLive(ctx, lease)).TTL
		}
		most := int64(8) // recorded then, and an election's time
		if crash {
			c.until("the time to be recorded", func() bool {
				l, _ := c.members[heir].store.Lease(int64(lease))
				return l.Remaining > 0
			})
			c.stop(leader)
		} else {
			c.until("some of the time to be over", func() bool { return left() < 17 })
			must[*clientv3.MoveLeaderResponse](t)(c.dial(leader).MoveLeader(ctx, memberID(heir)))
			most = 17
		}
		if n := left(); n > most+1 {
			t.Errorf("crash %v: the next leader gives the lease %d s of 20", crash, n)
		}
		c.close()
	}
}

// TestLeaseIsGoneWithItsKeys: a member that says that a lease is gone has no key of it.
func TestLeaseIsGoneWithItsKeys(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, etcd.Limits{})
	client, ctx := c.dial(c.follower()), testContext(t)
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() {
			key := fmt.Sprint("k", i)
			lease, err := client.Grant(ctx, 1)
			if err == nil {
				_, err = client.Put(ctx, key, "", clientv3.WithLease(lease.ID))
			}
			for err == nil {
				var r *clientv3.LeaseTimeToLiveResponse
				if r, err = client.TimeToLive(ctx, lease.ID); err == nil && r.TTL == -1 {
					break
				}
			}
			if err != nil {
				t.Error(err)
				return
			}
			if r, err := client.Get(ctx, key, clientv3.WithSerializable()); err != nil || r.Count != 0 {
				t.Errorf("the lease is gone, and %s is there: %v", key, err)
			}
		})
	}
	all.Wait()
}

// A member that lags must catch up before it lists the keys of a lease that it already knows.
func TestTimeToLiveAtALaggingMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, etcd.Limits{}, func(c *cluster) { c.byzantine = true })
	lagging, ctx := c.follower(), testContext(t)
	behind, ahead := c.dial(lagging), c.dial(c.leader())
	id := clientv3.LeaseID(lease(t, behind))
	c.until("the member keeps the deadline", func() bool { return second(behind.TimeToLive(ctx, id)) == nil })
	c.cut(lagging)
	put(t, ahead, "k", "", clientv3.WithLease(id))
	answer := ask(func() (*clientv3.LeaseTimeToLiveResponse, error) {
		return behind.TimeToLive(ctx, id, clientv3.WithAttachedKeys())
	})
	get(t, behind, "k", clientv3.WithSerializable()) // This round trip gives the request time to arrive.
	c.heal(lagging)
	if r := <-answer; r.err != nil || len(r.value.Keys) != 1 {
		t.Errorf("the lease has one key, but the member says %+v, %v", r.value, r.err)
	}
}
