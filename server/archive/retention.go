package archive

import (
	"context"
	"errors"
	"time"

	"althing/server/archive/blob"
)

// earlierClock returns now, or the time at which the store says that a head was last written, if that is earlier. So
// a single clock that is ahead expires nothing.
func (r *Repository) earlierClock(ctx context.Context, generation string, now time.Time) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := r.Store.List(ctx, generation, "", func(e blob.Entry) bool {
		if e.Name == headName && e.Modified.Before(now) {
			now = e.Modified
		}
		return true
	})
	return now, err
}

// expire deletes what a cluster needs for no restore to the cutoff or later.
//
// Such restores start at the anchor or later: the cluster's last base backup before the cutoff. So nothing is deleted
// without a replacement that is itself as old as the retention period, even if the cluster was down for longer, or has
// come back empty. The generations of other clusters, such as the one that this was restored from, are deleted once
// they have not been written since the anchor.
func (r *Repository) expire(ctx context.Context, cluster uint64, current string, cutoff time.Time) error {
	all, err := r.outline(ctx)
	if err != nil {
		return err
	}
	var anchor baseID
	var holder *Generation
	for _, g := range all {
		for _, b := range g.bases {
			if g.Cluster == cluster && !b.at.Time().After(cutoff) && b.at.Nanos > anchor.at.Nanos {
				anchor, holder = b.baseID, g
			}
		}
	}
	if holder == nil {
		return nil
	}
	for _, g := range all {
		switch {
		case g == holder:
			err = r.deleteBefore(ctx, g, anchor)
		case g.Name != current && g.Number <= holder.Number && g.lastWritten().Before(anchor.at.Time()):
			err = r.deleteGeneration(ctx, g)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteBefore deletes the base backups first, so that an interruption leaves none without its log.
func (r *Repository) deleteBefore(ctx context.Context, g *Generation, anchor baseID) error {
	var names []string
	for _, b := range g.bases {
		if b.compare(anchor) < 0 {
			names = append(names, b.path(g.Name))
		}
	}
	// The segment that ends at the anchor stays, because it may be the tail.
	segments, err := r.segments(ctx, g.Name, Position{},
		func(s segmentID) bool { return s.to.compare(anchor.from) < 0 })
	for _, s := range segments {
		names = append(names, s.path(g.Name))
	}
	return errors.Join(err, r.delete(ctx, names...))
}

func (r *Repository) deleteGeneration(ctx context.Context, g *Generation) error {
	if err := r.deleteBefore(ctx, g, baseID{from: endOfTime}); err != nil {
		return err
	}
	return r.delete(ctx, g.Name+"/"+headName)
}

func (r *Repository) delete(ctx context.Context, names ...string) error {
	for _, name := range names {
		bounded, cancel := context.WithTimeout(ctx, requestTimeout)
		err := r.Store.Delete(bounded, name)
		if cancel(); err != nil {
			return err
		}
	}
	return nil
}
