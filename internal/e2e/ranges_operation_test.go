package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// sure returns a result that must have no error.
func sure[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func minutes(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func keysOf(r *clientv3.GetResponse) (keys []string) {
	for _, kv := range r.Kvs {
		keys = append(keys, string(kv.Key))
	}
	return keys
}

// clientAt returns a client of one member.
func (c *cluster) clientAt(i int, user, password string) *clientv3.Client {
	cl := sure(clientv3.New(clientv3.Config{Endpoints: c.clients[i : i+1], Username: user, Password: password,
		DialTimeout: time.Minute, Logger: zap.NewNop()}))
	c.t.Cleanup(func() { cl.Close() })
	return cl
}

// TestRangesServeTheAPI has each part of the API cross the borders of ranges, with both sources of revisions.
func TestRangesServeTheAPI(t *testing.T) {
	for order, flags := range map[string][]string{
		"sequencer": nil, "clock": {"--range-order=clock", "--clock-uncertainty=1ms"},
	} {
		t.Run(order, func(t *testing.T) {
			c := newCluster(t, 3, append(flags, "--ranges=4")...)
			if l := c.ranges("--wait"); len(l.Ranges) != 1+4 || l.Settings.Clock != (order == "clock") {
				t.Fatalf("%+v", l)
			}
			one, other := c.clientAt(0, "", ""), c.clientAt(1, "", "")
			rangesReadAndCompact(t, one, other)
			rangesEndLeases(t, one, other)
			rangesTellProgress(t, one, other)
			rangesLock(t, one, other)
			rangesCheckUsers(t, c, one)
		})
	}
}

// TestRangesLeaseOfOneRange covers grants that note the only range.
func TestRangesLeaseOfOneRange(t *testing.T) {
	c := newCluster(t, 3, "--ranges=1")
	c.ranges("--wait")
	ctx, one, other := minutes(t), c.clientAt(0, "", ""), c.clientAt(1, "", "")
	leases, grant := pb.NewLeaseClient(one.ActiveConnection()), &pb.LeaseGrantRequest{ID: 7, TTL: 600}
	before := sure(leases.LeaseGrant(ctx, grant)).Header.Revision
	if _, err := leases.LeaseGrant(ctx, grant); !errors.Is(rpctypes.Error(err), rpctypes.ErrLeaseExist) {
		t.Errorf("a second grant: %v", err)
	}
	// Only the end of a lease whose range was noted takes a revision.
	if after := sure(other.Revoke(ctx, 7)).Header.Revision; after <= before {
		t.Errorf("the lease began at revision %d, and ended at %d", before, after)
	}
	sure(leases.LeaseGrant(ctx, grant))
	sure(other.Put(ctx, "a", "", clientv3.WithLease(7)))
	c.ranges("split", "m", "--wait")
	sure(other.Put(ctx, "z", "", clientv3.WithLease(7)))
	sure(one.Revoke(ctx, 7))
	if r := sure(other.Get(ctx, "a", clientv3.WithFromKey())); r.Count != 0 {
		t.Errorf("%q are left after the revocation", keysOf(r))
	}
	if _, err := other.Revoke(ctx, 7); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("a second revocation: %v", err)
	}
}

func rangesReadAndCompact(t *testing.T, one, other *clientv3.Client) {
	ctx, large := minutes(t), strings.Repeat("x", 700<<10) // two of them are more than one answer of a range
	first := sure(one.Put(ctx, "a1", large)).Header.Revision
	for _, key := range []string{"z", "a2", "a3", "k", "r"} {
		sure(one.Put(ctx, key, large))
	}
	all := clientv3.WithFromKey()
	if r := sure(other.Get(ctx, "a", all, clientv3.WithLimit(4))); r.Count != 6 || !r.More ||
		!slices.Equal(keysOf(r), []string{"a1", "a2", "a3", "k"}) || string(r.Kvs[2].Value) != large {
		t.Errorf("the first four of %d keys are %q, more: %t", r.Count, keysOf(r), r.More)
	}
	if r := sure(other.Get(ctx, "a", all, clientv3.WithLimit(2), clientv3.WithKeysOnly(),
		clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortAscend))); !slices.Equal(keysOf(r), []string{"a1",
		"z"}) {
		t.Errorf("the oldest keys are %q", keysOf(r))
	}
	deleted := sure(one.Delete(ctx, "a", all))
	if r := sure(other.Get(ctx, "a", all, clientv3.WithRev(first))); deleted.Deleted != 6 || r.Count != 1 {
		t.Errorf("%d keys were deleted, and the first revision has %d", deleted.Deleted, r.Count)
	}
	now := deleted.Header.Revision
	if _, err := other.Get(ctx, "a1", clientv3.WithRev(now+1<<50)); !errors.Is(err, rpctypes.ErrFutureRev) {
		t.Errorf("a read of the future: %v", err)
	}
	sure(one.Compact(ctx, now, clientv3.WithCompactPhysical()))
	if _, err := other.Get(ctx, "a1", clientv3.WithRev(first)); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("a read of what is compacted: %v", err)
	}
	if r := <-other.Watch(ctx, "z", clientv3.WithRev(first)); r.CompactRevision != now {
		t.Errorf("a watch of what is compacted: %+v", r)
	}
}

