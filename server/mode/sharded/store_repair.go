package sharded

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/deploy"
	"althing/server/ranges"
)

// storeDir returns the directory of a replica's store, relative to the data directory.
func storeDir(group uint32, id process.ID) string {
	return filepath.Join(deploy.RangesDir, replicaDir(group, id))
}

// openStore opens the store of a replica, or an empty one in place of a damaged one. The caller holds files.
func (r *Ranges) openStore(group uint32, x *replica, o kv.Options) error {
	spec := deploy.StoreSpec{Dir: storeDir(group, x.id), Existing: r.Roster.Running[group] == x.id,
		Repairable: func() bool { return hasOtherReplica(r.Directory(), group, r.Self) }}
	return r.Repairs.Open(spec, func(existing bool) (_ deploy.Failer, err error) {
		o.Existing = existing
		x.Store, err = kv.Open(o)
		return x.Store, err
	})
}

// hasOtherReplica reports whether another member may have the data of a group. A meta store that is itself being
// rebuilt has no directory. Assuming a replica then loses nothing, because the damaged store is kept.
func hasOtherReplica(d *ranges.Directory, group uint32, self process.ID) bool {
	if d == nil || d.Group(group) == nil {
		return true
	}
	of := d.Group(group)
	return slices.ContainsFunc(slices.Concat(of.Replicas, of.Leaving), func(id process.ID) bool {
		return ranges.NodeOf(id) != self
	})
}

// persistSharing flushes the meta store if a range is new, or if hasOtherReplica has changed since the previous
// directory. After a crash, openStore sees the directory as it was flushed, because the logs are replayed later. A
// crash before the flush ends leaves the earlier answer, and neither answer loses data.
func (r *Ranges) persistSharing(previous, d *ranges.Directory) {
	for group := range r.allReplicas() {
		if previous == nil || previous.Group(group) == nil ||
			hasOtherReplica(previous, group, r.Self) != hasOtherReplica(d, group, r.Self) {
			// On a full disk, the flush waits for replicas to be removed. A store that fails reports that itself.
			r.work.Go(func() { _ = r.meta.AwaitDurable(r.life, 0) })
			return
		}
	}
}

// finishRepairs notes the range stores that are older than their logs, and ends the repair of each store once it is up
// to date.
func (m *Mode) finishRepairs(ctx context.Context) {
	h := m.Host
	for group, x := range m.ranges.allReplicas() {
		if !h.Node.DamagedAtOpen()[group].State {
			continue
		}
		if err := h.Repairs.Outdated(storeDir(group, x.id)); err != nil {
			h.Fail(err)
		}
	}
	for range h.NowAndEvery(ctx, h.Election) {
		var checks sync.WaitGroup
		for group, x := range m.ranges.allReplicas() {
			dir, g := storeDir(group, x.id), h.Node.Group(group)
			if g == nil || !h.Repairs.Pending(dir) {
				continue
			}
			checks.Go(func() {
				if !deploy.Refilled(ctx, x.Store, g) {
					return
				}
				if err := h.Repairs.Finish(dir, "a peer's snapshot"); err != nil {
					h.Fail(err)
				}
			})
		}
		checks.Wait()
	}
}
