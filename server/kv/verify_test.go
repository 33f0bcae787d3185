package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestVerify finds nothing wrong with a store that is written and swept meanwhile, and leaves nothing behind.
func TestVerify(t *testing.T) {
	for _, digest := range []bool{false, true} {
		fs := vfs.NewMem()
		r := openWith(t, Options{FS: fs, Digest: digest})
		es, rnd := drawLog(3), rand.New(rand.NewPCG(3, 8))
		for n := 50; n < len(es); n += 50 {
			r.to(es, n, rnd)
			if err := r.Verify(context.Background(), 0); err != nil {
				t.Fatalf("after entry %d: %v", n, err)
			}
		}
		if names, err := fs.List("store"); err != nil || len(names) != 2 {
			t.Errorf("the directory has %q, %v", names, err)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestVerifyEnds: a store that is closed does not wait for a slow check.
func TestVerifyEnds(t *testing.T) {
	r := openWith(t, Options{FS: vfs.NewMem()})
	for i := range 100 {
		r.ok(&Put{Key: []byte{byte(i)}, Value: make([]byte, 10_000)})
	}
	checked := make(chan error)
	go func() { checked <- r.Verify(context.Background(), 1) }()
	for r.pub.Load().engine.DB().Metrics().Flush.Count < 2 { // it has begun: the store itself was flushed once
		runtime.Gosched()
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-checked; !errors.Is(err, context.Canceled) && !errors.Is(err, ErrClosed) {
		t.Fatal(err)
	}
}

// TestVerifyFindsOtherRecords: records that read back without an error, and are not those that were written.
func TestVerifyFindsOtherRecords(t *testing.T) {
	k := appendDataKey(nil, []byte("a"), 6, false) // whose value is 5
	value := func(v string) []byte {
		return appendData(nil, &KeyValue{Create: 6, Mod: 6, Version: 1, Value: []byte(v)})
	}
	for _, x := range []struct {
		name   string
		k, v   []byte // v nil: the record is lost
		digest bool   // it takes one to find this
	}{
		{"lost", k, nil, false},
		{"longer value", k, value("55"), false},
		{"malformed", k, []byte{}, false},
		{"other value", k, value("6"), true},
		{"not attached to its lease", attachKey(3, []byte("b")), nil, true},
		{"no hash", keyRecords, nil, true},
	} {
		for _, digest := range []bool{true, x.digest} {
			r := full(t, digest)
			if err := r.Verify(context.Background(), 0); err != nil {
				t.Fatal(err)
			}
			db := r.pub.Load().engine.DB()
			err := db.Set(x.k, x.v, pebble.NoSync)
			if x.v == nil {
				err = db.Delete(x.k, pebble.NoSync)
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := r.Verify(context.Background(), 0); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: %v", x.name, err)
			}
		}
	}
}

// TestVerifyFindsDamage changes bytes of files that the store has in memory, or never reads again.
func TestVerifyFindsDamage(t *testing.T) {
	fs := vfs.NewMem()
	r := openWith(t, Options{FS: fs})
	for range 200 {
		r.ok(&Put{Key: []byte("small"), Value: make([]byte, 100)},
			&Put{Key: []byte("large"), Value: make([]byte, 10_000)})
	}
	if err := r.Verify(context.Background(), 0); err != nil {
		t.Fatal(err)
	}
	// Nothing is left to compact: the engine would read what this test damages, and stop.
	if err := r.pub.Load().engine.DB().Compact(t.Context(), []byte{0}, []byte{0xff}, false); err != nil {
		t.Fatal(err)
	}
	tried := map[string]bool{}
	dir := r.dir.Path(1)
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		kind := name[strings.LastIndexByte(name, '.')+1:]
		if kind != "sst" && kind != "blob" {
			continue
		}
		path := fs.PathJoin(dir, name)
		flip(t, fs, path)
		err := r.Verify(context.Background(), 0)
		switch {
		case errors.Is(err, ErrDamaged):
			tried[kind] = true
		case kind == "blob" || inUse(t, r, name): // else a compaction has replaced it
			t.Errorf("damage of %s: %v", name, err)
		}
		flip(t, fs, path)
	}
	if len(tried) != 2 {
		t.Errorf("tried only %v of %q", tried, names)
	}
	if err := r.Err(); err != nil {
		t.Errorf("the store stopped: %v", err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
}

// inUse reports whether a table is part of the store.
func inUse(t *testing.T, r *rig, name string) bool {
	t.Helper()
	levels, err := r.pub.Load().engine.DB().SSTables()
	if err != nil {
		t.Fatal(err)
	}
	for _, tables := range levels {
		for _, table := range tables {
			if fmt.Sprintf("%06d.sst", table.FileNum) == name {
				return true
			}
		}
	}
	return false
}

// flip changes a bit near the beginning of a file, where data are. Done twice, nothing has changed.
func flip(t *testing.T, fs vfs.FS, path string) {
	t.Helper()
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, 20); err != nil && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	b[0] ^= 1
	if _, err := f.WriteAt(b, 20); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}
