package kv

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// An engine that got stuck on a damaged store still has its lock when an empty store has taken that one's place.
func TestASnapshotAvoidsTheDirectoryOfAStuckEngine(t *testing.T) {
	from := newRig(t)
	from.ok(put("k", "v"))
	to, err := Open(Options{Dir: t.TempDir(), CacheBytes: 1 << 20, MemTableBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	next := to.dir.Path(to.dir.Number() + 1)
	if err := os.Mkdir(next, 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := vfs.Default.Lock(filepath.Join(next, "LOCK"))
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if _, err = to.Stage(bytes.NewReader(from.image())); err == nil {
		err = to.Load()
	}
	if revision, _ := to.Revisions(); err != nil || revision != 2 {
		t.Fatalf("at revision %d: %v", revision, err)
	}
}
