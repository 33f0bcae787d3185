package core

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// syncRecorder is the operating system's file system, and lists the directories that were synced.
type syncRecorder struct {
	OS
	synced []string
}

func (r *syncRecorder) SyncDir(name string) error {
	r.synced = append(r.synced, name)
	return r.OS.SyncDir(name)
}

func TestCreateSyncsEachNewName(t *testing.T) {
	root, fs := t.TempDir(), new(syncRecorder)
	dir := Dir{fs, root + "/a/b/"}
	for range 2 {
		if err := dir.Create(); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{root, filepath.Join(root, "a")}; !slices.Equal(fs.synced, want) {
		t.Errorf("synced %q, want %q", fs.synced, want)
	}
	if err := os.WriteFile(dir.Join("file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (Dir{fs, dir.Join("file")}).Create(); err == nil {
		t.Error("a file was taken for a directory")
	}
}
