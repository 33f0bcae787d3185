package engine

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func openState(t *testing.T, fs vfs.FS) *State {
	t.Helper()
	s, err := Open(Config{FS: fs, Comparer: pebble.DefaultComparer, MemTableBytes: 256 << 10,
		Log: slog.New(slog.DiscardHandler), Fault: NewFault()}, "state")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if s.Release(); s.Wait() != nil {
			t.Error(s.Wait())
		}
	})
	return s
}

func contentOf(t *testing.T, db *pebble.DB) map[string]string {
	t.Helper()
	it, err := db.NewIter(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	all := make(map[string]string)
	for ok := it.First(); ok; ok = it.Next() {
		all[string(it.Key())] = string(it.Value())
	}
	return all
}

// Deferred and committed batches take effect in their order, and the engine never has part of one.
func TestBacklogKeepsOrder(t *testing.T) {
	s, rnd := openState(t, vfs.NewMem()), rand.New(rand.NewPCG(1, 2))
	model := make(map[string]string)
	after := map[string]map[string]string{"": {}} // the content after each batch, by its name
	for i := range 3000 {
		b, name := s.RawDB().NewBatch(), fmt.Sprint(i)
		for j := range rnd.IntN(8) {
			key := fmt.Sprintf("%c%d", 'a'+rnd.IntN(3), rnd.IntN(10))
			if rnd.IntN(3) == 0 {
				must(b.Delete([]byte(key), nil))
				delete(model, key)
				continue
			}
			model[key] = fmt.Sprintf("%d.%0*d", i, rnd.IntN(400), j)
			must(b.Set([]byte(key), []byte(model[key]), nil))
		}
		model["last"] = name
		must(b.Set([]byte("last"), []byte(name), nil))
		after[name] = maps.Clone(model)
		write := s.Defer
		if rnd.IntN(100) == 0 {
			write = s.Commit
		}
		must(write(b))
		must(b.Close())
		if got := contentOf(t, s.RawDB()); !maps.Equal(got, after[got["last"]]) {
			t.Fatalf("after batch %d the engine has %v, which is not the content after batch %q", i, got, got["last"])
		}
		if rnd.IntN(50) == 0 && !maps.Equal(contentOf(t, s.DB()), model) {
			t.Fatalf("DB lacks batch %d", i)
		}
	}
}

func deferKey(s *State, key string) {
	b := s.RawDB().NewBatch()
	defer b.Close()
	must(b.Set([]byte(key), make([]byte, 100), nil))
	must(s.Defer(b))
}

// A backlog reaches the engine although nobody reads, and its size is bounded.
func TestBacklogEnds(t *testing.T) {
	s := openState(t, vfs.NewMem())
	const keys = 1000
	for i := range keys {
		deferKey(s, fmt.Sprint(i))
		s.backlog.mu.Lock()
		size := s.backlog.held.sizeBytes()
		s.backlog.mu.Unlock()
		if size >= 2*s.backlog.limitBytes {
			t.Fatalf("the backlog has %d bytes", size)
		}
	}
	for len(contentOf(t, s.RawDB())) < keys {
		runtime.Gosched()
	}
}

// While a write waits for room on the disk, nothing is deferred: a reader would wait for the engine to take it.
func TestNoBacklogOnAFullDisk(t *testing.T) {
	files := NewWaitForSpaceFS(vfs.NewMem(), "", 0)
	s := openState(t, files)
	deferKey(s, "before")
	files.waiting.Add(1)
	deferKey(s, "after")
	if got := contentOf(t, s.RawDB()); len(got) != 2 {
		t.Fatalf("the engine has %d of 2 keys", len(got))
	}
}
