package flagutil

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"althing/server/member/core"
)

// EnsureDir creates the directory that a flag names if it is missing, and checks that it is writable.
func EnsureDir(flag, dir string) error {
	err := core.Dir{FS: core.OS{}, Path: dir}.Create()
	if err == nil {
		var probe *os.File
		if probe, err = os.CreateTemp(dir, ".probe-*"); err == nil {
			err = errors.Join(probe.Close(), os.Remove(probe.Name()))
		}
	}
	var path *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--%s=%s: no permission to write there: use a directory that the current user owns",
			flag, dir)
	case errors.Is(err, syscall.ENOTDIR) && errors.As(err, &path):
		return fmt.Errorf("--%s=%s: %s is a file: expected a directory", flag, dir, path.Path)
	}
	return fmt.Errorf("--%s=%s: %w", flag, dir, err)
}
