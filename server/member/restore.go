package member

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"althing/server/archive"
	"althing/server/etcd/backup"
	"althing/server/evidence"
	"althing/server/kv"
	"althing/server/kv/auth"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
)

// A Restoration creates a member of a new cluster from a backup. Each founder is restored from the same file, with the
// same Token, Founders, Bump and MinRevision, and then started as usual. Alternatively, each founder converts its own
// data directory of etcd; see convert.
type Restoration struct {
	File       string // or the data directory of a member of etcd, which may be Dir
	SkipDigest bool   // see backup.Options
	// Recovery, if set, is a point of a continuous backup, which File then only names in messages. It has no history,
	// and any Bump but 0 is added to the highest revision in the repository.
	Recovery *archive.Recovery
	// Check, if set, is called with the backup before anything is built from it.
	Check func(*backup.File) error

	Dir      string  // of the member; must be empty or absent
	FS       core.FS // has Dir, but never File; nil: the operating system's
	Name     string
	Token    string
	Founders map[string][]string
	// DefaultName and DefaultFounders say that the operator did not choose Name and Founders. A directory of etcd then
	// supplies them; after a restore from a file, the member's first start does.
	DefaultName, DefaultFounders bool

	// Bump is added to the backup's revision, so that no revision is reused that clients of the old cluster saw after
	// the backup. All lower revisions count as compacted, so that watchers learn that they missed events. 0 continues
	// the revisions and keeps the history. Nil selects backup.DefaultBump.
	Bump *uint64
	// MinRevision is the lowest revision at which the new cluster may begin.
	MinRevision int64
	// WithoutUsers leaves out users and roles: the new cluster accepts every client.
	WithoutUsers bool
	// Progress, if set, is told how much of File has been read.
	Progress backup.Progress
}

// A Restored is the result of a Restoration.
type Restored struct {
	Cluster, Member uint64
	Name            string
	Founders        []string // their names
	Converted       bool     // the founders are the members of an etcd cluster
	Revision        int64    // where the cluster begins
	Was             int64    // revision of the backup
	Leases          int
	Keys            int64             // counted only with a Recovery
	Protocol        string            // of the old cluster, if the backup names it
	Store           *backup.StoreInfo // nil: the backup has no data outside the etcd API
	Omits           string            // see backup.Omits; set only if it is certain
	Warnings        []string
}

// ErrNotEmpty says that a directory holds something that would be lost.
var ErrNotEmpty = errors.New("the directory already contains data")

// KeyFile is the default name of a member's private signing key, in its directory.
const KeyFile = "signing.key"

// restoringFile is in the scratch directory for as long as a restore runs.
const restoringFile = "restoring"

// ownFiles are all that a member creates in its directory.
var ownFiles = append([]string{core.IdentityFile, core.IdentityCopy, core.IdentityDamaged, storeDir, logDir, scratchDir,
	deploy.DataDir, deploy.RangesDir, deploy.RepairHistoryFile, deploy.RestoredFile, evidence.Dir, node.CommitFile},
	append(deploy.RepairFiles(storeDir), deploy.RepairFiles(deploy.DataDir)...)...)

// Run makes the directory of one founder. If it fails, it leaves nothing behind.
func (r *Restoration) Run() (*Restored, error) { return r.RunContext(context.Background()) }

// RunContext is Run with a context that ends a Recovery.
func (r *Restoration) RunContext(ctx context.Context) (done *Restored, err error) {
	dir := r.dir()
	_, err = dir.FS.Stat(r.Dir)
	fresh := errors.Is(err, fs.ErrNotExist)
	if err := dir.Create(); err != nil {
		return nil, err
	}
	name, o := r.File, backup.Options{SkipDigest: r.SkipDigest, Progress: r.Progress}
	if r.SkipDigest && sameFile(r.File, backup.Database(r.Dir)) {
		name, o.IgnoreWAL = r.Dir, true
	}
	inPlace := sameFile(name, r.Dir) || sameFile(name, backup.Database(r.Dir))
	if err := r.makeRoom(inPlace && r.Recovery == nil); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, removeRestored(dir))
		}
		if err != nil && fresh {
			err = errors.Join(err, deploy.EngineFS(dir.FS).Remove(r.Dir))
		}
	}()
	if o.Scratch, err = emptyScratch(dir); err != nil {
		return nil, err
	}
	if err := dir.FS.WriteFile(filepath.Join(r.Dir, scratchDir, restoringFile), nil); err != nil {
		return nil, err
	}
	if r.Recovery != nil {
		if name, err = r.download(ctx, o.Scratch); err != nil {
			return nil, err
		}
	}
	f, err := backup.Open(name, o)
	if err != nil {
		return nil, err
	}
	if r.Check != nil {
		err = r.Check(f)
	}
	if err == nil {
		done, err = r.build(ctx, f, sameFile(name, r.Dir), o.Scratch)
	}
	return done, errors.Join(err, f.Close(), dir.FS.RemoveAll(dir.Join(scratchDir)))
}

