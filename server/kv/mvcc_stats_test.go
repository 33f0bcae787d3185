package kv

import (
	"bytes"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/server/telemetry"
)

// TestKeysCounted: the number of keys among the metrics is right after any history, after a restart in the
// middle of it, and in a store that got its state from another.
func TestKeysCounted(t *testing.T) {
	counted := func(r *rig) {
		t.Helper()
		r.sweeper.work.Wait()
		n, known := r.opts.Metrics.Keys.Value()
		if want := r.get(all()).Count; !known || n != want {
			t.Errorf("%d keys, known %t; want %d", n, known, want)
		}
	}
	for seed := range uint64(seeds) {
		cs, want, _ := draw(seed)
		fs, rnd := vfs.NewMem(), rand.New(rand.NewPCG(seed, 2))
		r := openRig(t, fs)
		r.apply(cs[:len(cs)/2], want, 20, rnd)
		counted(r)
		if _, err := r.Sync(); err != nil {
			t.Fatal(err)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		r = openRig(t, fs)
		r.apply(cs, want, 20, rnd)
		counted(r)
		other := newRig(t)
		other.ok(put("there before", ""), put("and this", ""))
		if _, err := other.Stage(bytes.NewReader(r.image())); err != nil {
			t.Fatal(err)
		}
		if err := other.Load(); err != nil {
			t.Fatal(err)
		}
		counted(other)
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestOperationsCounted: the metrics count operations as etcd does: those in transactions too, and
// transactions only if they have several.
func TestOperationsCounted(t *testing.T) {
	m := telemetry.NewMetrics("", "", nil)
	s, err := Open(Options{Dir: "store", FS: vfs.NewMem(), Metrics: m.Store})
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{s, t}
	r.ok(put("a", "1"), put("b", "22"))
	r.ok(&Txn{Then: []Op{put("c", "3"), key("a"), del("b")}}, &Txn{Then: []Op{put("a", "4")}})
	r.get(key("a"))
	if _, err := r.Txn(&Txn{Then: []Op{key("a"), &Txn{Then: []Op{key("b")}}}}); err != nil {
		t.Fatal(err)
	}
	if got := r.do(&Put{Key: []byte("d"), Lease: 7}); got.Err == nil {
		t.Fatal("a put with a lease that does not exist was done")
	}
	r.ok(&Compact{Revision: r.rev()})
	r.sweep()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	m.Handler(slog.New(slog.DiscardHandler)).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, line := range []string{
		"etcd_mvcc_put_total 4", "etcd_mvcc_range_total 4", "etcd_mvcc_delete_total 1", "etcd_mvcc_txn_total 2",
		"etcd_debugging_mvcc_total_put_size_in_bytes 9",
		"etcd_debugging_mvcc_db_compaction_keys_total 3", // two that were replaced, and a tombstone
		`etcd_server_apply_duration_seconds_count{op="Put",success="true",version="v3"} 2`,
		`etcd_server_apply_duration_seconds_count{op="Put",success="false",version="v3"} 1`,
		`etcd_server_apply_duration_seconds_bucket{op="Txn",success="true",version="v3",le="+Inf"} 2`,
	} {
		if !strings.Contains(w.Body.String(), "\n"+line+"\n") {
			t.Errorf("no %q in the metrics", line)
		}
	}
}
