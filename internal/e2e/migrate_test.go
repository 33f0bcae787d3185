package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// TestMigrate copies a cluster while it is written to, with an interruption. Locks pass on in the copy in the
// order in which they were asked for.
func TestMigrate(t *testing.T) {
	const large = "--max-request-bytes=4000000"
	from, to := newCluster(t, 1, large), newCluster(t, 1, large)
	a, b := from.client(), to.client()
	from.leader(a)
	to.leader(b)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var queue []string
	for i := range 3 {
		s, err := concurrency.NewSession(a, concurrency.WithTTL(600))
		if err != nil {
			t.Fatal(err)
		}
		m := concurrency.NewMutex(s, "lock")
		if err := m.TryLock(ctx); (err == nil) != (i == 0) {
			t.Fatalf("lock %d: %v", i, err)
		}
		if i > 0 { // TryLock has left the queue
			if _, err := a.Put(ctx, fmt.Sprintf("lock/%x", s.Lease()), "", clientv3.WithLease(s.Lease())); err != nil {
				t.Fatal(err)
			}
		}
		queue = append(queue, fmt.Sprintf("lock/%x", s.Lease()))
	}
	put := func(key, value string) {
		t.Helper()
		if _, err := a.Put(ctx, key, value); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 50 {
		put(fmt.Sprint("k", i%7), fmt.Sprint(i))
	}
	// The first in the queue was changed last.
	if _, err := a.Put(ctx, queue[0], "changed", clientv3.WithIgnoreLease()); err != nil {
		t.Fatal(err)
	}
	args := []string{"migrate", "--from", from.clients[0], "--to", to.clients[0]}
	first := start(t, args...)
	first.await("press Ctrl-C")
	put("while it follows", "1")
	until(t, ctx, b, "while it follows")
	first.kill()
	put("while nobody follows", "1")
	if _, err := a.Delete(ctx, "k1"); err != nil {
		t.Fatal(err)
	}
	second := start(t, args...)
	second.await("press Ctrl-C")
	put("last", "1")
	keyless := sure(a.Grant(ctx, 600)).ID
	// The generated client has no limit on the size of requests.
	seen := sure(pb.NewKVClient(a.ActiveConnection()).Put(ctx,
		&pb.PutRequest{Key: []byte("large"), Value: make([]byte, 3<<20)})).Header.Revision
	if code := second.stop(); code != 0 || !strings.Contains(second.out.text(), "complete and equal") {
		t.Errorf("exit %d: %s", code, second.out.text())
	}
	continuesAbove(t, ctx, b, seen)
	if ttl := sure(b.TimeToLive(ctx, keyless)).GrantedTTL; ttl != 600 {
		t.Errorf("the lease without keys has %d s", ttl)
	}
	r, err := b.Get(ctx, "lock/", clientv3.WithPrefix(),
		clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, kv := range r.Kvs {
		got = append(got, string(kv.Key))
	}
	if strings.Join(got, " ") != strings.Join(queue, " ") || r.Kvs[0].Lease == 0 {
		t.Errorf("the queue for the lock is %q, was %q", got, queue)
	}
	third := start(t, append(args, "--once")...)
	<-third.done
	if said := third.out.text(); third.cmd.ProcessState.Success() || !strings.Contains(said, "already contains keys") {
		t.Errorf("to a cluster with keys: %s", said)
	}
}

// continuesAbove checks that a client which has seen a revision of the old cluster is not misled by the new one.
func continuesAbove(t *testing.T, ctx context.Context, c *clientv3.Client, seen int64) {
	t.Helper()
	if now := sure(c.Put(ctx, "after", "1")).Header.Revision; now <= seen {
		t.Fatalf("revision %d follows %d", now, seen)
	}
	if w := <-c.Watch(ctx, "after", clientv3.WithRev(seen+1)); !errors.Is(w.Err(), rpctypes.ErrCompacted) {
		t.Errorf("a watch that resumes after revision %d: %+v", seen, w)
	}
}

// TestMigrateFromRanges switches when the last revision of the source is a gap. The target is sharded too, and its
// sequencer has to skip to revisions from clocks.
func TestMigrateFromRanges(t *testing.T) {
	from := newCluster(t, 1, "--ranges=3", "--range-order=clock", "--clock-uncertainty=1ms")
	to := newCluster(t, 1, "--ranges=2")
	ctx, a, b := minutes(t), from.client(), to.client()
	from.ranges("--wait")
	to.ranges("--wait")
	sure(a.Put(ctx, "before", "1"))
	m := start(t, "migrate", "--from", from.clients[0], "--to", to.clients[0])
	m.await("press Ctrl-C")
	sure(a.Put(ctx, "while it follows", "1"))
	seen := sure(a.Delete(ctx, "nothing")).Header.Revision
	if code := m.stop(); code != 0 || !strings.Contains(m.out.text(), "complete and equal") {
		t.Errorf("exit %d: %s", code, m.out.text())
	}
	continuesAbove(t, ctx, b, seen)
}

// TestRestoreClockRevisions: a restored store is ahead of the clock, and still takes writes in that mode.
func TestRestoreClockRevisions(t *testing.T) {
	flags := []string{"--ranges=2", "--range-order=clock", "--clock-uncertainty=1ms"}
	old, ctx := newCluster(t, 1, flags...), minutes(t)
	old.ranges("--wait")
	file := saveSnapshot(t, ctx, old.client())
	seen := sure(old.client().Put(ctx, "lost", "1")).Header.Revision
	c := planCluster(t, 1, flags...)
	printed(t, sure(binary()), "restore", file, "--data-dir="+c.dir(0))
	c.start(0)
	c.ranges("--wait")
	continuesAbove(t, ctx, c.client(), seen)
}

// TestCopiesOfDynamo: each tool says so if a copy, or a backup of an earlier release, has none of the store's data.
func TestCopiesOfDynamo(t *testing.T) {
	from, to, ctx := newCluster(t, 1, "--protocol=dynamo"), newCluster(t, 1), minutes(t)
	sure(from.client().Put(ctx, "k", "v"))
	to.leader(to.client())
	file := saveSnapshot(t, ctx, from.client())
	if out := printed(t, sure(binary()), "snapshot", "status", file); strings.Contains(out, "warning") {
		t.Errorf("of a complete backup: %s", out)
	}
	db := sure(bbolt.Open(file, 0o600, nil))
	if err := errors.Join(db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("meta")).Delete([]byte("althingStore"))
	}), db.Close()); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"snapshot", "status", file, "--skip-hash-check"},
		{"restore", file, "--skip-hash-check", "--data-dir=" + t.TempDir()},
		{"migrate", "--once", "--from", from.clients[0], "--to", to.clients[0]},
	} {
		out, err := exec.Command(sure(binary()), args...).CombinedOutput()
		if said := string(out); !strings.Contains(said, "none of the data") || strings.Contains(said, "and equal") ||
			(err != nil) != (args[0] == "migrate") {
			t.Errorf("%s: %s, %v", args[0], out, err)
		}
	}
}

