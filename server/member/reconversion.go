package member

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"althing/server/etcd/backup"
	"althing/server/member/core"
)

// floorFile is in a directory of etcd whose conversion has been started. It is not among ownFiles, because it has to
// outlive them: the same directory may be converted again.
const floorFile = "althing-min-revision"

// saveFloor records where a later conversion of the directory must begin so that it reuses no revision of this one.
// The value is rounded, so that a member which was a few writes behind records the same as the others.
func saveFloor(id *core.Identity, dir string) error {
	if !id.Converted() || !backup.IsDirectory(dir) {
		return nil
	}
	begins := id.Origin.Etcd.Begins
	bump := backup.DefaultBump(begins)
	floor := max((begins/bump+2)*bump, RevisionFloor(dir))
	return WriteFile(filepath.Join(dir, floorFile), fmt.Appendf(nil, "%d\n", floor))
}

// RevisionFloor returns the Restoration.MinRevision for a directory on which an earlier conversion has run, or else 0.
// A restore does not apply it by itself: all members must begin at one revision, and some may lack the record.
func RevisionFloor(dir string) int64 {
	text, _ := os.ReadFile(filepath.Join(dir, floorFile)) // Without the file there is nothing to advise.
	floor, _ := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return floor
}
