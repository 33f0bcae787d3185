package backup_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"althing/server/etcd/backup"
	"althing/server/kv/auth"
)

// directory unpacks data directories that etcd wrote. The files of the WAL are cut behind their last record.
//
//	clean       3.4.16, with users, stopped with SIGTERM
//	killed      3.4.16, with its last puts only in the WAL
//	killed37    3.7.3, killed right after it acknowledged a put, whose commit index is not in the WAL
//	restored34  3.4.23, after "etcdctl snapshot restore" of a cluster of three to the single member n
//	grown34     3.4.23: d1, d2 and d3 grew by "member add", have users and a learner, and were stopped after requests
//	            that failed; behind is an earlier copy of d3, without the key "last"
func directory(t *testing.T, name string) string {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", name+".tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		path := filepath.Join(dir, filepath.Clean(h.Name))
		if h.Typeflag == tar.TypeDir {
			err = errors.Join(err, os.MkdirAll(path, 0o700))
		} else {
			b, err2 := io.ReadAll(r)
			err = errors.Join(err, err2, os.WriteFile(path, b, 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestDirectory reads what etcd left, with users and roles.
func TestDirectory(t *testing.T) {
	dir := directory(t, "clean")
	f := open(t, dir, backup.Options{})
	got := history(t, f.Changes)
	if len(got) != 3 || f.Revision != 4 {
		t.Errorf("revision %d: %q", f.Revision, got)
	}
	ann := auth.Identity{User: "ann", Revision: f.Access.Revision}
	if !f.Access.On || !slices.Equal(f.Access.Users(), []string{"ann", "root"}) ||
		f.Access.Permit(ann, auth.Write, []byte("a"), nil) != nil ||
		f.Access.Permit(ann, auth.Read, []byte("b"), []byte("c")) != nil ||
		f.Access.Permit(ann, auth.Write, []byte("b"), nil) == nil {
		t.Errorf("users and roles: %+v", f.Access)
	}
}

// TestDirectoryRefused: what would lose changes is refused, with what helps.
func TestDirectoryRefused(t *testing.T) {
	refused := func(dir, want string) {
		t.Helper()
		f, err := backup.Open(dir, backup.Options{Scratch: t.TempDir()})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if f != nil {
			f.Close()
		}
	}
	refused(directory(t, "killed"), "Start etcd again on all members")
	refused(filepath.Join(directory(t, "killed37"), "k"), "only in its write-ahead log: entry 6")
	refused(t.TempDir(), "the directory has no member/snap/db")
	dir := directory(t, "clean")
	db, err := os.Open(filepath.Join(dir, "member", "snap", "db"))
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Flock(int(db.Fd()), unix.LOCK_EX); err != nil { // as etcd does while it runs
		t.Fatal(err)
	}
	refused(dir, "etcd is still running")
	db.Close()
	if err := os.RemoveAll(filepath.Join(dir, "member", "wal")); err != nil {
		t.Fatal(err)
	}
	refused(dir, "--skip-hash-check")
}

// TestDirectoryMembers: the members are those of Raft's configuration, and not all that the database still lists.
func TestDirectoryMembers(t *testing.T) {
	dir := filepath.Join(directory(t, "restored34"), "r")
	if all := open(t, backup.Database(dir), backup.Options{SkipDigest: true}).Members; len(all) != 4 {
		t.Fatalf("the database lists %v", all)
	}
	f := open(t, dir, backup.Options{})
	if len(f.Members) != 1 || f.Members[0].Name != "n" || f.Members[0].ID != f.Directory.Self {
		t.Errorf("member %x of %v", f.Directory.Self, f.Members)
	}
}

// TestDamagedWAL: damage must not hide a write that is only in the WAL.
func TestDamagedWAL(t *testing.T) {
	dir := filepath.Join(directory(t, "killed37"), "k")
	names, err := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal"))
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	whole, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(whole, []byte("paid"))
	for want, damaged := range map[string][]byte{
		"checksum is wrong": slices.Concat(whole[:at], []byte("P"), whole[at+1:]),
		"is truncated":      whole[:at],
		"name no member":    nil,
	} {
		if err := os.WriteFile(names[0], damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := backup.Open(dir, backup.Options{}); !errors.Is(err, backup.ErrFile) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
