package kv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// fileFaults change the content of a file. A nil result deletes it.
var fileFaults = map[string]func(b []byte, rnd *rand.Rand) []byte{
	"delete":   func([]byte, *rand.Rand) []byte { return nil },
	"empty":    func(b []byte, _ *rand.Rand) []byte { return b[:0] },
	"truncate": func(b []byte, rnd *rand.Rand) []byte { return b[:rnd.IntN(len(b))] },
	"flip":     func(b []byte, rnd *rand.Rand) []byte { b[rnd.IntN(len(b))] ^= 1 << rnd.IntN(8); return b },
	"flip near the end": func(b []byte, rnd *rand.Rand) []byte {
		b[len(b)-1-rnd.IntN(min(len(b), 100))] ^= 1 << rnd.IntN(8)
		return b
	},
	"zero": func(b []byte, rnd *rand.Rand) []byte {
		at := rnd.IntN(len(b)) &^ 511
		clear(b[at:min(at+512, len(b))])
		return b
	},
}

const damagedKeys = 30

func damagedPut(i int) *Put {
	return &Put{Key: fmt.Append(nil, "k", 100+i), Value: bytes.Repeat([]byte{byte(i)}, 10+i%2*5000)}
}

// flushedStore returns a store with several tables and blob files, and the paths of all its files.
func flushedStore(t *testing.T) (r *rig, fs *countingFS, paths []string) {
	fs = &countingFS{FS: vfs.NewMem()}
	r = openWith(t, Options{FS: fs})
	for i := range damagedKeys {
		if r.ok(damagedPut(i)); i%10 == 9 {
			_, err := r.Sync()
			check(t, err)
		}
	}
	for db := r.pub.Load().engine.DB(); db.Metrics().Compact.NumInProgress > 0; {
		runtime.Gosched() // The output of a running compaction is not yet a file of the store.
	}
	for _, dir := range []string{"store", r.dir.Path(1)} {
		names, err := fs.List(dir)
		check(t, err)
		for _, name := range names {
			if path := fs.PathJoin(dir, name); path != r.dir.Path(1) && name != "LOCK" {
				paths = append(paths, path)
			}
		}
	}
	slices.Sort(paths)
	return r, fs, paths
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// damageFile applies a fault in place, so that open files see it.
func damageFile(t *testing.T, fs vfs.FS, path string, fault func([]byte) []byte) {
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	check(t, err)
	old, err := io.ReadAll(f)
	check(t, err)
	var b []byte
	if len(old) > 0 {
		b = fault(old)
	}
	switch {
	case b == nil:
		err = fs.Remove(path)
	case len(b) < len(old):
		check(t, f.Close())
		f, err = fs.Create(path, vfs.WriteCategoryUnspecified)
		check(t, err)
		_, err = f.Write(b)
	default:
		_, err = f.WriteAt(b, 0)
	}
	check(t, errors.Join(err, f.Close()))
}

// eachFileFault calls f for each fault of each file of a new store.
func eachFileFault(t *testing.T, f func(t *testing.T, r *rig, fs vfs.FS, damage func() (path string))) {
	r, _, paths := flushedStore(t)
	check(t, r.Close())
	rounds := 3
	if testing.Short() {
		rounds = 1
	}
	for name, fault := range fileFaults {
		for i := range rounds * len(paths) {
			t.Run(fmt.Sprint(name, " ", i), func(t *testing.T) {
				r, fs, paths := flushedStore(t)
				path := paths[i%len(paths)]
				t.Log(path)
				rnd := rand.New(rand.NewPCG(uint64(i), 1))
				f(t, r, fs, func() string {
					damageFile(t, fs, path, func(b []byte) []byte { return fault(b, rnd) })
					return path
				})
			})
		}
	}
}

// requireIntactOrDamaged reads all keys that a store claims to have. It reports whether the store has failed.
func requireIntactOrDamaged(t *testing.T, s *Store) (failed bool) {
	rev, _ := s.Revisions()
	for i := range int(rev - 1) {
		want := damagedPut(i)
		got, err := s.Range(&Range{Key: want.Key})
		if err != nil {
			if !errors.Is(s.Err(), ErrDamaged) {
				t.Errorf("a read fails with %q, but the store with %v", err, s.Err())
			}
			return true
		}
		if len(got.KVs) != 1 || !bytes.Equal(got.KVs[0].Value, want.Value) {
			t.Errorf("key %s is wrong at revision %d", want.Key, rev)
		}
	}
	return false
}

// A store with a damaged file opens with the contents of some revision, or fails with ErrDamaged.
func TestOpenDamagedStore(t *testing.T) {
	eachFileFault(t, func(t *testing.T, r *rig, fs vfs.FS, damage func() (path string)) {
		check(t, r.Close())
		damage()
		s, err := Open(Options{Dir: "store", FS: fs, Existing: true, MemTableBytes: 1 << 20, CacheBytes: 1 << 20})
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Errorf("the error does not call for a repair: %v", err)
			}
			return
		}
		requireIntactOrDamaged(t, s)
		if err := s.Close(); err != nil && (!errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), "leaked")) {
			t.Error(err)
		}
	})
}

