package sharded

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// twoRanges returns the stores of a meta group, of the keys before "m", and of the others.
func twoRanges(t *testing.T) (meta *kv.Store, stores []*kv.Store) {
	only := []process.ID{1}
	meta, err := kv.Open(kv.Options{Dir: "meta", FS: vfs.NewMem(), Group: process.Group{Voters: only},
		Child: func(c kv.Child, build func(string) error) error { return build(fmt.Sprint(c.Group)) }})
	must(t, err)
	t.Cleanup(func() { must(t, meta.Close()) })
	must(t, execute(meta, &kv.Split{Epoch: 1, Directory: []byte("{}"), Children: []kv.Child{
		{Group: 3, Span: kv.Span{End: []byte("m")}, Voters: only},
		{Group: 4, Span: kv.Span{First: []byte("m"), Open: true}, Voters: only}}}))
	for _, dir := range []string{"3", "4"} {
		store, err := kv.Open(kv.Options{Dir: dir, Meta: meta, Existing: true})
		must(t, err)
		t.Cleanup(func() { must(t, store.Close()) })
		stores = append(stores, store)
	}
	return meta, stores
}

func keysAt(t *testing.T, store *kv.Store, revision int64) (keys []string) {
	a, err := store.Query(&kv.Query{Span: store.RangeState().Span, At: revision, Limit: kv.NoLimit})
	must(t, err)
	for _, pair := range a.KVs {
		keys = append(keys, string(pair.Key))
	}
	return keys
}

func plus100(highest int64) int64 { return highest + 100 }

// The primary of both transactions is lost. Only one of them was committed in another range.
func TestReconcileFinishesTransactions(t *testing.T) {
	meta, stores := twoRanges(t)
	committed, undecided := kv.TxnID{Began: 1, Node: 1, Serial: 1}, kv.TxnID{Began: 1, Node: 1, Serial: 2}
	prepare := func(store *kv.Store, id kv.TxnID, key string) {
		put := kv.NumberedOp{Command: &kv.Put{Key: []byte(key)}}
		must(t, executeStep(store, 1, &kv.Prepare{ID: id, Primary: 9, Ops: []kv.NumberedOp{put}}).Err)
	}
	prepare(stores[0], committed, "a")
	prepare(stores[1], committed, "x")
	prepare(stores[0], undecided, "b")
	prepare(stores[1], undecided, "y")
	commit := &kv.Finish{ID: committed, Decision: kv.Decision{Revision: 7, Chosen: []int{0}}}
	must(t, executeStep(stores[1], 0, commit).Err)

	revision, err := reconcileStores(meta, stores, true, plus100)
	must(t, err)
	if keys := append(keysAt(t, stores[0], 7), keysAt(t, stores[1], revision)...); !slices.Equal(keys,
		[]string{"a", "x"}) {
		t.Errorf("the keys are %q", keys)
	}
	if _, compacted := meta.Revisions(); revision != 107 || compacted != revision {
		t.Errorf("after a loss, the revision is %d, and the compaction at %d", revision, compacted)
	}
}

// The meta group lags: it has not seen one lease, nor the registration of another, nor a compaction.
func TestReconcileLeases(t *testing.T) {
	meta, stores := twoRanges(t)
	must(t, execute(meta, &kv.LeaseGrant{ID: 1, TTL: 60}))
	known, _ := meta.Lease(1)
	for i, e := range []kv.Expiry{{ID: 1, Granted: known.Granted}, {ID: 2, Granted: 50}} {
		must(t, executeStep(stores[0], int64(5+i), &kv.Write{Client: 1 << 63, Seq: uint64(1 + i),
			Leases:  []kv.LeaseProof{{Expiry: e, Span: kv.AllKeys}},
			Command: &kv.Put{Key: fmt.Append(nil, "lease ", e.ID), Lease: e.ID}}).Err)
	}
	must(t, executeStep(stores[1], 0, &kv.Trim{Revision: 4}).Err)

	revision, err := reconcileStores(meta, stores, false, plus100)
	must(t, err)
	if before, after := keysAt(t, stores[0], 106), keysAt(t, stores[0], revision); len(before) != 2 ||
		!slices.Equal(after, []string{"lease 1"}) {
		t.Errorf("the keys were %q, and are %q", before, after)
	}
	if l, _ := meta.LeaseSpans(1); len(l.Spans) != 1 || !l.Spans[0].Contains([]byte("lease 1")) {
		t.Errorf("the end of the lease would delete its keys in %v", l.Spans)
	}
	if _, compacted := meta.Revisions(); compacted != 4 {
		t.Errorf("the meta group is compacted at %d", compacted)
	}
}
