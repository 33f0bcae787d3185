package leaderless

import (
	"context"
	"time"

	"althing/server/node"
)

const (
	// garbageInterval is how often the garbage in the database is estimated.
	garbageInterval = 10 * time.Second
	// minGarbageBytes is the least garbage that is worth a compaction.
	minGarbageBytes = 16 << 20
)

// worthCompacting reports whether deletes have freed enough of a database. A compaction may rewrite all of it, so the
// share bounds that work by a multiple of what was deleted.
func worthCompacting(freed, size int64) bool { return freed >= max(minGarbageBytes, size/3) }

// CollectGarbage compacts the database whenever much of it has been deleted, until ctx ends.
func (s *Storage) CollectGarbage(ctx context.Context, replica *node.LeaderlessReplica) {
	collected := int64(0)
	for range s.host.Ticks(ctx, garbageInterval) {
		freed := replica.Freed()
		if !worthCompacting(freed-collected, int64(s.db.Size())) {
			continue
		}
		if err := s.db.Reclaim(ctx); err != nil && ctx.Err() == nil {
			s.host.Log.Warn("could not free the space of deleted keys", "error", err)
		}
		collected = freed
	}
}
