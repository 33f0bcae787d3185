package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/cmd/internal/prefixrestore"
	"althing/internal/terminal"
	"althing/internal/units"
	"althing/server/archive"
	"althing/server/etcd/backup"
	"althing/server/kv"
)

// checkPrefixFlags refuses the flags of one kind of restore in the other, where they would have no effect.
func (r *RestoreCommand) checkPrefixFlags() error {
	switch {
	case r.Prefix == nil && r.Prune:
		return terminal.Wrong("prune", true, "expected with --prefix")
	case r.Prefix == nil && len(r.Endpoints) > 0:
		return terminal.Wrong("endpoints", r.Endpoints[0], "expected with --prefix, or restore creates a member")
	case r.Prefix == nil:
		return nil
	case len(r.Endpoints) == 0:
		return terminal.Wrong("prefix", *r.Prefix, "expected with --endpoints, the client URLs of the running cluster")
	case r.Name != "" || r.DataDir != "" || len(r.InitialCluster)+len(r.InitialAdvertisePeerURLs) > 0 ||
		r.BumpRevision != nil || r.MinRevision != 0 || r.MarkCompacted || r.WithoutUsers:
		return terminal.Wrong("prefix", *r.Prefix, "it writes to a running cluster, so leave out the flags that "+
			"describe a new member or its revisions")
	}
	return nil
}

// restorePrefix writes the keys of a prefix into a running cluster. It writes nothing before it has read all of them.
func (r *RestoreCommand) restorePrefix(ctx context.Context, to *terminal.Output, point *archive.Recovery) (err error) {
	client, err := r.Flags.WithKeepAlive().Keys(ctx, r.Endpoints)
	if err != nil {
		return err
	}
	defer client.Close()
	scratch, err := os.MkdirTemp("", "althing-*")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	progress := to.Progress()
	defer progress.End()
	f, err := r.openBase(ctx, point, scratch, progress)
	if err != nil {
		return badFile(err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	revision := f.Revision
	if point != nil {
		revision = point.Point.Revision
	}
	keys, err := kv.Build(kv.Options{Dir: filepath.Join(scratch, "keys")}, revision, revision)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, keys.Close()) }()
	if err := r.collect(ctx, point, f, keys); err != nil {
		return badFile(err)
	}
	done, err := prefixrestore.Run(ctx, prefixrestore.Options{
		Client: client, Prefix: []byte(*r.Prefix), Prune: r.Prune, Keys: keys.Keys, Leases: f.Leases,
		Progress: func(done, total int64) { progress.Report("writing the keys", done, total) },
	})
	if progress.End(); errors.Is(err, prefixrestore.ErrNoKeys) {
		return terminal.Wrong("prefix", *r.Prefix, "the backup has no such key at revision %d", revision)
	} else if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("%w: log in with --user as a user who may read and write the prefix", err)
	} else if err != nil {
		return fmt.Errorf("the restore of the prefix has stopped after %d writes, and can be repeated: %w",
			done.Written+done.Deleted, r.Explain(r.Endpoints, err))
	}
	return r.reportPrefix(to, point, revision, done)
}

func (r *RestoreCommand) openBase(
	ctx context.Context, point *archive.Recovery, scratch string, progress *terminal.Progress,
) (*backup.File, error) {
	file := r.File
	if point != nil {
		showProgress(point, progress)
		file = filepath.Join(scratch, "base.db")
		if err := point.Download(ctx, file); err != nil {
			return nil, err
		}
	}
	return backup.Open(file, backup.Options{SkipDigest: r.SkipHashCheck, Scratch: scratch, Progress: progress.Report})
}

// collect adds the keys of the prefix to a builder, which sorts them on the disk.
func (r *RestoreCommand) collect(ctx context.Context, point *archive.Recovery, f *backup.File, to *kv.Builder) error {
	if f.Store != nil {
		return terminal.Wrong("prefix", *r.Prefix, "it restores keys of the etcd API, and not the data of %s: restore "+
			"the backup as a new cluster, and copy the keys from there", f.Protocol)
	}
	prefix := []byte(*r.Prefix)
	keep := func(key []byte) bool { return bytes.HasPrefix(key, prefix) }
	if point != nil {
		return point.Replay(ctx, f, to, keep)
	}
	return f.Changes(func(c *kv.Change) error {
		c.Events = slices.DeleteFunc(c.Events, func(e kv.Event) bool { return !keep(e.KV.Key) })
		return errors.Join(ctx.Err(), to.Add(c))
	})
}

func (r *RestoreCommand) reportPrefix(
	to *terminal.Output, point *archive.Recovery, revision int64, done prefixrestore.Result,
) error {
	at := fmt.Sprint("revision ", revision)
	if point != nil {
		at = point.Point.String()
		for _, warning := range point.Warnings() {
			fmt.Fprintf(to.Err, "Warning: %s.\n", warning)
		}
	}
	if r.Output == "json" {
		return to.JSON(struct {
			Prefix       string `json:"prefix"`
			FileRevision int64  `json:"fileRevision"`
			prefixrestore.Result
		}{*r.Prefix, revision, done})
	}
	text := fmt.Sprintf("Restored the prefix %q as of %s: %s keys written, %s unchanged, %s deleted.\n", *r.Prefix, at,
		units.Count(done.Written), units.Count(done.Unchanged), units.Count(done.Deleted))
	if done.Kept > 0 {
		text += fmt.Sprintf("Kept %s keys that the backup does not have; --prune deletes them.\n",
			units.Count(done.Kept))
	}
	_, err := fmt.Fprint(to.Out, text)
	return err
}
