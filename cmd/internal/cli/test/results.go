package test

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"althing/cmd/internal/clustertest/testfile"
)

var unsafeInPath = regexp.MustCompile(`[^\w-]+`)

// prepare chooses the seed, and creates the directory of the results. The caller calls finish when they are written.
func (c *Command) prepare(t *testfile.Test) (dir string, finish func(), err error) {
	t.Seed = cmp.Or(t.Seed, 1+rand.Uint64N(999_999))
	dir = cmp.Or(c.Results, resultsDir)
	_, absent := os.Lstat(dir)
	created := map[bool]string{true: dir}[absent != nil]
	if err = os.MkdirAll(dir, 0o777); err == nil && c.Results == "" {
		base := filepath.Join(dir, fmt.Sprintf("%.60s-%s", unsafeInPath.ReplaceAllString(t.Name, "_"),
			time.Now().Format("20060102-150405")))
		dir, err = base, os.Mkdir(base, 0o777)
		for n := 2; errors.Is(err, os.ErrExist); n++ {
			dir = fmt.Sprint(base, "-", n)
			err = os.Mkdir(dir, 0o777)
		}
		created = cmp.Or(created, dir)
	}
	if err != nil {
		return "", nil, invalid(fmt.Errorf("create the directory of the results: %w: name another with --results", err))
	}
	return dir, func() { giveToSudoUser(created) }, nil
}

// giveToSudoUser makes the user who ran sudo the owner of a directory that this run has created.
func giveToSudoUser(dir string) {
	uid, errUser := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, errGroup := strconv.Atoi(os.Getenv("SUDO_GID"))
	if dir == "" || os.Geteuid() != 0 || errUser != nil || errGroup != nil {
		return
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return
	}
	defer root.Close()
	_ = fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, _ error) error {
		return root.Lchown(name, uid, gid) // If it fails, the files are still readable.
	})
}