func rangesEndLeases(t *testing.T, one, other *clientv3.Client) {
	ctx := minutes(t)
	events := other.Watch(ctx, "a", clientv3.WithFromKey(), clientv3.WithFilterPut(), clientv3.WithPrevKV(),
		clientv3.WithCreatedNotify())
	<-events
	for _, revokes := range []bool{true, false} {
		lease := sure(one.Grant(ctx, 3)).ID
		alive, stop := context.WithCancel(ctx)
		sure(one.KeepAlive(alive, lease))
		sure(one.Put(ctx, "b", "B", clientv3.WithLease(lease)))
		sure(other.Txn(ctx).Then(clientv3.OpPut("l", "L", clientv3.WithLease(lease)),
			clientv3.OpPut("y", "Y", clientv3.WithLease(lease))).Commit())
		if keys := sure(other.TimeToLive(ctx, lease, clientv3.WithAttachedKeys())).Keys; len(keys) != 3 {
			t.Errorf("the lease has the keys %q", keys)
		}
		if stop(); revokes {
			sure(one.Revoke(ctx, lease))
			if r := sure(other.Get(ctx, "a", clientv3.WithFromKey())); r.Count != 0 {
				t.Errorf("%q are left after the revocation", keysOf(r))
			}
		}
		e := (<-events).Events
		if len(e) != 3 || e[0].Kv.ModRevision != e[2].Kv.ModRevision || string(e[1].PrevKv.GetValue()) != "L" {
			t.Errorf("the end of the lease is %v", e)
		}
		if _, err := other.Put(ctx, "b", "", clientv3.WithLease(lease)); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			t.Errorf("a put with a lease that has ended: %v", err)
		}
	}
}

// rangesTellProgress does as Kubernetes does to read from its cache: a watch of an idle range has to reach the revision
// of a read.
func rangesTellProgress(t *testing.T, one, other *clientv3.Client) {
	ctx, stop := context.WithCancel(minutes(t))
	defer stop()
	idle := other.Watch(ctx, "idle", clientv3.WithCreatedNotify())
	<-idle
	var took []time.Duration
	for range 20 {
		sure(one.Put(ctx, "z", ""))
		revision, began := sure(other.Get(ctx, "idle")).Header.Revision, time.Now()
		if err := other.RequestProgress(ctx); err != nil {
			t.Fatal(err)
		}
		if r := <-idle; !r.IsProgressNotify() || r.Header.Revision < revision {
			t.Fatalf("after a read at %d: %+v", revision, r)
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	t.Logf("progress reaches a read after %v (median), %v (longest)", took[len(took)/2], took[len(took)-1])
}

func rangesLock(t *testing.T, one, other *clientv3.Client) {
	ctx := minutes(t)
	holder, waiter := sure(concurrency.NewSession(one)), sure(concurrency.NewSession(other))
	defer waiter.Close()
	second := concurrency.NewMutex(waiter, "/lock")
	if err := concurrency.NewMutex(holder, "/lock").Lock(ctx); err != nil {
		t.Fatal(err)
	}
	if err := second.TryLock(ctx); !errors.Is(err, concurrency.ErrLocked) {
		t.Errorf("a lock that is held: %v", err)
	}
	go holder.Close()
	if err := second.Lock(ctx); err != nil {
		t.Error(err)
	}
}

func rangesCheckUsers(t *testing.T, c *cluster, anybody *clientv3.Client) {
	ctx := minutes(t)
	lease := sure(anybody.Grant(ctx, 600)).ID
	sure(anybody.Put(ctx, "secret", "", clientv3.WithLease(lease)))
	sure(anybody.RoleAdd(ctx, "app"))
	sure(anybody.RoleGrantPermission(ctx, "app", "a", "m", clientv3.PermissionType(clientv3.PermReadWrite)))
	for user, role := range map[string]string{"root": "root", "ann": "app"} {
		sure(anybody.UserAdd(ctx, user, "word"))
		sure(anybody.UserGrantRole(ctx, user, role))
	}
	sure(anybody.AuthEnable(ctx))
	if _, err := c.clientAt(2, "", "").Put(ctx, "a", ""); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("a put without a user: %v", err)
	}
	ann, root := c.clientAt(2, "ann", "word"), c.clientAt(0, "root", "word")
	sure(ann.Txn(ctx).Then(clientv3.OpPut("a", ""), clientv3.OpPut("k", "")).Commit())
	denied := func(what string, _ any, err error) {
		if !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("%s: %v", what, err)
		}
	}
	r, err := ann.Txn(ctx).Then(clientv3.OpPut("a", ""), clientv3.OpPut("z", "")).Commit()
	denied("a transaction with a key of another", r, err)
	revoked, err := ann.Revoke(ctx, lease)
	denied("the revocation of another's lease", revoked, err)
	sure(ann.Revoke(ctx, sure(ann.Grant(ctx, 600)).ID))
	sure(root.RoleRevokePermission(ctx, "app", "a", "m"))
	got, err := ann.Get(ctx, "a")
	denied("a get after the permission was taken at another member", got, err)
	if _, err := c.tryRanges("split", "b", "--user=ann:word"); err == nil || !strings.Contains(err.Error(), "denied") {
		t.Errorf("a split by a user without the role root: %v", err)
	}
	c.ranges("split", "b", "--user=root:word")
}

