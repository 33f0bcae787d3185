package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Where etcd has its database, its Raft snapshots and its write-ahead log (WAL), in its data directory.
var (
	snapDir      = filepath.Join("member", "snap")
	databaseFile = filepath.Join(snapDir, "db")
	walDir       = filepath.Join("member", "wal")
)

// ErrRunning says that a member of etcd still writes to the directory.
var ErrRunning = errors.New("etcd is still running on this directory: stop it first")

// A Directory is what the data directory of an etcd member says beyond its database.
type Directory struct {
	// Self is the ID of the member that wrote the directory; 0 if Options.IgnoreWAL skipped an unreadable WAL.
	Self uint64
	// Skipped says why the database may lack acknowledged writes. It is nil without Options.IgnoreWAL.
	Skipped error
}

// IsDirectory reports whether etcd has its data in a directory.
func IsDirectory(dir string) bool {
	info, err := os.Stat(Database(dir))
	return err == nil && info.Mode().IsRegular()
}

// Database returns the name of etcd's database in its data directory.
func Database(dir string) string { return filepath.Join(dir, databaseFile) }

// openDirectory opens the database of a directory that etcd wrote.
func openDirectory(dir string, o Options) (f *File, err error) {
	if !IsDirectory(dir) {
		return nil, fmt.Errorf("%s: %w: the directory has no %s of etcd", dir, ErrFile, databaseFile)
	}
	lock, err := os.Open(Database(dir))
	if err != nil {
		return nil, err
	}
	if err := inUse(lock); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", dir, err), lock.Close())
	}
	o.SkipDigest = true
	if f, err = Open(Database(dir), o); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	f.lock, f.Directory = lock, new(Directory)
	if err := f.checkWAL(dir); o.IgnoreWAL {
		f.Directory.Skipped = err
	} else if err != nil {
		return nil, errors.Join(&walError{dir, err}, f.Close())
	}
	return f, nil
}

// checkWAL returns an error unless the database has the effect of every entry in the WAL.
//
// Entries above the WAL's commit index count too: etcd acknowledges a write before that index reaches the disk. An
// acknowledged write is in the WALs of a majority, so any majority of members that pass this check includes one whose
// database has it.
func (f *File) checkWAL(dir string) error {
	w, err := readWAL(filepath.Join(dir, walDir), f.Index)
	if err != nil {
		return err
	}
	f.Directory.Self = w.self
	if err := f.checkMembers(dir, w); err != nil {
		return err
	}
	if w.snapshot > f.Index {
		return fmt.Errorf("the WAL continues from entry %d, but the database ends at entry %d", w.snapshot, f.Index)
	}
	return f.checkApplied(w.entries)
}

// A walError says why the database of a data directory cannot stand for the whole directory.
type walError struct {
	dir   string
	cause error
}

func (e *walError) Error() string {
	remedy := "Start etcd again on all members, wait until they are healthy, stop all clients, stop the members with " +
		"SIGTERM, and convert all of them again. If this message then remains, write any key before the stop."
	if errors.Is(e.cause, errNoWAL) {
		remedy = fmt.Sprintf("If etcd ran with --wal-dir, make %s a symbolic link to that directory.",
			filepath.Join(e.dir, walDir))
	}
	return fmt.Sprintf("%s: %v, so acknowledged writes could be lost. %s If etcd cannot be started, accept the loss: "+
		"restore the file %s instead of the directory, with --skip-hash-check", e.dir, e.cause, remedy, Database(e.dir))
}

// Unwrap marks the directory as bad input.
func (e *walError) Unwrap() []error { return []error{ErrFile, e.cause} }

func isDir(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}
