package engine

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Space returns how many bytes the file system of a directory has free for this
// program, and how many it has in all.
func Space(fs vfs.FS, dir string) (free, total int64, err error) {
	u, err := fs.GetDiskUsage(dir)
	if err != nil {
		return 0, 0, fmt.Errorf("look for free space in %s: %w", dir, err)
	}
	return int64(u.AvailBytes), int64(u.TotalBytes), nil
}
