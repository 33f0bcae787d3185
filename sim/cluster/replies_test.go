package cluster

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"althing/server/kv"
)

func TestRepliesOfRangesAreBounded(t *testing.T) {
	w := founded(t, Shape{Seed: 1, Nodes: 3, Ranges: 4})
	large := []byte("k")
	w.await(1, &kv.Put{Key: large, Value: bytes.Repeat([]byte("v"), 1<<20)})
	gets := slices.Repeat([]kv.Op{&kv.Txn{Then: slices.Repeat([]kv.Op{&kv.Range{Key: large}}, 63)}}, 63)
	// The gets are in a later range, in the same one, and in the primary.
	for _, key := range []string{"a", "k2", "z"} {
		put := &kv.Put{Key: []byte(key), Value: []byte("done")}
		if r := w.await(1, &kv.Txn{Then: append(slices.Clone(gets), put)}); !errors.Is(r.Err, kv.ErrReplyDropped) {
			t.Errorf("gets and a put of %q: %v, want %v", key, r.Err, kv.ErrReplyDropped)
		}
		if r := w.await(2, &kv.Range{Key: put.Key}); valueOf(r) != "done" {
			t.Errorf("%q is %q: %v", key, valueOf(r), r.Err)
		}
	}
	if r := w.await(1, &kv.Txn{Then: gets}); !errors.Is(r.Err, kv.ErrReplyTooLarge) {
		t.Errorf("gets: %v, want %v", r.Err, kv.ErrReplyTooLarge)
	}
	if r := w.await(1, gets[0]); r.Err != nil || kv.ReplySize(r.Reply) < 63<<20 {
		t.Errorf("63 gets return %d bytes: %v", kv.ReplySize(r.Reply), r.Err)
	}
}