// After a scrub that finds nothing, the next start finds all keys, unless a file without contents is missing.
func TestScrubDamagedStore(t *testing.T) {
	eachFileFault(t, func(t *testing.T, r *rig, fs vfs.FS, damage func() (path string)) {
		path := damage()
		found := r.Verify(t.Context(), 0)
		if found != nil && !errors.Is(found, ErrDamaged) {
			t.Errorf("the error does not call for a repair: %v", found)
		}
		if err := r.Close(); found != nil {
			return
		} else if err != nil {
			t.Fatal(err)
		}
		s, err := Open(Options{Dir: "store", FS: fs, Existing: true, MemTableBytes: 1 << 20, CacheBytes: 1 << 20})
		if err != nil {
			if !errors.Is(err, ErrDamaged) || !strings.Contains(path, "marker.") {
				t.Errorf("the scrub missed damage: %v", err)
			}
			return
		}
		if rev, _ := s.Revisions(); rev != damagedKeys+1 || requireIntactOrDamaged(t, s) {
			t.Errorf("the scrub missed damage: revision %d, %v", rev, s.Err())
		}
		check(t, s.Close())
	})
}

func incompressiblePuts() (puts []Command) {
	for i := range 500 {
		value := make([]byte, 1000)
		_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(value)
		puts = append(puts, &Put{Key: fmt.Append(nil, "k", i), Value: value})
	}
	return puts
}

// Apply panics on a damaged table. It must close its iterators, or the store could not be closed for its repair.
func TestApplyToDamagedStore(t *testing.T) {
	puts := incompressiblePuts()
	for _, commands := range [][]Command{puts, {&DeleteRange{Key: []byte("k"), End: []byte("l")}}} {
		fs := vfs.NewMem()
		r := openWith(t, Options{FS: fs})
		r.ok(puts...)
		check(t, r.pub.Load().engine.DB().Compact(t.Context(), []byte{0}, []byte{0xff}, false))
		check(t, r.Close())
		names, err := fs.List(r.dir.Path(1))
		check(t, err)
		for _, name := range names {
			if strings.HasSuffix(name, ".sst") {
				damageFile(t, fs, fs.PathJoin(r.dir.Path(1), name), func(b []byte) []byte {
					b[len(b)/2] ^= 1
					return b
				})
			}
		}
		r = openWith(t, Options{FS: fs})
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%T was applied", commands[0])
				}
			}()
			r.ok(commands...)
		}()
		if err := r.Close(); !errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), "leaked") {
			t.Errorf("%T: %v", commands[0], err)
		}
	}
}

func TestFlushIntoDeletedDirectory(t *testing.T) {
	r, fs, _ := flushedStore(t)
	check(t, fs.RemoveAll("store"))
	r.ok(&Put{Key: []byte("k")})
	if err := r.Verify(t.Context(), 0); !errors.Is(err, ErrDamaged) {
		t.Errorf("the scrub: %v", err)
	}
	if err := r.Close(); !errors.Is(err, ErrDamaged) {
		t.Errorf("the store: %v", err)
	}
}

// A countingFS counts the attempts to create a file.
type countingFS struct {
	vfs.FS
	creates atomic.Int64
}

func (f *countingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f.creates.Add(1)
	return f.FS.Create(name, category)
}

// requirePauses waits for some retries, and fails if they came without pauses. A busy machine only makes them slower.
func (f *countingFS) requirePauses(t *testing.T) {
	t.Helper()
	const retries = 20
	began := time.Now()
	for before := f.creates.Load(); f.creates.Load() < before+retries; runtime.Gosched() {
		if time.Since(began) > time.Minute {
			t.Fatal("the engine does not retry")
		}
	}
	if took := time.Since(began); took < retries*5*time.Millisecond {
		t.Errorf("%d retries in %v", retries, took)
	}
}

// Until the member closes a failed store, its retries must not occupy a core.
func TestFailedFlushDoesNotSpin(t *testing.T) {
	fs := &countingFS{FS: vfs.NewMem()}
	r := openWith(t, Options{FS: fs})
	check(t, fs.RemoveAll("store"))
	r.ok(&Put{Key: []byte("k")})
	if _, err := r.Sync(); !errors.Is(err, ErrDamaged) {
		t.Errorf("the flush: %v", err)
	}
	fs.requirePauses(t)
	if err := r.Close(); !errors.Is(err, ErrDamaged) {
		t.Errorf("the store: %v", err)
	}
}

