package kv

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A put finds the version that it replaces, wherever that is when the heads have forgotten it: in the write buffers, or
// in the files.
func TestEvictedKeyMetadata(t *testing.T) {
	for _, synced := range []bool{false, true} {
		r := openWith(t, Options{FS: vfs.NewMem(), Dir: "kv", MemTableBytes: 256 << 20})
		r.ok(put("k", "1"))
		if _, err := r.Sync(); err != nil {
			t.Fatal(err)
		}
		r.ok(put("k", "2"))
		const keyBytes = 256 << 10
		for i := range 2*keyMetaCacheBytes/keyBytes + 2 {
			r.ok(del(fmt.Sprint(i, strings.Repeat("x", keyBytes)))) // it has a head, and writes nothing
		}
		if _, known := r.keyCache.find([]byte("k")); known {
			t.Fatal("the key is not forgotten")
		}
		if synced {
			if _, err := r.Sync(); err != nil {
				t.Fatal(err)
			}
		}
		r.ok(put("k", "3"))
		if kv := r.get(key("k")).KVs[0]; kv.Version != 3 {
			t.Errorf("synced %v: the third put made version %d", synced, kv.Version)
		}
	}
}

// A large deletion drops the heads of its keys. Their next puts begin new lives.
func TestKeyCacheAfterLargeDeletion(t *testing.T) {
	r := openWith(t, Options{FS: vfs.NewMem(), Dir: "kv", MemTableBytes: 64 << 20})
	var puts []Command
	for i := range manyKeys + 1 {
		puts = append(puts, put(fmt.Sprint("k", i), "1"))
	}
	r.ok(puts...)
	if _, err := r.Sync(); err != nil {
		t.Fatal(err)
	}
	r.ok(&DeleteRange{Key: []byte("k"), End: []byte("l")}, put("k7", "2"))
	if kv := r.get(key("k7")).KVs[0]; kv.Version != 1 {
		t.Errorf("the first put after the deletion made version %d", kv.Version)
	}
}