func (r *Restoration) dir() core.Dir {
	if r.FS == nil {
		return osDir(r.Dir)
	}
	return core.Dir{FS: r.FS, Path: r.Dir}
}

func sameFile(a, b string) bool {
	first, err := os.Stat(a)
	second, err2 := os.Stat(b)
	return err == nil && err2 == nil && os.SameFile(first, second)
}

// removeRestored removes what a restore writes. The identity goes first, so that an interruption leaves no member.
func removeRestored(dir core.Dir) (err error) {
	for _, part := range []string{core.IdentityCopy, core.IdentityFile, storeDir, deploy.RestoredFile, scratchDir} {
		err = errors.Join(err, dir.FS.RemoveAll(dir.Join(part)))
	}
	return err
}

// unfinished returns an error if a restore has begun to write a directory and has not saved the member's identity.
func unfinished(dir core.Dir) error {
	_, err := dir.FS.Stat(filepath.Join(dir.Path, scratchDir, restoringFile))
	if _, noIdentity := dir.FS.Stat(dir.Join(core.IdentityFile)); err != nil || noIdentity == nil {
		return nil
	}
	return fmt.Errorf("a restore to %s was interrupted, or is still running. If it has ended, remove %s, and restore "+
		"again", dir.Path, ownPaths(dir.Path, storeDir, deploy.RestoredFile, scratchDir))
}

// makeRoom returns ErrNotEmpty if the directory has something that a restore would overwrite or hide. In place, the
// files of etcd stay, and an earlier conversion that never started is replaced.
func (r *Restoration) makeRoom(inPlace bool) error {
	inside, err := r.dir().FS.ReadDir(r.Dir)
	if err != nil {
		return err
	}
	var found []string
	for _, e := range inside {
		if name := e.Name(); slices.Contains(ownFiles, name) || !inPlace && name != "lost+found" && name != KeyFile {
			found = append(found, name)
		}
	}
	if len(found) == 0 {
		return nil
	}
	if err := unfinished(r.dir()); err != nil {
		return fmt.Errorf("%w: %w", ErrNotEmpty, err)
	}
	if !inPlace {
		return fmt.Errorf("%w (%s): choose an empty or a new one", ErrNotEmpty, found[0])
	}
	if !slices.Contains(found, core.IdentityFile) {
		return fmt.Errorf("%w under names that Althing needs: move %s elsewhere, and adapt --wal-dir if it is "+
			"etcd's log", ErrNotEmpty, ownPaths(r.Dir, ownFiles...))
	}
	id, _ := core.LoadIdentity(r.dir()) // Only an identity that can be read proves that nothing would be lost.
	if id != nil && id.Converted() && !id.Started && !slices.Contains(found, logDir) {
		return removeRestored(r.dir())
	}
	return fmt.Errorf("%w of Althing: to give them up and convert etcd's data again, stop the member and remove %s",
		ErrNotEmpty, ownPaths(r.Dir, ownFiles...))
}

// ownPaths lists which of some names exist in a member's directory, and the target of a link to its log.
func ownPaths(dir string, names ...string) string {
	var paths []string
	for _, name := range names {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); err == nil {
			paths = append(paths, path)
		}
		if target, err := os.Readlink(path); err == nil {
			paths = append(paths, target)
		}
	}
	return strings.Join(paths, " ")
}

// revisions returns the revision at which the new cluster begins, and that of its last compaction.
func (r *Restoration) revisions(f *backup.File) (revision, compacted int64, err error) {
	_, from := r.origin(f)
	bump := uint64(backup.DefaultBump(from))
	if r.Bump != nil {
		bump = *r.Bump
	}
	if from > kv.MaxRevision || bump > uint64(kv.MaxRevision-from) || r.MinRevision > kv.MaxRevision {
		return 0, 0, fmt.Errorf("%s is at revision %d: it cannot be raised beyond %d: choose a lower --bump-revision "+
			"or --min-revision", r.File, from, int64(kv.MaxRevision))
	}
	if revision = max(from+int64(bump), r.MinRevision); revision == from && r.Recovery == nil {
		return revision, f.Compacted, nil
	}
	return revision, revision, nil
}

