package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// TestMigrate copies a cluster while it is written to, with an interruption. Locks pass on in the copy in the
// order in which they were asked for.
func TestMigrate(t *testing.T) {
	from, to := newCluster(t, 1), newCluster(t, 1)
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
	if code := second.stop(); code != 0 || !strings.Contains(second.out.text(), "complete and equal") {
		t.Errorf("exit %d: %s", code, second.out.text())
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

// TestMigrateFromRanges switches when the last revision of the source is a gap.
func TestMigrateFromRanges(t *testing.T) {
	from, to := newCluster(t, 1, "--ranges=3"), newCluster(t, 1)
	ctx, a, b := minutes(t), from.client(), to.client()
	from.ranges("--wait")
	to.leader(b)
	sure(a.Put(ctx, "before", "1"))
	m := start(t, "migrate", "--from", from.clients[0], "--to", to.clients[0])
	m.await("press Ctrl-C")
	sure(a.Put(ctx, "while it follows", "1"))
	sure(a.Delete(ctx, "nothing"))
	if code := m.stop(); code != 0 || !strings.Contains(m.out.text(), "complete and equal") {
		t.Errorf("exit %d: %s", code, m.out.text())
	}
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
