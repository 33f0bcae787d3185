package cluster

import (
	"bytes"
	"errors"
	"math/bits"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"althing/cmd/internal/clustertest/testfile"
)

// linked returns a cluster whose node has a configuration file, a preallocated WAL, and links to a file outside.
func linked(t *testing.T) (c *Cluster, wal, outside string) {
	dir, other := t.TempDir(), t.TempDir()
	wal, outside = filepath.Join(dir, "data", "wal"), filepath.Join(other, "precious")
	files := map[string]string{"node.conf": "setting"}
	log, err := CreateLog(filepath.Join(other, "log"))
	if err := errors.Join(err, WriteFiles(dir, files, nil), os.Mkdir(filepath.Dir(wal), 0o700),
		os.WriteFile(wal, append([]byte("record"), make([]byte, 1<<20)...), 0o600),
		os.WriteFile(outside, []byte("precious"), 0o600), os.Symlink(other, filepath.Join(dir, "directory")),
		os.Symlink(outside, filepath.Join(dir, "symbolic")), os.Link(outside, filepath.Join(dir, "hard"))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if b, err := os.ReadFile(outside); string(b) != "precious" {
			t.Errorf("the file outside has %q, %v", b, err)
		}
		log.Close()
	})
	return &Cluster{Nodes: []testfile.Node{{Dir: dir, Files: files}}, logs: []*Log{log}}, wal, outside
}

func TestCorruptFlipsOneBitOfData(t *testing.T) {
	for seed := range uint64(10) {
		c, wal, _ := linked(t)
		r := rand.New(rand.NewPCG(seed, 0))
		if _, err := c.Corrupt(0, "", r); err != nil {
			t.Fatal(err)
		}
		b, _ := os.ReadFile(wal)
		flipped := 0
		for i, was := range []byte("record") {
			flipped += bits.OnesCount8(b[i] ^ was)
		}
		if flipped != 1 || len(bytes.Trim(b[6:], "\x00")) > 0 {
			t.Errorf("seed %d: the WAL begins with %q", seed, b[:8])
		}
		for _, pattern := range []string{"directory/*", "directory", "symbolic", "hard", "absent"} {
			if what, err := c.Corrupt(0, pattern, r); err == nil {
				t.Errorf("%s: it corrupted %s", pattern, what)
			}
		}
	}
}

func TestWipeStaysInside(t *testing.T) {
	c, wal, _ := linked(t)
	if _, err := c.Wipe(t.Context(), 0, "directory/*"); err == nil {
		t.Error("a pattern through a link has matched")
	}
	if _, err := c.Wipe(t.Context(), 0, ""); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(c.Nodes[0].Dir); len(left) != 1 || left[0].Name() != "node.conf" {
		t.Errorf("%s is wiped, and the directory has %v", wal, left)
	}
}

func TestDirectoryReplacedByALink(t *testing.T) {
	c, _, outside := linked(t)
	if err := errors.Join(os.RemoveAll(c.Nodes[0].Dir), os.Symlink(filepath.Dir(outside), c.Nodes[0].Dir)); err != nil {
		t.Fatal(err)
	}
	_, wiped := c.Wipe(t.Context(), 0, "")
	if _, corrupted := c.Corrupt(0, "", rand.New(rand.NewPCG(1, 1))); wiped == nil || corrupted == nil {
		t.Errorf("got %v and %v", wiped, corrupted)
	}
}
