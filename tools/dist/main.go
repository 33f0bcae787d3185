// Command dist makes what users install: for each architecture an archive, a Debian package and a
// container image, with their checksums. "make dist" runs it.
//
// The same commit and the same release of Go give the same bytes: the version and all times are those
// that the go command has put into the binary.
package main

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

// architectures are those of Linux that are released.
var architectures = []string{"amd64", "arm64"}

func main() {
	log.SetFlags(0)
	log.SetPrefix("dist: ")
	root := flag.String("root", "..", "directory of the module althing")
	out := flag.String("out", "../dist", "directory for the files; it is emptied first")
	flag.Parse()
	if err := errors.Join(os.RemoveAll(*out), os.MkdirAll(*out, 0o755)); err != nil {
		log.Fatal(err)
	}
	made, err := release(*root, *out, architectures...)
	if err != nil {
		log.Fatal(err)
	}
	for _, name := range made {
		fmt.Println(name)
	}
}

// release makes all files of some architectures in out, and returns their paths.
func release(root, out string, architectures ...string) (made []string, err error) {
	work, err := os.MkdirTemp("", "althing-dist-*")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	native := filepath.Join(work, "althing")
	if err := compile(root, native); err != nil {
		return nil, err
	}
	for _, arch := range architectures {
		binary := native
		if arch != runtime.GOARCH || runtime.GOOS != "linux" {
			binary = filepath.Join(work, arch)
			if err := compile(root, binary, "GOOS=linux", "GOARCH="+arch); err != nil {
				return nil, err
			}
		}
		files, err := (&build{root: root, native: native, arch: arch}).pack(out, binary)
		if err != nil {
			return nil, err
		}
		made = append(made, files...)
	}
	sums, err := checksums(made)
	if err != nil {
		return nil, err
	}
	name := filepath.Join(out, "SHA256SUMS")
	return append(made, name), os.WriteFile(name, sums, 0o644)
}

// compile builds the command.
func compile(root, to string, env ...string) error {
	to, err := filepath.Abs(to)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", to, "./cmd/althing")
	cmd.Dir, cmd.Stdout, cmd.Stderr = root, os.Stdout, os.Stderr
	cmd.Env = append(append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS="), env...)
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", strings.Join(append(env, cmd.Args...), " "), err)
	}
	return nil
}

// A build is the command for one architecture.
type build struct {
	root   string // of the module
	native string // the command for this machine, which prints its own documentation
	arch   string
	// pack sets the following: version and time are those of the commit.
	program []byte
	version string
	time    time.Time
}

// versionOf returns the version that the command prints. Between releases it is followed by the time and ID of the
// commit, if the source is a clone, so that a later package sorts after an earlier one.
func (b *build) versionOf(info *buildinfo.BuildInfo) (string, error) {
	out, err := exec.Command(b.native, "version").Output()
	if err != nil {
		return "", fmt.Errorf("ask %s for its version: %w", b.native, err)
	}
	first, _, _ := strings.Cut(string(out), "\n")
	version := strings.TrimPrefix(first, "althing ")
	if commit, ok := strings.CutPrefix(info.Main.Version, "v0.0.0-"); ok && strings.HasSuffix(version, "-dev") {
		version += "." + commit
	}
	return version, nil
}

// pack makes the files of one architecture.
func (b *build) pack(out, binary string) (made []string, err error) {
	if b.program, err = os.ReadFile(binary); err != nil {
		return nil, err
	}
	info, err := buildinfo.Read(bytes.NewReader(b.program))
	if err != nil {
		return nil, err
	}
	if b.version, err = b.versionOf(info); err != nil {
		return nil, err
	}
	b.time = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, s := range info.Settings {
		if s.Key == "vcs.time" {
			if b.time, err = time.Parse(time.RFC3339, s.Value); err != nil {
				return nil, err
			}
		}
	}
	docs, err := b.documentation()
	if err != nil {
		return nil, err
	}
	licences, err := b.licences(info.Deps)
	if err != nil {
		return nil, err
	}
	docs = append(docs, licences)
	for _, kind := range []func(string, []file) (string, error){b.archive, b.debian, b.image} {
		name, err := kind(out, docs)
		if err != nil {
			return nil, err
		}
		made = append(made, name)
	}
	return made, nil
}

// documentation returns the licence, and what the command prints of itself. Its paths are relative to
// /usr/share.
func (b *build) documentation() (files []file, err error) {
	for _, f := range []struct{ path, args string }{
		{"man/man1/althing.1", "man"},
		{"bash-completion/completions/althing", "completion bash"},
		{"zsh/site-functions/_althing", "completion zsh"},
		{"fish/vendor_completions.d/althing.fish", "completion fish"},
	} {
		text, err := exec.Command(b.native, strings.Fields(f.args)...).Output()
		if err != nil {
			return nil, fmt.Errorf("althing %s: %w", f.args, err)
		}
		files = append(files, file{path: f.path, text: text})
	}
	for _, name := range []string{"LICENSE", "CHANGELOG.md"} {
		text, err := os.ReadFile(filepath.Join(b.root, name))
		if err != nil {
			return nil, err
		}
		files = append(files, file{path: "doc/althing/" + name, text: text})
	}
	return files, nil
}

// licences returns the licences of all modules in the program, which ask to be handed on with it.
func (b *build) licences(modules []*debug.Module) (file, error) {
	cmd := exec.Command("go", "list", "-m", "-f", "{{.Path}} {{.Dir}}", "all")
	cmd.Dir = b.root
	list, err := cmd.Output()
	if err != nil {
		return file{}, fmt.Errorf("go list -m all: %w", err)
	}
	dirs := map[string]string{}
	for line := range strings.Lines(string(list)) {
		path, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		dirs[path] = dir
	}
	var all []byte
	for _, m := range modules {
		entries, err := os.ReadDir(dirs[m.Path])
		if err != nil {
			return file{}, err
		}
		found := false
		for _, e := range entries {
			if name := strings.ToUpper(e.Name()); !e.IsDir() && licenceName.MatchString(name) {
				text, err := os.ReadFile(filepath.Join(dirs[m.Path], e.Name()))
				if err != nil {
					return file{}, err
				}
				all = fmt.Appendf(all, "%s %s, %s\n\n%s\n\n", m.Path, m.Version, e.Name(), text)
				found = true
			}
		}
		if !found {
			return file{}, fmt.Errorf("module %s has no licence", m.Path)
		}
	}
	return file{path: "doc/althing/LICENSES-OF-MODULES", text: all}, nil
}

// licenceName matches the files that a module's licence may ask to hand on.
var licenceName = regexp.MustCompile(`^(LICEN[CS]E|COPYING|NOTICE|PATENTS)`)

// checksums returns the checksums of files as sha256sum prints them.
func checksums(names []string) (sums []byte, err error) {
	for _, name := range names {
		content, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(content), filepath.Base(name))
	}
	return sums, nil
}
