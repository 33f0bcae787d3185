package main

import (
	"context"
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"

	"althing/server/etcd/concurrency/queuepb"
)

// lockThrough takes locks, as clients do by themselves and as they ask a server to.
func lockThrough(ctx context.Context, t *testing.T, c *clientv3.Client) {
	t.Helper()
	session, err := concurrency.NewSession(c, concurrency.WithTTL(20))
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	mine := concurrency.NewMutex(session, "lock")
	if err := mine.Lock(ctx); err != nil {
		t.Fatal(err)
	}
	locks := queuepb.NewLockClient(c.ActiveConnection())
	got := make(chan error, 1)
	var theirs *queuepb.LockResponse
	go func() {
		var err error
		theirs, err = locks.Lock(ctx, &queuepb.LockRequest{Name: []byte("lock")})
		got <- err
	}()
	waits := clientv3.OpGet("lock/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	for n := int64(0); n < 2; { // until the other one is in the queue
		r, err := c.Do(ctx, waits)
		if err != nil {
			t.Fatal(err)
		}
		n = r.Get().Count
	}
	select {
	case err := <-got:
		t.Fatalf("the lock was given twice: %v", err)
	default:
	}
	if err := mine.Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	if err := <-got; err != nil {
		t.Fatal(err)
	}
	if _, err := locks.Unlock(ctx, &queuepb.UnlockRequest{Key: theirs.GetKey()}); err != nil {
		t.Error(err)
	}
	elections := queuepb.NewElectionClient(c.ActiveConnection())
	won, err := elections.Campaign(ctx, &queuepb.CampaignRequest{Name: []byte("e"), Value: []byte("me"),
		Lease: int64(session.Lease())})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := elections.Resign(ctx, &queuepb.ResignRequest{Leader: won.GetLeader()}); err != nil {
		t.Error(err)
	}
}

// progressThrough waits until idle watches tell how far they are: when they are asked, and by themselves.
func progressThrough(ctx context.Context, t *testing.T, c *clientv3.Client) {
	t.Helper()
	for name, o := range map[string]struct {
		options []clientv3.OpOption
		asks    bool
	}{"asked": {nil, true}, "by itself": {[]clientv3.OpOption{clientv3.WithProgressNotify()}, false}} {
		ctx, cancel := context.WithCancel(ctx)
		watch := c.Watch(ctx, "idle", append(o.options, clientv3.WithCreatedNotify())...)
		<-watch
		put, err := c.Put(ctx, "other", name)
		if err != nil {
			t.Fatal(err)
		}
		if o.asks {
			if err := c.RequestProgress(ctx); err != nil {
				t.Fatal(err)
			}
		}
		for r := range watch {
			if !r.IsProgressNotify() {
				t.Fatalf("%s: a response that is none of progress: %+v", name, r)
			}
			if r.Header.Revision >= put.Header.Revision {
				break
			}
		}
		if ctx.Err() != nil {
			t.Errorf("%s: the watch does not tell that it has come to revision %d", name, put.Header.Revision)
		}
		cancel()
	}
}

// largeThrough puts a value that is as large as members take it, and one that is larger.
func largeThrough(ctx context.Context, t *testing.T, c *clientv3.Client) {
	t.Helper()
	large := strings.Repeat("v", 1<<20)
	if _, err := c.Put(ctx, "large", large); err != nil {
		t.Fatal(err)
	}
	if r, err := c.Get(ctx, "large"); err != nil || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != large {
		t.Errorf("a large value did not come back: %v", err)
	}
	if _, err := c.Put(ctx, "large", large+large[:768<<10]); !errors.Is(err, rpctypes.ErrRequestTooLarge) {
		t.Errorf("a value that is too large: %v", err)
	}
}

// leasesThrough grants, renews and revokes a lease.
func leasesThrough(ctx context.Context, t *testing.T, c *clientv3.Client) {
	t.Helper()
	lease, err := c.Grant(ctx, 60)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := c.KeepAliveOnce(ctx, lease.ID); err != nil || r.TTL != 60 {
		t.Errorf("a renewed lease has %+v, %v", r, err)
	}
	if _, err := c.Revoke(ctx, lease.ID); err != nil {
		t.Error(err)
	}
	if _, err := c.KeepAliveOnce(ctx, lease.ID); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("renew a lease that was revoked: %v", err)
	}
}

// usersThrough turns on passwords, and does as a user what that one may.
func usersThrough(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	root := dial(t, address)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(root.UserAdd(ctx, "root", "rootword"))
	must(root.RoleAdd(ctx, "root"))
	must(root.UserGrantRole(ctx, "root", "root"))
	must(root.UserAdd(ctx, "ann", "annword"))
	must(root.RoleAdd(ctx, "r"))
	must(root.RoleGrantPermission(ctx, "r", "a", "b", clientv3.PermissionType(clientv3.PermReadWrite)))
	must(root.UserGrantRole(ctx, "ann", "r"))
	must(root.AuthEnable(ctx))
	if _, err := root.Put(ctx, "a", "1"); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("a put of nobody: %v", err)
	}
	as := func(user, password string) (*clientv3.Client, error) {
		return clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: user, Password: password,
			Logger: zap.NewNop(), DialTimeout: patience})
	}
	if _, err := as("ann", "rootword"); !errors.Is(err, rpctypes.ErrAuthFailed) {
		t.Errorf("a wrong password: %v", err)
	}
	ann, err := as("ann", "annword")
	must(nil, err)
	defer ann.Close()
	must(ann.Put(ctx, "a", "2"))
	if r, err := ann.Get(ctx, "a", clientv3.WithRange("b")); err != nil || r.Count != 1 {
		t.Errorf("a range that ann may read: %v, %v", r, err)
	}
	if _, err := ann.Put(ctx, "k0", "2"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a put that ann may not do: %v", err)
	}
	if _, err := ann.Get(ctx, "k0"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("a read that ann may not do: %v", err)
	}
	if _, err := ann.UserAdd(ctx, "eve", "x"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		t.Errorf("ann adds a user: %v", err)
	}
	again, err := as("root", "rootword")
	must(nil, err)
	defer again.Close()
	if r, err := again.UserGet(ctx, "ann"); err != nil || len(r.Roles) != 1 {
		t.Errorf("ann has the roles %v, %v", r, err)
	}
	must(again.AuthDisable(ctx))
	must(root.Put(ctx, "a", "3"))
}
