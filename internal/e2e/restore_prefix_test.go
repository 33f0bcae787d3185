package e2e

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/internal/terminal"
)

// valuesAndLeases returns all keys of a cluster.
func valuesAndLeases(t *testing.T, cl *clientv3.Client) map[string]string {
	all := make(map[string]string)
	for _, kv := range sure(cl.Get(minutes(t), "", clientv3.WithFromKey())).Kvs {
		all[string(kv.Key)] = fmt.Sprintf("%s %d", kv.Value, kv.Lease)
	}
	return all
}

// TestRestorePrefix undoes wrong writes in a running cluster that has users, and allows only small transactions.
func TestRestorePrefix(t *testing.T) {
	t.Parallel()
	const leaseTTL = 600
	target := &backupTarget{t: t, url: t.TempDir()}
	c := newCluster(t, 1, "--backup-url="+target.url, "--backup-flush-interval=200ms", "--max-txn-ops=4",
		"--bcrypt-cost=4")
	c.leader(c.client())
	newShell(t, c.clients[0]).switchOn() // Ann may write below a/ only.
	ctx := minutes(t)
	cl := sure(clientv3.New(clientv3.Config{Endpoints: c.clients, Username: "root", Password: password,
		Logger: zap.NewNop()}))
	defer cl.Close()
	target.awaitRevision(currentRevision(t, cl))
	for i := range 20 {
		sure(cl.Put(ctx, fmt.Sprint("p/deleted/", i), strings.Repeat("confidential", 100)))
	}
	revoked, alive := sure(cl.Grant(ctx, leaseTTL)).ID, sure(cl.Grant(ctx, leaseTTL)).ID
	sure(cl.Put(ctx, "p/revoked", "v", clientv3.WithLease(revoked)))
	sure(cl.Put(ctx, "p/detached", "v", clientv3.WithLease(alive)))
	sure(cl.Put(ctx, "p/changed", "old"))
	sure(cl.Put(ctx, "p0", "old"))
	point := sure(cl.Put(ctx, "p/same", "v")).Header.Revision
	want := valuesAndLeases(t, cl)

	sure(cl.Delete(ctx, "p/deleted/", clientv3.WithPrefix()))
	sure(cl.Revoke(ctx, revoked))
	sure(cl.Put(ctx, "p/detached", "v"))
	for _, key := range []string{"p/changed", "p/extra", "p0"} {
		sure(cl.Put(ctx, key, "new"))
	}
	want["p/extra"], want["p0"] = "new 0", "new 0"
	target.awaitRevision(currentRevision(t, cl))
	if !target.reveals("", strings.Repeat("confidential", 100)) { // The tests of encryption rely on this search.
		t.Error("a value is not found in a backup without a key")
	}

	restore := []string{"restore", target.url, fmt.Sprint("--to-revision=", point), "--endpoints", c.clients[0]}
	damaged := valuesAndLeases(t, cl)
	exits(t, terminal.ExitBad, nil, append(restore, "--prefix=p/")...)
	exits(t, terminal.ExitBad, nil, append(restore, "--prefix=p/", "--user=ann:pw")...)
	restore = append(restore, "--user=root:"+password)
	exits(t, terminal.ExitUsage, nil, append(restore, "--prefix=p/extra", "--prune")...) // The backup has no such key.
	if got := valuesAndLeases(t, cl); !maps.Equal(got, damaged) {
		t.Fatalf("refused restores changed the keys to %.20q", got)
	}
	type counts struct{ Written, Unchanged, Deleted, Kept int }
	check := func(wantCounts counts, flags ...string) {
		t.Helper()
		var got counts
		if exits(t, 0, &got, append(restore, flags...)...); got != wantCounts {
			t.Errorf("%s: %+v, want %+v", flags, got, wantCounts)
		}
		if got := valuesAndLeases(t, cl); !maps.Equal(got, want) {
			t.Errorf("%s: the keys are\n%.20q, want\n%.20q", flags, got, want)
		}
	}
	check(counts{Written: 23, Unchanged: 1, Kept: 1}, "--prefix=p/")
	delete(want, "p/extra")
	check(counts{Unchanged: 24, Deleted: 1}, "--prefix=p/", "--prune")
	if got := sure(cl.TimeToLive(ctx, revoked)).GrantedTTL; got != leaseTTL {
		t.Errorf("the lease is granted again for %d s, want %d", got, leaseTTL)
	}
	if got := sure(cl.Get(ctx, "p/same")).Kvs[0].ModRevision; got != point {
		t.Errorf("an unchanged key was written again, at revision %d", got)
	}
}

// The restore merges page by page, and must miss no key at the ends of a page.
func TestRestoreALongPrefixFromAFile(t *testing.T) {
	t.Parallel()
	const keys = 2500
	c := newCluster(t, 1)
	cl, ctx := c.client(), minutes(t)
	c.leader(cl)
	fill := func(suffix string) {
		for first := 0; first < keys; first += 100 {
			var ops []clientv3.Op
			for i := range 100 {
				ops = append(ops, clientv3.OpPut(fmt.Sprintf("p/%04d%s", first+i, suffix), "v"))
			}
			sure(cl.Txn(ctx).Then(ops...).Commit())
		}
	}
	fill("")
	want, file := valuesAndLeases(t, cl), filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(file, sure(io.ReadAll(sure(cl.Snapshot(ctx)))), 0o600); err != nil {
		t.Fatal(err)
	}
	sure(cl.Delete(ctx, "p/0900", clientv3.WithRange("p/1100")))
	fill("\x00")
	var got struct{ Written, Unchanged, Deleted int }
	exits(t, 0, &got, "restore", file, "--prefix=p/", "--prune", "--endpoints", c.clients[0])
	if got.Written != 200 || got.Unchanged != keys-200 || got.Deleted != keys ||
		!maps.Equal(valuesAndLeases(t, cl), want) {
		t.Errorf("got %+v", got)
	}
}
