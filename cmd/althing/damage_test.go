package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/freeport"
)

// TestDamagedDisk: a member notices that its disk has changed data that nobody reads, and gets them back from the
// other members.
func TestDamagedDisk(t *testing.T) {
	t.Parallel()
	dir, first := t.TempDir(), freeport.Block(t, 9)
	names, initial := []string{"a", "b", "c"}, make([]string, 3)
	client := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", first+3*i+1) }
	metrics := func(i int) string { return fmt.Sprintf("--listen-metrics-urls=http://127.0.0.1:%d", first+3*i+2) }
	for i, n := range names {
		initial[i] = fmt.Sprintf("%s=http://127.0.0.1:%d", n, first+3*i)
	}
	var members []*program
	for i, n := range names {
		members = append(members, launch(t, "serve", "--name="+n, "--data-dir="+filepath.Join(dir, n), metrics(i),
			fmt.Sprintf("--listen-peer-urls=http://127.0.0.1:%d", first+3*i), "--listen-client-urls="+client(i),
			"--initial-cluster="+strings.Join(initial, ","), "--disk-check-time=1s"))
	}
	put(t, dial(t, client(0)), "k", "v")
	holds(t, dial(t, client(2)), "k", "v")
	members[2].await(t, "checked the files of the store", 2) // the second time with what was put
	damage(t, filepath.Join(dir, "c", "kv", "*", "*.sst"))
	members[2].await(t, "repaired corrupted data.*store", 1)
	holds(t, dial(t, client(2)), "k", "v")
	if _, out, err := command("doctor", "--endpoints="+client(0)); !strings.Contains(out, "c repaired corrupted data") {
		t.Errorf("the doctor says: %s%s", out, err)
	}
}

// damage changes data in files.
func damage(t *testing.T, pattern string) {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("%s: %q, %v", pattern, names, err)
	}
	for _, name := range names {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("damage"), 20); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
