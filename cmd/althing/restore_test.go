package main

import (
	"crypto/sha256"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"althing/cmd/internal/cli/backup"
	"althing/internal/freeport"
)

// A place is where a member listens, as flags.
type place struct {
	client string
	flags  []string
}

func newPlace(t *testing.T, dir string) place {
	peer := "http://" + freeport.Addr(t)
	p := place{client: freeport.Addr(t)}
	p.flags = []string{"--name=a", "--data-dir=" + dir, "--initial-cluster=a=" + peer, "--listen-peer-urls=" + peer,
		"--listen-client-urls=http://" + p.client, "--listen-metrics-urls=http://" + freeport.Addr(t)}
	return p
}

// TestBackupAndRestore goes the way of an operator: a snapshot is saved as etcdctl does it,
// looked into, and a new cluster begins with it.
func TestBackupAndRestore(t *testing.T) {
	dir := t.TempDir()
	old := newPlace(t, filepath.Join(dir, "old"))
	serving := launch(t, append([]string{"serve"}, old.flags...)...)
	client := dial(t, old.client)
	put(t, client, "k", "v")
	s, err := client.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(s)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "backup.db")
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
	serving.stop(t, syscall.SIGTERM)

	code, out, said := command("snapshot", "status", file, "-o", "json")
	var c backup.Summary
	if err := json.Unmarshal([]byte(out), &c); code != exitOK || err != nil || c.TotalKey != 1 || c.Revision != 2 ||
		c.TotalSize != int64(len(b))-sha256.Size || c.Hash == 0 {
		t.Errorf("exit %d, %s%s: %v", code, out, said, err)
	}
	code, out, _ = command("snapshot", "status", file)
	if code != exitOK || !strings.Contains(out, "keys        1\n") {
		t.Errorf("exit %d, %s", code, out)
	}

	fresh := newPlace(t, filepath.Join(dir, "new"))
	restore := append([]string{"restore", file}, fresh.flags[:3]...)
	if code, out, said := command(restore...); code != exitOK || !strings.Contains(out, "begin at 1000000002;") {
		t.Fatalf("exit %d, %s%s", code, out, said)
	}
	if code, _, said := command(restore...); code != exitUsage || !strings.Contains(said, "already contains data") {
		t.Errorf("restored over data: exit %d, %s", code, said)
	}
	for range 2 { // the second start finds a member like any other
		serving = launch(t, append([]string{"serve"}, fresh.flags...)...)
		client = dial(t, fresh.client)
		holds(t, client, "k", "v")
		put(t, client, "later", "x")
		serving.stop(t, syscall.SIGTERM)
	}
}

// TestRestoreRefuses: bad flags and files are told in one line, or with the hint on usage.
func TestRestoreRefuses(t *testing.T) {
	dir := t.TempDir()
	text := filepath.Join(dir, "text")
	if err := os.WriteFile(text, []byte("hello\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, want string }{
		{text, "text: not a backup: the file is not an etcd database"},
		{dir, "not a backup"},
		{text + "0", "no such file"},
		{text + " --bump-revision=0 --mark-compacted", "--mark-compacted --bump-revision"},
		{text + " --name=a=b", "--name=a=b"},
		{text + " --initial-cluster=b=http://h:1", "--initial-cluster=b=http://h:1 --name=default"},
		{text + " --initial-advertise-peer-urls=h:1", "--initial-advertise-peer-urls=h:1 http://"},
		{text + " --initial-cluster=default=http://h:1 --initial-advertise-peer-urls=http://h:2", "be equal"},
	} {
		args := append([]string{"restore", "--data-dir", filepath.Join(dir, "data")}, strings.Fields(c.args)...)
		code, out, err := command(args...)
		if code != exitUsage || out != "" {
			t.Errorf("%s: exit %d, %q, %q", c.args, code, out, err)
		}
		for _, w := range strings.Fields(c.want) {
			if !strings.Contains(err, w) {
				t.Errorf("%s: no %q in %q", c.args, w, err)
			}
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 1 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
