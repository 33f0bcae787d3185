package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"althing/cmd/internal/clustertest/sandbox"
)

// openDir opens the directory of a node so that no symbolic link leads out of the test's directories, even if the
// directory itself has been replaced by one. All changes go through it.
func openDir(dir string) (*os.Root, error) {
	parent, err := os.OpenRoot(filepath.Dir(dir))
	if err != nil {
		return nil, err
	}
	defer parent.Close()
	return parent.OpenRoot(filepath.Base(dir))
}

// WriteFiles creates a directory with files, for an owner; nil is the current user. A file that starts with #! is
// executable.
func WriteFiles(dir string, files map[string]string, owner *sandbox.Account) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := openDir(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	created := []string{"."}
	for name, text := range files {
		mode := os.FileMode(0o600)
		if strings.HasPrefix(text, "#!") {
			mode = 0o700
		}
		name = filepath.Clean(name)
		if err := errors.Join(root.MkdirAll(filepath.Dir(name), 0o700), root.WriteFile(name, []byte(text),
			mode)); err != nil {
			return err
		}
		for ; name != "."; name = filepath.Dir(name) {
			created = append(created, name)
		}
	}
	for _, name := range created {
		if owner != nil {
			err = errors.Join(err, root.Lchown(name, int(owner.UID), int(owner.GID)))
		}
	}
	return err
}

// matches returns the files and directories that match a pattern. Without one, it returns all of the top level.
func matches(root *os.Root, pattern string) ([]string, error) {
	if pattern == "" || pattern == "." {
		return fs.Glob(root.FS(), "*")
	}
	names, err := fs.Glob(root.FS(), pattern)
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no file matches %s", pattern)
	}
	return names, err
}

// Wipe deletes the files of a killed node that match a pattern. Without one it deletes all, and repeats the setup.
func (c *Cluster) Wipe(ctx context.Context, i int, pattern string) (what string, err error) {
	root, err := openDir(c.Nodes[i].Dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	names, err := matches(root, pattern)
	for _, name := range names {
		err = errors.Join(err, root.RemoveAll(name))
	}
	if what = pattern; pattern == "" && err == nil {
		what, err = "all data", c.setUp(ctx, i)
	}
	c.logs[i].Note("wiped " + what)
	return what, err
}

// Corrupt flips one bit in one file of a killed node that matches a pattern, or is in a directory that does.
func (c *Cluster) Corrupt(i int, pattern string, r *rand.Rand) (what string, err error) {
	what, err = corrupt(c.Nodes[i].Dir, pattern, c.Nodes[i].Files, r)
	if err == nil {
		c.logs[i].Note("corrupted " + what)
	}
	return what, err
}

func corrupt(dir, pattern string, spared map[string]string, r *rand.Rand) (what string, err error) {
	root, err := openDir(dir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	names, err := matches(root, pattern)
	if err != nil {
		return "", err
	}
	var files []string
	for _, name := range names {
		// It skips what it cannot read.
		_ = fs.WalkDir(root.FS(), name, func(name string, d fs.DirEntry, _ error) error {
			_, config := spared[path.Clean(name)]
			if info, err := root.Lstat(name); err == nil && ownsData(info) && (pattern != "" || !config) {
				files = append(files, name)
			}
			return nil
		})
	}
	r.Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	for _, name := range files {
		if offset, err := flipBit(root, name, r); err != nil || offset >= 0 {
			return fmt.Sprintf("%s at byte %d", name, offset), err
		}
	}
	return "", errors.New("no file has data to corrupt")
}

// ownsData reports whether a file is regular and has no other hard link, which could be outside the directory.
func ownsData(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return info.Mode().IsRegular() && ok && stat.Nlink == 1
}

// flipBit changes a random byte that is not zero, because WALs are preallocated and mostly empty. It returns the
// offset, or -1 if there is no such byte.
func flipBit(root *os.Root, name string, r *rand.Rand) (offset int64, err error) {
	f, err := root.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	const blockBytes = 64 << 10
	block := make([]byte, blockBytes)
	for _, number := range r.Perm(int((info.Size() + blockBytes - 1) / blockBytes)) {
		start := int64(number) * blockBytes
		n, _ := f.ReadAt(block, start) // The last block is short.
		if !slices.ContainsFunc(block[:n], func(b byte) bool { return b != 0 }) {
			continue
		}
		at := r.IntN(n)
		for block[at] == 0 {
			at = r.IntN(n)
		}
		_, err := f.WriteAt([]byte{block[at] ^ 1<<r.IntN(8)}, start+int64(at))
		return start + int64(at), err
	}
	return -1, nil
}
