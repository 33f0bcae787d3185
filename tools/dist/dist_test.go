package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// TestDist makes what is released for this machine, and installs it.
func TestDist(t *testing.T) {
	if testing.Short() {
		t.Skip("too long for -short: make test-long runs it")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	out := t.TempDir()
	made, err := release(root, out, runtime.GOARCH)
	if err != nil {
		t.Fatal(err)
	}
	if len(made) != 4 {
		t.Errorf("made %q", made)
	}
	check := exec.Command("sha256sum", "--check", "SHA256SUMS")
	check.Dir = out
	if text, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, text)
	}
	one := func(pattern string) string {
		found, err := filepath.Glob(filepath.Join(out, pattern))
		if err != nil || len(found) != 1 {
			t.Fatalf("%s: %q, %v", pattern, found, err)
		}
		return found[0]
	}
	t.Run("again", func(t *testing.T) {
		sameAgain(t, root, one("*-"+runtime.GOARCH+".tar.gz"), one("*_"+runtime.GOARCH+".deb"), one("*-"+runtime.GOARCH+"-image.tar"))
	})
	t.Run("package", func(t *testing.T) { machine(t, "package.sh", one("*_"+runtime.GOARCH+".deb")) })
	t.Run("clone", func(t *testing.T) { machine(t, "clone.sh", root) })
	t.Run("image", func(t *testing.T) {
		files, user, command := unpack(t, one("*-"+runtime.GOARCH+"-image.tar"))
		machine(t, "image.sh", append([]string{files, user}, command...)...)
	})
}

// sameAgain packs the program in an archive once more, and compares all files with those that are there.
func sameAgain(t *testing.T, root, archive string, others ...string) {
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-C", dir, "--strip-components=1", "-xf", archive).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	program := filepath.Join(dir, "bin/althing")
	made, err := (&build{root: root, native: program, arch: runtime.GOARCH}).pack(dir, program)
	if err != nil {
		t.Fatal(err)
	}
	for i, name := range append([]string{archive}, others...) {
		want, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(made[i]); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s differs when it is made again: %v", name, err)
		}
	}
}

// unpack returns the files of a container image, and how to run them.
func unpack(t *testing.T, name string) (dir, user string, command []string) {
	t.Helper()
	image, err := tarball.ImageFromPath(name, nil)
	if err != nil {
		t.Fatal(err)
	}
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	files := mutate.Extract(image)
	defer files.Close()
	tar := exec.Command("tar", "-C", dir, "-x", "--same-owner")
	tar.Stdin = files
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := config.Config
	return dir, c.User, append(c.Entrypoint, c.Cmd...)
}