// build writes the store, and then the identity, without which the directory is refused.
func (r *Restoration) build(
	ctx context.Context, f *backup.File, inPlace bool, scratch string,
) (_ *Restored, err error) {
	done := &Restored{Name: r.Name, Leases: len(f.Leases), Protocol: f.Protocol, Store: f.Store}
	done.Was, _ = r.origin(f)
	from, founder := &core.Origin{Token: r.Token, Unbound: r.DefaultFounders}, r.Name
	founders := r.Founders
	if f.Directory != nil && (inPlace || r.DefaultFounders) {
		if founder, founders, err = r.convert(f, from, done); err != nil {
			return nil, err
		}
	}
	revision, compacted, err := r.revisions(f)
	if err = cmp.Or(err, backup.Room(scratch, 2*uint64(f.Size)), done.warnOf(f)); err != nil {
		return nil, err
	}
	if from.Etcd != nil {
		from.Etcd.Begins = revision
	}
	if floor := RevisionFloor(r.Dir); revision < floor && r.MinRevision == 0 {
		done.Warnings = append(done.Warnings, fmt.Sprintf("an earlier conversion has run on this directory, so "+
			"revisions that its clients have seen may be used again: before you start any member, run this command "+
			"again on all of them with --min-revision=%d", floor))
	}
	w, err := kv.Build(kv.Options{Dir: r.dir().Join(storeDir), FS: deploy.EngineFS(r.dir().FS)}, revision, compacted)
	if err != nil {
		return nil, err
	}
	var id *core.Identity
	if from.Digest, err = r.fill(ctx, w, f, done); err == nil {
		err = r.saveStore(f, from, revision)
	}
	if err == nil {
		id, err = foundRestored(from, founder, founders, w.Finish)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("restore %s: %w", r.File, err)
	}
	id.Name = done.Name
	done.Cluster, done.Member, done.Founders, done.Revision = id.Cluster, id.Member, from.Founders, revision
	return done, id.Save(r.dir())
}

// warnOf adds what the operator has to know about a file.
func (done *Restored) warnOf(f *backup.File) error {
	if f.Raised(kv.Corrupt) {
		done.Warnings = append(done.Warnings, "the old cluster had raised the alarm CORRUPT: check the restored data")
	}
	if d := f.Directory; d != nil && d.Skipped != nil {
		done.Warnings = append(done.Warnings, "acknowledged writes may be lost: "+d.Skipped.Error())
	}
	if f.Directory != nil && !done.Converted && len(f.Members) > 1 {
		done.Warnings = append(done.Warnings, fmt.Sprintf("etcd's cluster has %d members, and --initial-cluster "+
			"replaces them: it must be the same for every member, or they form separate clusters", len(f.Members)))
	}
	if f.Store != nil && f.Store.Caveat != "" {
		done.Warnings = append(done.Warnings, f.Store.Caveat)
	}
	what, certain, err := f.Omits()
	if certain {
		done.Omits = what
	}
	if what != "" {
		done.Warnings = append(done.Warnings, "the backup contains "+what)
	}
	return err
}

// fill adds the contents of a file, and returns their digest.
func (r *Restoration) fill(ctx context.Context, w *kv.Builder, f *backup.File, done *Restored) (string, error) {
	if err := r.addKeys(ctx, w, f, done); err != nil {
		return "", err
	}
	if err := w.Leases(f.Leases); err != nil {
		return "", err
	}
	users := auth.New()
	if f.Access.Used() && !r.WithoutUsers {
		users = f.Access
		if err := w.Access(users); err != nil {
			return "", err
		}
	}
	state, err := w.Digest()
	state = fmt.Appendf(state, "%t %d", users.On, users.Revision)
	for _, name := range users.Users() {
		u := users.User(name)
		state = fmt.Appendf(state, "%q %q %t", name, u.Roles, u.NoPassword)
		if !done.Converted { // Otherwise the auth revision stands for the passwords: see convert.
			state = append(state, u.Hash...)
		}
	}
	return fmt.Sprintf("%x", sha256.Sum256(state)), err
}
