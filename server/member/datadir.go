package member

import (
	"cmp"
	"errors"
	"fmt"

	"althing/server/etcd/backup"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// Subdirectories of the data directory; see the package comment.
const (
	logDir     = "wal"
	storeDir   = deploy.StoreDir
	scratchDir = "tmp"
)

// ErrEtcd means that a directory has the data of a member of etcd, and none of Althing's.
var ErrEtcd = errors.New("the directory contains data of etcd")

// osDir returns a data directory on the operating system's file system.
func osDir(path string) core.Dir { return core.Dir{FS: core.OS{}, Path: path} }

// WriteFile replaces a file atomically and durably.
func WriteFile(name string, data []byte) error { return core.OS{}.WriteFile(name, data) }

// loadIdentity returns the identity of a directory, or nil if it is new. It refuses a directory that has lost data.
func loadIdentity(dir core.Dir, mode deploy.Bootstrap) (*core.Identity, error) {
	id, err := core.LoadIdentity(dir)
	if err != nil {
		return nil, err
	}
	if id == nil {
		return nil, requireNew(dir)
	}
	var required []string
	switch {
	case id.Started: // A missing store is found when it is opened, and may be repaired.
		required = append([]string{logDir}, mode.RequiredDirs(id)...)
	case id.Restored:
		required = append([]string{storeDir}, mode.RequiredDirs(id)...)
	}
	return id, cmp.Or(id.RequireData(dir, required), superseded(id, dir.Path))
}

// requireNew returns an error if a directory without an identity has data.
func requireNew(dir core.Dir) error {
	if err := unfinished(dir); err != nil {
		return err
	}
	ofEtcd := backup.IsDirectory(dir.Path) // etcd's --wal-dir may have the name of our log.
	for _, d := range []string{storeDir, logDir} {
		if _, err := dir.FS.Stat(dir.Join(d)); err == nil && !(ofEtcd && d == logDir) {
			return fmt.Errorf("%s has %s but no %s: %w", dir.Path, d, core.IdentityFile, core.ErrLost)
		}
	}
	if ofEtcd {
		return ErrEtcd
	}
	return nil
}

// emptyScratch returns the directory for temporary files, after removing what a crash has left there.
func emptyScratch(dir core.Dir) (string, error) {
	name := dir.Join(scratchDir)
	if err := dir.FS.RemoveAll(name); err != nil {
		return "", fmt.Errorf("remove temporary files: %w", err)
	}
	return dir.FS.Scratch(name), dir.FS.Mkdir(name)
}
