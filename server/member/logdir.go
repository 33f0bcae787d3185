package member

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"althing/server/kv/engine"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// ownLog is the subdirectory of Config.LogDir that has the write-ahead log. The rest may be etcd's, and stays usable.
const ownLog = "althing"

// linkLog puts the log of a new member into a directory of its own, on a faster disk for example: the
// data directory then has a symbolic link, which later starts follow.
func linkLog(dataDir, walDir string) error {
	if walDir == "" {
		return nil
	}
	want, err := filepath.Abs(filepath.Join(walDir, ownLog))
	if err != nil {
		return err
	}
	link := filepath.Join(dataDir, logDir)
	if is, err := filepath.EvalSymlinks(link); err == nil {
		if wanted, err := filepath.EvalSymlinks(want); err == nil && is == wanted {
			return nil
		}
		return fmt.Errorf("the log is in %s, not in %s: leave the directory of the log as it was, or move it while "+
			"the member is stopped, and have %s be a symbolic link to it", is, want, link)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := osDir(want).Create(); err != nil {
		return err
	}
	inside, err := os.ReadDir(want)
	if err != nil {
		return err
	}
	if len(inside) > 0 {
		return fmt.Errorf("the directory for the log, %s, is not empty: it has %s", want, inside[0].Name())
	}
	if err := os.Symlink(want, link); err != nil {
		return err
	}
	return core.OS{}.SyncDir(dataDir)
}

// diskSpace returns the free bytes and the size of the smaller disk, if the log has one of its own.
func diskSpace(dir core.Dir) (free, total int64, err error) {
	if free, total, err = engine.Space(deploy.EngineFS(dir.FS), dir.Path); err != nil {
		return 0, 0, err
	}
	logFree, logTotal, err := engine.Space(deploy.EngineFS(dir.FS), dir.Join(logDir))
	if errors.Is(err, fs.ErrNotExist) {
		return free, total, nil // A new member has no log yet.
	}
	return min(free, logFree), min(total, logTotal), err
}