// Pebble retries the rewrite of a blob file at once, and does not report its failure as a background error.
func TestFailedRewriteDoesNotSpin(t *testing.T) {
	r, fs, paths := flushedStore(t)
	for _, path := range paths {
		if strings.HasSuffix(path, ".blob") {
			damageFile(t, fs, path, func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
		}
	}
	if err := reclaimDamaged(t, r, 3); r.disk.Fault.Err() == nil {
		t.Fatalf("the store has not failed; Reclaim: %v", err)
	}
	fs.requirePauses(t)
	if err := r.Close(); !errors.Is(err, ErrDamaged) {
		t.Errorf("the store: %v", err)
	}
}

// Pebble does not report a corrupt block of a blob file to its listener, so each kind of read must.
func TestDamagedValue(t *testing.T) {
	all := &Range{Key: []byte("k"), End: []byte("l")}
	for name, read := range map[string]func(*rig) error{
		"range": func(r *rig) error { _, err := r.Range(all); return err },
		"scan": func(r *rig) error {
			scan, err := r.Scan(all)
			check(t, err)
			_, err = scan.Measure(func(*KeyValue) {})
			return errors.Join(err, scan.Close())
		},
		"snapshot": func(r *rig) error {
			image, err := r.Image()
			check(t, err)
			_, err = image.WriteTo(io.Discard)
			return errors.Join(err, image.Close())
		},
		"apply": func(r *rig) (err error) {
			defer func() { err, _ = recover().(error) }()
			r.ok(&DeleteRange{Key: all.Key, End: all.End, PrevKV: true})
			return nil
		},
	} {
		r, fs, paths := flushedStore(t)
		check(t, r.Close())
		for _, path := range paths {
			if strings.HasSuffix(path, ".blob") {
				flip(t, fs, path)
			}
		}
		r = openWith(t, Options{FS: fs})
		if err := read(r); !errors.Is(err, ErrDamaged) || !errors.Is(r.Close(), ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Pebble rewrites a blob file that holds garbage in a goroutine of its own, which must not panic on a corrupt block.
func TestDamagedValueInARewrite(t *testing.T) {
	r, fs, paths := flushedStore(t)
	for _, path := range paths {
		if strings.HasSuffix(path, ".blob") {
			flip(t, fs, path)
		}
	}
	if err := reclaimDamaged(t, r, 1); !errors.Is(r.Close(), ErrDamaged) {
		t.Errorf("the store has not failed; Reclaim: %v", err)
	}
}

// reclaimDamaged deletes the first few of the five values in each blob file of a flushedStore, and has the engine
// rewrite the files until it fails.
func reclaimDamaged(t *testing.T, r *rig, garbage int) error {
	db := r.pub.Load().engine.DB()
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: []byte{tableData}, UpperBound: []byte{tableData + 1}})
	check(t, err)
	for i, ok := 0, it.First(); ok; i, ok = i+1, it.Next() {
		if i%10 < 2*garbage { // Every other value is large.
			check(t, db.Delete(it.Key(), pebble.NoSync))
		}
	}
	check(t, it.Close())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() {
		select {
		case <-r.disk.Fault.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return r.Reclaim(ctx)
}

// Pebble has read the footer of an open table, so it meets a truncation as a plain EOF.
func TestTruncatedOpenTable(t *testing.T) {
	for name, use := range map[string]func(*rig){
		"read": func(r *rig) { _, _ = r.Range(&Range{Key: []byte("k"), End: []byte("l")}) },
		"merge": func(r *rig) {
			db := r.pub.Load().engine.DB()
			_ = errors.Join(db.Set([]byte{0}, nil, pebble.NoSync), db.Set([]byte{0xfe}, nil, pebble.NoSync),
				db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir()) // A file in memory cannot be truncated while it is open.
			r := openWith(t, Options{FS: vfs.Default})
			defer r.Close()
			r.ok(incompressiblePuts()...)
			_, err := r.Sync()
			check(t, err)
			check(t, r.pub.Load().engine.DB().Compact(t.Context(), []byte{0}, []byte{0xff}, false))
			_, err = r.pub.Load().engine.DB().SSTables(pebble.WithProperties()) // It opens them.
			check(t, err)
			tables, _ := filepath.Glob(filepath.Join(r.dir.Path(1), "*.sst"))
			for _, table := range tables {
				// The inputs of the compaction are deleted in the background.
				if err := os.Truncate(table, 4096); !errors.Is(err, os.ErrNotExist) {
					check(t, err)
				}
			}
			use(r)
			select {
			case <-r.disk.Fault.Done():
			case <-time.After(time.Minute):
			}
			if !errors.Is(r.Err(), ErrDamaged) {
				t.Errorf("the store has failed with %v", r.Err())
			}
		})
	}
}