// TestRangesOperated does what docs/operating/sharding.md says: a pin, a split by size, a member that leaves, a backup,
// a restore.
func TestRangesOperated(t *testing.T) {
	c := newCluster(t, 4, "--ranges=1")
	ctx, cl := minutes(t), c.clientAt(0, "", "")
	c.ranges("--wait")
	l := c.ranges("pin", "/events/", "--wait")
	if r := rangeOf(l, "/events/x"); string(r.First) != "/events/" || string(r.End) != "/events0" || !r.Pinned {
		t.Fatalf("the pinned range is %+v", r)
	}
	lease := sure(cl.Grant(ctx, 600)).ID
	for i := range 60 {
		for _, prefix := range []string{"/events/", "/pods/"} {
			sure(cl.Put(ctx, fmt.Sprint(prefix, i), strings.Repeat("x", 3000), clientv3.WithLease(lease)))
		}
	}
	c.ranges("set", "--split-bytes=128KiB")
	for len(l.Ranges) < 1+4 && ctx.Err() == nil {
		l = c.ranges("--wait")
	}
	if len(l.Ranges) != 1+4 || string(rangeOf(l, "/events/9").First) != "/events/" {
		t.Fatalf("after the split by size: %+v", l.Ranges)
	}
	path := sure(binary())
	for _, name := range []string{"m3", "m2"} {
		if out, err := exec.Command(path, "member", "remove", name,
			"--endpoints="+c.clients[0]).CombinedOutput(); err != nil {
			// A cluster that has just begun refuses, as etcd does.
			for strings.Contains(string(out), "unhealthy") && ctx.Err() == nil {
				out, err = exec.Command(path, "member", "remove", name, "--endpoints="+c.clients[0]).CombinedOutput()
			}
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		<-c.members[memberNumber(name)].done
		c.members[memberNumber(name)] = nil
	}
	for _, r := range c.ranges("--wait").Ranges {
		if !slices.Equal(r.Members, []string{"m0", "m1"}) {
			t.Errorf("after two members have left: %+v", r)
		}
	}
	want := sure(cl.Get(ctx, "/", clientv3.WithPrefix()))
	file := filepath.Join(t.TempDir(), "backup.db")
	if out, err := exec.Command("env", "ETCDCTL_API=3", "etcdctl", "--endpoints="+c.clients[0], "snapshot", "save",
		file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	rangesRestore(t, file, want, lease)
	rangesMissAStore(t, c, want)
}

func rangesRestore(t *testing.T, file string, want *clientv3.GetResponse, lease clientv3.LeaseID) {
	c, ctx := planCluster(t, 1, "--ranges=2"), minutes(t)
	founders := c.args[0][slices.Index(c.args[0], "--initial-cluster")+1]
	if out, err := exec.Command(sure(binary()), "restore", file, "--name=m0", "--data-dir="+c.dir(0),
		"--initial-cluster="+founders).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c.start(0)
	l, cl := c.ranges("--wait"), c.clientAt(0, "", "")
	got := sure(cl.Get(ctx, "/", clientv3.WithPrefix()))
	if len(l.Ranges) != 1+2 || got.Count != 120 || fmt.Sprint(got.Kvs) != fmt.Sprint(want.Kvs) {
		t.Errorf("%d groups have %d keys, or not those of the backup", len(l.Ranges), got.Count)
	}
	if r := sure(cl.Revoke(ctx, lease)); r.Header.Revision <= want.Header.Revision ||
		sure(cl.Get(ctx, "/", clientv3.WithPrefix())).Count != 0 {
		t.Errorf("the lease has ended at revision %d, or has not taken its keys", r.Header.Revision)
	}
}

// rangesMissAStore starts a member without the store of one replica. It gets the data from the only other member.
func rangesMissAStore(t *testing.T, c *cluster, want *clientv3.GetResponse) {
	c.members[1].stop()
	if err := os.RemoveAll(sure(filepath.Glob(filepath.Join(c.dir(1), "ranges", "3-*")))[0]); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	c.members[1].await("repaired corrupted data")
	got := sure(c.clientAt(1, "", "").Get(minutes(t), "/", clientv3.WithPrefix()))
	if fmt.Sprint(got.Kvs) != fmt.Sprint(want.Kvs) {
		t.Errorf("it has %d keys, or not those that it had", got.Count)
	}
}
