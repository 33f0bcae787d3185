package member

import (
	"context"
	"path/filepath"

	"althing/server/etcd/backup"
	"althing/server/kv"
)

// download fetches the base backup of r.Recovery, and returns its file.
func (r *Restoration) download(ctx context.Context, scratch string) (string, error) {
	file := filepath.Join(scratch, "base.db")
	return file, r.Recovery.Download(ctx, file)
}

// origin returns the revision that is restored, and the one above which the new cluster begins.
func (r *Restoration) origin(f *backup.File) (restored, highest int64) {
	switch {
	case r.Recovery == nil:
		return f.Revision, f.Revision
	case r.Bump != nil && *r.Bump == 0:
		return r.Recovery.Point.Revision, r.Recovery.Point.Revision
	}
	return r.Recovery.Point.Revision, r.Recovery.HighestRevision()
}

// addKeys adds the keys of the file, or those at the point of r.Recovery.
func (r *Restoration) addKeys(ctx context.Context, w *kv.Builder, f *backup.File, done *Restored) error {
	if r.Recovery == nil {
		return f.Changes(w.Add)
	}
	if err := r.Recovery.Replay(ctx, f, w, nil); err != nil {
		return err
	}
	done.Leases, done.Warnings = len(f.Leases), append(done.Warnings, r.Recovery.Warnings()...)
	return w.Keys(func(*kv.KeyValue) error { done.Keys++; return ctx.Err() })
}