// saveSnapshot returns the name of a new backup of a cluster.
func saveSnapshot(t *testing.T, ctx context.Context, c *clientv3.Client) string {
	t.Helper()
	file, snapshot := filepath.Join(t.TempDir(), "backup.db"), sure(c.Snapshot(ctx))
	defer snapshot.Close()
	if err := os.WriteFile(file, sure(io.ReadAll(snapshot)), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// until waits for a key.
func until(t *testing.T, ctx context.Context, c *clientv3.Client, key string) {
	t.Helper()
	r, err := c.Get(ctx, key)
	if err == nil && r.Count == 0 {
		w, ok := <-c.Watch(ctx, key, clientv3.WithRev(r.Header.Revision+1))
		if err = w.Err(); !ok {
			err = errors.New("the watch has ended")
		}
	}
	if err != nil {
		t.Fatalf("wait for %s: %v", key, err)
	}
}

// TestMigrateStaleLeases: leases that the target has from an abandoned copy, or that the source grants again while the
// copy follows, end up as the source has them.
func TestMigrateStaleLeases(t *testing.T) {
	from, to := newCluster(t, 1), newCluster(t, 1)
	a, b := from.client(), to.client()
	from.leader(a)
	to.leader(b)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	grant := func(c *clientv3.Client, id, ttl int64) {
		sure(clientv3.RetryLeaseClient(c).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl}))
	}
	grant(b, 1, 900)
	grant(b, 2, 900)
	grant(a, 1, 300)
	grant(a, 3, 900)
	sure(a.Put(ctx, "held", "", clientv3.WithLease(1)))
	run := start(t, "migrate", "--from", from.clients[0], "--to", to.clients[0])
	run.await("press Ctrl-C")
	sure(a.Revoke(ctx, 3))
	grant(a, 3, 300)
	if code := run.stop(); code != 0 {
		t.Fatalf("exit %d: %s", code, run.out.text())
	}
	for id, want := range map[clientv3.LeaseID]int64{1: 300, 2: 0, 3: 300} {
		if ttl := sure(b.TimeToLive(ctx, id)).GrantedTTL; ttl != want {
			t.Errorf("lease %d has %d s, want %d s", id, ttl, want)
		}
	}
}
