package engine

import (
	"errors"
	"fmt"
	"log/slog"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/internal/fdlimit"
)

// The ranges of a store together keep no more tables open than the store's share of the descriptors.
func TestRangesShareOpenFiles(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var before syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 128, Max: before.Max}))
	defer func() { check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) }()
	c := Config{FS: vfs.NewMem(), Comparer: pebble.DefaultComparer, Cache: pebble.NewCache(1 << 20),
		MemTableBytes: 256 << 10, Log: slog.New(slog.DiscardHandler), Fault: NewFault()}
	defer c.Cache.Unref()
	var states []*State
	for i := range 2 * fdlimit.Tables() {
		s, err := Open(c, fmt.Sprint("range", i))
		check(err)
		states = append(states, s)
		check(s.db.Set([]byte("k"), nil, pebble.NoSync))
		check(s.db.Flush())
		_, value, err := s.db.Get([]byte("k"))
		check(err)
		check(value.Close())
	}
	// The cache counts a table until a goroutine has closed it, so its size in bytes is no exact measure. A miss is.
	first := states[0].db
	misses := first.Metrics().FileCache.Misses
	for _, s := range states {
		_, value, err := s.db.Get([]byte("k"))
		check(err)
		check(value.Close())
	}
	if reopened := first.Metrics().FileCache.Misses - misses; reopened < int64(len(states)-fdlimit.Tables()) {
		t.Errorf("only %d of %d tables had been closed", reopened, len(states))
	}
	for _, s := range states {
		s.Release()
		check(s.Wait())
	}
	if fileCaches.of[c.Cache] != nil {
		t.Error("the file cache outlives its last state")
	}
}

// A panic on a damaged file can leave an iterator open. Closing the state must report that, and not panic too.
func TestCloseWithOpenIterator(t *testing.T) {
	c := Config{FS: vfs.NewMem(), Comparer: pebble.DefaultComparer, Cache: pebble.NewCache(1 << 20),
		MemTableBytes: 256 << 10, Log: slog.New(slog.DiscardHandler), Fault: NewFault()}
	defer c.Cache.Unref()
	s, err := Open(c, "state")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.db.Set([]byte("k"), nil, pebble.NoSync), s.db.Flush()); err != nil {
		t.Fatal(err)
	}
	if it, err := s.db.NewIter(nil); err != nil || !it.First() {
		t.Fatalf("the key is missing: %v", err)
	}
	if s.Release(); s.Wait() == nil {
		t.Error("the open iterator is not reported")
	}
}
